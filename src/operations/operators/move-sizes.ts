import { getOrInsert } from '@ringset/base/collections/lookup.ts'
import { batchShare } from '@ringset/protocol/work/batch-sizes.ts'
import type { ClusterStatus } from '@ringset/server/services/control/cluster-status.ts'
import type { Callable } from '@ringset/server/services/control/control-source.ts'

/** A slot that is not in its target set. */
export interface PlannedMove {
  readonly slot: number
  readonly from: string
  readonly to: string
  /**
   * The approximate size of the slot, excluding its users' copies of conversations in other slots.
   * Missing if it was not measured.
   */
  readonly sizeBytes?: number
}

/** The speed that a plan assumes. The progress line adjusts it to the observed speed. */
const usual = { batchMs: 100, bytesPerMs: 300 }
/** The weight of the assumed speed in an estimate, as a fraction of the remaining work. */
const assumedShare = 0.1

/** The sum of the known sizes. */
export function bytesOf(moves: readonly PlannedMove[]): number {
  return moves.reduce((sum, { sizeBytes = 0 }) => sum + sizeBytes, 0)
}

/** The number of batches that these moves fill, which may be fractional. */
export function batchesOf(moves: readonly PlannedMove[]): number {
  return moves.reduce((sum, { sizeBytes }) => sum + batchShare(sizeBytes), 0)
}

/** How long these moves usually take. */
export function usualMs(moves: readonly PlannedMove[]): number {
  return batchesOf(moves) * usual.batchMs + bytesOf(moves) / usual.bytesPerMs
}

/**
 * Estimates the time remaining. The observed speed is weighted by the work completed: the first
 * slots are often empty, and say little about the others.
 */
export function timeLeftMs(
  arrived: readonly PlannedMove[],
  left: readonly PlannedMove[],
  elapsedMs: number
): number {
  const leftMs = usualMs(left)
  const assumedMs = leftMs * assumedShare
  return leftMs === 0 ? 0 : (leftMs * (elapsedMs + assumedMs)) / (usualMs(arrived) + assumedMs)
}

/**
 * Adds slot sizes to the moves. Lost or unresponsive sets report no sizes. A follower does the
 * measuring if possible, to avoid delaying the leader's users.
 */
export async function withSizes(
  moves: readonly PlannedMove[],
  { sets }: ClusterStatus,
  nodeOf: (id: string) => Callable<'measureSlots'>
): Promise<PlannedMove[]> {
  const bySet = new Map<string, number[]>()
  for (const { from, slot } of moves) getOrInsert(bySet, from, () => []).push(slot)
  const sizes = new Map<number, number>()
  const measure = async (set: string, all: readonly number[]): Promise<void> => {
    const { state, router } = sets.find(({ id }) => id === set) ?? {}
    const having = (wanted: string) => router?.replicas.find(({ role }) => role === wanted)
    const replica = state === 'lost' ? undefined : (having('follower') ?? having('leader'))
    for (let slots = [...all]; replica !== undefined && slots.length > 0; ) {
      const found = await nodeOf(replica.node).calls.measureSlots({ set, slots })
      if (found.slots.length === 0) return
      for (const [i, slot] of found.slots.entries()) sizes.set(slot, found.sizesBytes[i]!)
      slots = slots.filter(slot => !sizes.has(slot))
    }
  }
  await Promise.allSettled([...bySet].map(([set, slots]) => measure(set, slots)))
  return moves.map(move => {
    const sizeBytes = sizes.get(move.slot)
    return sizeBytes === undefined ? move : { ...move, sizeBytes }
  })
}
