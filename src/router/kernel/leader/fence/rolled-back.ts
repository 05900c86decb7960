import type { LogPosition } from '@ringset/protocol/packets'
import type { KernelHost } from '../host.ts'

/**
 * Whether a device has seen data that the set no longer has: a later log position, an unknown
 * branch, or possibly messages from a dropped copy. Must be called while the device's registration
 * is being applied.
 * @param position the log position of that registration.
 */
export function isRolledBack(
  { env, machine, rows }: KernelHost,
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
