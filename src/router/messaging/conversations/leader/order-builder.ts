import { restMs } from '@ringset/base/collections/tick-list.ts'
import type { SharedPorts } from '#leader/shared-ports.ts'
import { isCommandError } from '#state/commands/command.ts'
import { writeCommand } from '#state/commands.ts'
import type { UserRef } from '../state/user-settings.ts'

/** Maximum conversations added per command. */
const stepSessions = 128

/** Builds the persistent sort index for users with many conversations, one command per tick. */
export class OrderBuilder {
  readonly workKind = 'sweep'
  readonly #ports: SharedPorts
  /** The users who need a stored order, with their slots. */
  readonly #wanted = new Map<string, number>()
  #isProposing = false

  constructor(ports: SharedPorts) {
    this.#ports = ports
  }

  onLeadership(): void {
    this.#wanted.clear()
    this.#isProposing = false
  }

  /** Returns whether the user's stored order is complete, and schedules a build if needed. */
  examine(user: UserRef): boolean {
    const { machine, rows } = this.#ports.parts
    const { sessionCount, groupCount } = machine.users.counts(rows, user.slot, user.uid)
    if (sessionCount + groupCount <= this.#ports.limits.unorderedSessions) return false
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
    const { machine, rows } = this.#ports.parts
    const [uid, slot] = next
    const writer = this.#ports.proposals.open()
    if (writer === undefined) return
    const slotEpoch = machine.ownership.slotEpoch(rows, slot)
    const count = Math.min(stepSessions, this.#ports.limits.unorderedSessions)
    writeCommand(writer, 'buildOrder', { slot, slotEpoch, uid, count })
    this.#isProposing = true
    this.#ports.proposals.own(result => {
      this.#isProposing = false
      this.#wanted.delete(uid)
      if (!isCommandError(result)) this.examine({ slot, uid })
    })
  }
}
