import { restMs } from '#base/collections/tick-list.ts'
import type { LogPosition } from '#protocol/packets/layouts.ts'
import { isCommandError } from '../../state/commands/command.ts'
import { writeCommand } from '../../state/commands.ts'
import type { RouterParts } from '../admission.ts'
import type { WarmUp } from '../fence/warm-up.ts'
import type { Proposals } from '../proposals.ts'

/** Begins a branch of the log in each term of leadership, before that term's requests. */
export class BranchStart {
  /** The branch of this term is applied, and witnesses may get marks in it. */
  isWitnessed = false
  /** Called when `isWitnessed` has become true. */
  onBegun = (): void => {}
  readonly #parts: RouterParts
  readonly #proposals: Proposals
  readonly #warmUp: WarmUp
  /** Whether the branch of this term is proposed; undefined on a follower. */
  #term: { isProposed: boolean } | undefined

  constructor(parts: RouterParts, proposals: Proposals, warmUp: WarmUp) {
    this.#parts = parts
    this.#proposals = proposals
    this.#warmUp = warmUp
  }

  onLeadership(leading: boolean): void {
    this.#term = leading ? { isProposed: false } : undefined
    this.isWitnessed = false
    this.tick()
  }

  onTable(): void {
    this.tick()
  }

  tick(): number {
    const { env } = this.#parts
    const term = this.#term
    if (term === undefined || term.isProposed || env.table().table === undefined) return restMs
    this.#countRealUsers()
    const writer = this.#proposals.open()
    if (writer === undefined) return 0
    term.isProposed = true
    const { replica } = this.#parts
    const newest = replica.lineage().branches.at(-1)
    const id = newest?.term === replica.term() ? newest.id : env.random.id48()
    writeCommand(writer, 'beginCountedBranch', { id, isStart: !this.#warmUp.isWarm })
    this.#proposals.own(result => {
      if (isCommandError(result)) term.isProposed = false
      else if (term === this.#term) {
        this.isWitnessed = true
        this.onBegun()
      }
    })
    return restMs
  }

  /** Every log starts with the counting rules of the oldest stored logs, until this command. */
  #countRealUsers(): void {
    const { machine, rows } = this.#parts
    const writer = machine.dailyCounts.countsRealUsers(rows) ? undefined : this.#proposals.open()
    if (writer === undefined) return
    writeCommand(writer, 'countRealUsers', {})
    this.#proposals.own(() => {})
  }
}

/**
 * Whether a device has seen a later log position than the set itself, or in a branch that the set
 * lacks, or may have messages of a dropped copy. Call it while the registration of the device is
 * applied.
 * @param position of that registration.
 */
export function isRolledBack(
  { env, machine, rows }: RouterParts,
  { slot, uid }: { readonly slot: number; readonly uid: string },
  highWaterMark: LogPosition | undefined,
  position: LogPosition
): boolean {
  if (highWaterMark?.branch === undefined) return false
  const { slotEpoch, branch, index } = highWaterMark
  // The epoch of a slot only increases, so a device that knows a higher one has seen a history that
  // this set has lost.
  if (slotEpoch > position.slotEpoch) return true
  // Most clusters have never been recovered, and are spared this read.
  const mayHaveResets = env.table().table?.recovery !== undefined
  if (mayHaveResets && machine.resets.isDue(rows, { slot, uid }, highWaterMark, position))
    return true
  const isOwn = machine.branches.contains(rows, { branch, index }, position.index)
  if (slotEpoch === position.slotEpoch) return !isOwn
  if (machine.formerLogs.wasResumedAfter(rows, slot, slotEpoch)) return true
  // After a move, the mark belongs to the log of another set.
  return !isOwn && machine.formerLogs.refutes(rows, slot, highWaterMark)
}
