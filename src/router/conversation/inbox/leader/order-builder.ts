import type { Term } from '#conversation/term.ts'
import { propose } from '#kernel/leader/steps.ts'
import type { Steps, Task } from '#kernel/leader/tasks.ts'
import { isCommandError } from '#kernel/state/commands/command.ts'
import type { UserRef } from '#kernel/state/sessions/sessions.ts'
import { settingsCommands } from '../state/settings-commands.ts'

/** Maximum conversations added per command. */
const stepSessions = 128

/** Builds the persistent sort index for users with many conversations, one command per tick. */
export class OrderBuilder implements Task {
  readonly workKind = 'sweep'
  readonly #term: Term
  /** The users who need a stored order, with their slots. */
  readonly #wanted = new Map<string, number>()

  constructor(term: Term) {
    this.#term = term
  }

  /** Returns whether the user's stored order is complete, and schedules a build if needed. */
  examine(user: UserRef): boolean {
    const { machine, rows } = this.#term
    const { sessionCount, groupCount } = machine.users.counts(rows, user.slot, user.uid)
    if (sessionCount + groupCount <= this.#term.limits.unorderedSessions) return false
    if (machine.orders.of(rows, user).isComplete) return true
    this.#wanted.set(user.uid, user.slot)
    return false
  }

  *run(): Steps {
    const { limits, machine, rows } = this.#term
    for (const [uid, slot] of this.#wanted) {
      const slotEpoch = machine.ownership.slotEpoch(rows, slot)
      const count = Math.min(stepSessions, limits.unorderedSessions)
      const fields = { slot, slotEpoch, uid, count }
      const result = yield* propose(this.#term, settingsCommands.buildOrder, fields)
      // If the order is still incomplete, this puts the user at the back of the queue.
      this.#wanted.delete(uid)
      if (!isCommandError(result) || result.error === 'OVERLOADED') this.examine({ slot, uid })
      yield 0
    }
  }
}
