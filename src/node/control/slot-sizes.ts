import { RingsetError } from '@ringset/base'
import type { RequestOf, ResponseOf } from '@ringset/control/interface'
import { batchLimits } from '@ringset/protocol/packets'
import { slotPrefix } from '@ringset/router/rows'
import { slotFamily } from '@ringset/routing-table'
import type { NodeParts } from '../node-parts.ts'
import type { NodeRoles } from '../roles.ts'

/** The time budget of one call. */
const callMs = 1_000

type Size = { readonly slot: number; readonly sizeBytes: number; readonly isPlain: boolean }
const noSessions = { count: 0, ownBytes: 0, copyBytes: 0 }

/**
 * Measures small slots by reading them, and estimates large slots from the database's index. The
 * copies that move with a slot are stored elsewhere, and are estimated from a sample.
 */
export async function measureSlots(
  { runner, keeper, clock }: NodeParts,
  { routers }: NodeRoles,
  { set, slots, isTarget }: RequestOf<'measureSlots'>
): Promise<ResponseOf<'measureSlots'>> {
  const router = routers.find(({ setId }) => setId === set)
  if (router === undefined) {
    throw new RingsetError('UNSUPPORTED', 'this node has no router for that set', { set })
  }
  const { table } = keeper.view()
  if (table === undefined) throw new RingsetError('NO_TABLE')
  const { role, store } = router
  if (isTarget)
    return { slots: [], sizesBytes: [], conversations: [], arrivals: role.arrivals(slots) }
  const estimate = async (slot: number): Promise<number> => {
    // Slots in the same family share their row keys.
    const family = slotFamily(slot, table)
    const prefix = slotPrefix(family[0]!)
    const familyBytes = await store.estimateBytes(`${prefix}/`, `${prefix}0`)
    return Math.max(batchLimits.largeBytes, Math.round(familyBytes / family.length))
  }
  const sizes = new Map<number, number>()
  const conversations: number[] = []
  for (const endMs = clock.nowMs() + callMs; clock.nowMs() < endMs;) {
    const left = slots.filter(slot => !sizes.has(slot))
    const found = await new Promise<readonly Size[]>(resolve =>
      runner.run(role, () => role.measureSlots(left, resolve))
    )
    if (found.length === 0) break
    for (const { slot, sizeBytes, isPlain } of found) {
      const storedBytes = sizeBytes < batchLimits.largeBytes ? sizeBytes : await estimate(slot)
      const { count, ownBytes, copyBytes } = isPlain
        ? noSessions
        : await new Promise<typeof noSessions>(resolve =>
            runner.run(role, () => role.measureSessions(slot, resolve))
          )
      // The database's estimate is of compressed data, and omits the newest writes.
      sizes.set(slot, Math.max(storedBytes, ownBytes) + copyBytes)
      conversations.push(count)
    }
  }
  return { slots: [...sizes.keys()], sizesBytes: [...sizes.values()], conversations, arrivals: [] }
}
