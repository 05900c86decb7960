import { slotRowKey } from '@ringset/router/rows'
import { type RoutingTable, runsOf } from '@ringset/routing-table'
import { expect, it } from 'vitest'
import { bansIn, type ReplicaData } from './history.ts'

/** A stored access row. `sinceMs` must be below 128. */
const accessRow = (sinceMs: number) => Buffer.from([1, sinceMs, 0, 0, 0, 0, 0, 2, 1, 0])

const table = { runs: runsOf(['s1', 's2'], [1, 1]) } as unknown as RoutingTable

/** A replica with access rows, each given by its slot, its uid and the time of its ban. */
function replica(set: string, ...bans: [number, string, number][]): ReplicaData {
  const rows = bans.map(([slot, uid, sinceMs]) => {
    return [slotRowKey(slot, 'access', uid), accessRow(sinceMs)] as const
  })
  return { set, lastIndex: 1, log: [], rows: new Map(rows) }
}

it("a stale copy of a slot's rows counts only if its owner was not read", () => {
  const owner = replica('s1', [0, 'ann', 7], [0, 'unbanned', 0])
  const other = replica('s2', [0, 'ann', 3], [0, 'unbanned', 4], [0, 'deleted', 5], [1, 'bob', 6])
  expect(bansIn(table, [owner, other])).toEqual([
    { uid: 'ann', sinceMs: 7 },
    { uid: 'bob', sinceMs: 6 }
  ])
  expect(bansIn(table, [other])).toHaveLength(4)
})
