import { RingsetError } from '@ringset/core/base/errors.ts'
import { slotOfKey } from '@ringset/core/protocol/table/slot-of.ts'
import type { RoutingTable } from '@ringset/core/protocol/table/table.ts'
import type { ServiceContext } from '../../foundation/context/context.ts'

/** A page ends after this many slots, or after this time. */
const pageSlots = 64
const pageMs = 1_000
const usersAtOnce = 8

interface Visit {
  readonly prefix: string
  readonly position: string
  readonly reindexEpoch: number
}

/**
 * A page of the users and groups with a prefix: see `VisitTenant` in control.proto. It reads only
 * the slots that such names can have. Rejects with the errors of the routers.
 */
export async function visitTenant(context: ServiceContext, visit: Visit) {
  const { prefix, position, reindexEpoch } = visit
  const { table } = context.table()
  if (table === undefined || table.epoch < reindexEpoch) throw new RingsetError('NO_TABLE')
  const { first, end } = slotsOfPrefix(table, prefix)
  const [, number = first, kind = 'users', last = ''] = /^(\d+) (\w+) (.*)$/s.exec(position) ?? []
  let [slot, groups, after] = [Number(number), kind === 'groups', last]
  const page = { users: [] as string[], groups: [] as string[] }
  const newHandles = new Map<string, string>()
  const reindex = async (uid: string): Promise<void> => {
    const handle = await context.directory.reindex(uid)
    if (handle !== undefined) newHandles.set(uid, handle)
  }
  const lastSlot = Math.min(slot + pageSlots, end)
  for (
    const endMs = context.clock.nowMs() + pageMs;
    slot < lastSlot && context.clock.nowMs() < endMs;
  ) {
    const found = await context.asBackend().request(slot, 'NAMES', { slot, groups, after })
    const names = found.names.filter(name => name.startsWith(prefix))
    page[groups ? 'groups' : 'users'].push(...names)
    while (reindexEpoch > 0 && !groups && names.length > 0) {
      await Promise.all(names.splice(0, usersAtOnce).map(reindex))
    }
    after = found.next
    if (after === '' && groups) slot++
    if (after === '') groups = !groups
  }
  const next = slot < end ? `${slot} ${groups ? 'groups' : 'users'} ${after}` : ''
  return { ...page, newHandles: Object.fromEntries(newHandles), next }
}

/** A range with all slots of the names with a prefix, apart from those of a longer split prefix. */
function slotsOfPrefix(table: RoutingTable, prefix: string): { first: number; end: number } {
  const slot = slotOfKey(prefix, table)
  const first = slot - (slot % table.slotCount)
  return { first, end: first + table.slotCount }
}
