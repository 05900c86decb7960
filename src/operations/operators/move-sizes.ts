import { getOrInsert } from '@ringset/base/collections'
import type { Callable, ResponseOf } from '@ringset/control/interface'
import type { ClusterStatus } from '@ringset/control/status'
import { batchShare } from '@ringset/protocol/packets'

/** A slot that is not in its target set. */
export interface PlannedMove {
  readonly slot: number
  readonly from: string
  readonly to: string
  /**
   * The approximate size of the slot, with its users' copies of conversations in other slots.
   * Missing if it was not measured.
   */
  readonly sizeBytes?: number
  /** The number of conversations that move with it. Missing if it was not measured. */
  readonly conversations?: number
}

/** The speed that a plan assumes. The progress line adjusts it to the observed speed. */
const usual = { batchMs: 100, conversationMs: 0.5, bytesPerMs: 1_000 }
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
  const conversations = moves.reduce((sum, move) => sum + (move.conversations ?? 0), 0)
  const copyMs = conversations * usual.conversationMs + bytesOf(moves) / usual.bytesPerMs
  return batchesOf(moves) * usual.batchMs + copyMs
}

/** Divides a move in progress into the part that has arrived and the rest. */
export function splitMove(move: PlannedMove, copiedBytes: number): [PlannedMove, PlannedMove] {
  const { sizeBytes = 0, conversations = 0 } = move
  // The size is an estimate, so never claim that a move in progress has nothing left.
  const share = Math.min(copiedBytes / (sizeBytes || Number.POSITIVE_INFINITY), 0.95)
  const partOf = (share: number): PlannedMove => ({
    ...move,
    sizeBytes: Math.round(share * sizeBytes),
    conversations: share * conversations
  })
  return [partOf(share), partOf(1 - share)]
}

/**
 * Asks the target sets about these moves. Replicas that do not respond are skipped.
 * @param roles the roles of the replicas to ask.
 */
export async function arrivalsOf(
  moves: readonly PlannedMove[],
  { sets }: ClusterStatus,
  nodeOf: (id: string) => Callable<'measureSlots'>,
  roles: readonly string[]
): Promise<ResponseOf<'measureSlots'>['arrivals']> {
  const asked = sets.flatMap(({ id: set, router }) => {
    const slots = moves.flatMap(({ slot, to }) => (to === set ? slot : []))
    const replicas = router.replicas.filter(({ role }) => slots.length > 0 && roles.includes(role))
    return replicas.map(async ({ node }) =>
      nodeOf(node).calls.measureSlots({ set, slots, isTarget: true })
    )
  })
  const answers = await Promise.allSettled(asked)
  return answers.flatMap(answer => (answer.status === 'fulfilled' ? answer.value.arrivals : []))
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
  const sizes = new Map<number, Pick<PlannedMove, 'sizeBytes' | 'conversations'>>()
  const measure = async (set: string, all: readonly number[]): Promise<void> => {
    const { state, router } = sets.find(({ id }) => id === set) ?? {}
    const having = (wanted: string) => router?.replicas.find(({ role }) => role === wanted)
    const replica = state === 'lost' ? undefined : (having('follower') ?? having('leader'))
    for (let slots = [...all]; replica !== undefined && slots.length > 0;) {
      const found = await nodeOf(replica.node).calls.measureSlots({ set, slots, isTarget: false })
      if (found.slots.length === 0) return
      for (const [i, slot] of found.slots.entries()) {
        sizes.set(slot, {
          sizeBytes: found.sizesBytes[i]!,
          conversations: found.conversations[i] ?? 0
        })
      }
      slots = slots.filter(slot => !sizes.has(slot))
    }
  }
  await Promise.allSettled([...bySet].map(([set, slots]) => measure(set, slots)))
  return moves.map(move => ({ ...move, ...sizes.get(move.slot) }))
}
