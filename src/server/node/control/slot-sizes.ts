import { RingsetError } from '@ringset/base/errors.ts'
import { batchLimits } from '@ringset/protocol/work/batch-sizes.ts'
import { slotPrefix } from '@ringset/router/rows'
import { slotFamily } from '@ringset/routing-table/slot-of.ts'
import type { RequestOf, ResponseOf } from '#services/control/control-source.ts'
import type { NodeParts } from '../node-parts.ts'
import type { NodeRoles } from '../roles.ts'

/** The time budget of one call. */
const callMs = 1_000

type Size = { readonly slot: number; readonly sizeBytes: number }

/** Measures small slots by reading them, and estimates large slots from the database's index. */
export async function measureSlots(
  { runner, keeper, clock }: NodeParts,
  { routers }: NodeRoles,
  { set, slots }: RequestOf<'measureSlots'>
): Promise<ResponseOf<'measureSlots'>> {
  const router = routers.find(({ setId }) => setId === set)
  if (router === undefined) {
    throw new RingsetError('UNSUPPORTED', 'this node has no router for that set', { set })
  }
  const { table } = keeper.view()
  if (table === undefined) throw new RingsetError('NO_TABLE')
  const { role, store } = router
  const estimate = async (slot: number): Promise<number> => {
    // Slots in the same family share their row keys.
    const family = slotFamily(slot, table)
    const prefix = slotPrefix(family[0]!)
    const familyBytes = await store.estimateBytes(`${prefix}/`, `${prefix}0`)
    return Math.max(batchLimits.largeBytes, Math.round(familyBytes / family.length))
  }
  const sizes = new Map<number, number>()
  for (const endMs = clock.nowMs() + callMs; clock.nowMs() < endMs; ) {
    const left = slots.filter(slot => !sizes.has(slot))
    const found = await new Promise<readonly Size[]>(resolve =>
      runner.run(role, () => role.measureSlots(left, resolve))
    )
    if (found.length === 0) break
    for (const { slot, sizeBytes } of found) {
      sizes.set(slot, sizeBytes < batchLimits.largeBytes ? sizeBytes : await estimate(slot))
    }
  }
  return { slots: [...sizes.keys()], sizesBytes: [...sizes.values()] }
}
