import { restMs } from '@ringset/base/collections/tick-list.ts'
import type { LogPosition } from '@ringset/protocol/packets/layouts.ts'
import { isCommandError } from '../../state/commands/command.ts'
import { writeCommand } from '../../state/commands.ts'
import type { RouterParts } from '../admission.ts'
import type { WarmUp } from '../fence/warm-up.ts'
import type { Proposals } from '../proposals.ts'

/** Starts a new log branch at the beginning of each leader term, before any requests. */
export class BranchStart {
  /** Whether this term's branch has been applied, so that witnesses may be sent marks in it. */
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

  /** Switches the log to the current counting rules. Every log starts with the oldest rules. */
  #countRealUsers(): void {
    const { machine, rows } = this.#parts
    const writer = machine.dailyCounts.countsRealUsers(rows) ? undefined : this.#proposals.open()
    if (writer === undefined) return
    writeCommand(writer, 'countRealUsers', {})
    this.#proposals.own(() => {})
  }
}

/**
 * Whether a device has seen data that the set no longer has: a later log position, an unknown
 * branch, or possibly messages from a dropped copy. Must be called while the device's registration
 * is being applied.
 * @param position the log position of that registration.
 */
export function isRolledBack(
  { env, machine, rows }: RouterParts,
  { slot, uid }: { readonly slot: number; readonly uid: string },
  highWaterMark: LogPosition | undefined,
  position: LogPosition
): boolean {
  if (highWaterMark?.branch === undefined) return false
  const { slotEpoch, branch, index } = highWaterMark
  // A slot's epoch only increases, so a device that knows a higher epoch has seen a history that
  // this set has lost.
  if (slotEpoch > position.slotEpoch) return true
  // Skip this read in clusters that have never been recovered, which is the common case.
  const mayHaveResets = env.table().table?.recovery !== undefined
  if (mayHaveResets && machine.resets.isDue(rows, { slot, uid }, highWaterMark, position))
    return true
  const isOwn = machine.branches.contains(rows, { branch, index }, position.index)
  if (slotEpoch === position.slotEpoch) return !isOwn
  if (machine.formerLogs.wasResumedAfter(rows, slot, slotEpoch)) return true
  // After a move, the mark belongs to the log of another set.
  return !isOwn && machine.formerLogs.refutes(rows, slot, highWaterMark)
}
