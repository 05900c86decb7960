import { restMs } from '@ringset/base/collections/tick-list.ts'
import type { Term } from '#conversation/term.ts'
import { isCommandError } from '#kernel/state/commands/command.ts'
import type { UserRef } from '#kernel/state/sessions/sessions.ts'
import { settingsCommands } from '../state/settings-commands.ts'

/** Maximum conversations added per command. */
const stepSessions = 128

/** Builds the persistent sort index for users with many conversations, one command per tick. */
export class OrderBuilder {
  readonly workKind = 'sweep'
  readonly #term: Term
  /** The users who need a stored order, with their slots. */
  readonly #wanted = new Map<string, number>()
  #isProposing = false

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

  tick(): number {
    this.#buildNext()
    return this.#wanted.size > 0 ? 0 : restMs
  }

  #buildNext(): void {
    const [next] = this.#wanted
    if (next === undefined || this.#isProposing) return
    const { machine, rows } = this.#term
    const [uid, slot] = next
    const writer = this.#term.proposals.open()
    if (writer === undefined) return
    const slotEpoch = machine.ownership.slotEpoch(rows, slot)
    const count = Math.min(stepSessions, this.#term.limits.unorderedSessions)
    settingsCommands.buildOrder.write(writer, { slot, slotEpoch, uid, count })
    this.#isProposing = true
    this.#term.proposals.own(result => {
      this.#isProposing = false
      this.#wanted.delete(uid)
      if (!isCommandError(result)) this.examine({ slot, uid })
    })
  }
}
