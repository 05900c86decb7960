import { restMs } from '#base/collections/tick-list.ts'
import type { Position } from '#protocol/packets/layouts.ts'
import { hasLevel } from '#protocol/table/feature-level.ts'
import { branchesLevel } from '../../state/branches.ts'
import { isCommandError } from '../../state/commands/command.ts'
import { writeCommand } from '../../state/commands.ts'
import type { RouterParts } from '../admission.ts'
import type { Proposals } from '../proposals.ts'

/** Begins a branch of the log in each term of leadership, before the requests of that term. */
export class BranchStart {
  readonly #parts: RouterParts
  readonly #proposals: Proposals
  #isLeading = false
  #isDue = false

  constructor(parts: RouterParts, proposals: Proposals) {
    this.#parts = parts
    this.#proposals = proposals
  }

  onLeadership(leading: boolean): void {
    this.#isLeading = leading
    this.#isDue = leading
    this.tick()
  }

  onTable(): void {
    this.tick()
  }

  tick(): number {
    const { env } = this.#parts
    if (!this.#isDue || !hasLevel(env.table().table, branchesLevel)) return restMs
    const writer = this.#proposals.open()
    if (writer === undefined) return 0
    this.#isDue = false
    writeCommand(writer, 'beginBranch', { id: env.random.id48() })
    this.#proposals.own(result => {
      if (isCommandError(result)) this.#isDue = this.#isLeading
    })
    return restMs
  }
}

/**
 * Whether a device has been further in the log of its set than the set itself, or in a branch that
 * the set lacks. Call it while the registration of the device is applied.
 * @param position of that registration.
 */
export function isRolledBack(
  { machine, rows }: RouterParts,
  slot: number,
  highWaterMark: Position | undefined,
  position: Position
): boolean {
  if (highWaterMark?.branch === undefined) return false
  const { slotEpoch, branch, index } = highWaterMark
  // The epoch of a slot only rises, so a device that knows a higher one has seen a history that
  // this set has lost.
  if (slotEpoch > position.slotEpoch) return true
  const isOwn = machine.branches.contains(rows, { branch, index }, position.index)
  if (slotEpoch === position.slotEpoch) return !isOwn
  // After a move, the mark belongs to the log of another set.
  return !isOwn && machine.formerLogs.refutes(rows, slot, highWaterMark)
}
