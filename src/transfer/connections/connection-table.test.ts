import { probePrefix } from '@ringset/protocol/records'
import { expect, it } from 'vitest'
import type { Connection } from './connection.ts'
import { ConnectionTable } from './connection-table.ts'

it('counts the open connections by partition, also those from before a split, but no probes', () => {
  const table = new ConnectionTable()
  const [, , eve] = ['ann', 'acme-eve', 'acme-eve', '', `${probePrefix}1`].map((uid, connId) => {
    const connection = { uid, connId, phase: 'opening' } as Connection
    table.add(connection)
    if (uid !== '') table.open(connection)
    return connection
  })
  const space = { slotCount: 64, tenants: [] }
  expect(table.byPartition(space)).toEqual([{ partition: '', connections: 3 }])
  const split = { ...space, splits: [{ prefix: 'acme-', epoch: 2 }] }
  expect(table.byPartition(split)).toContainEqual({ partition: 'acme-', connections: 2 })
  table.remove(eve!)
  expect(table.byPartition(split)).toEqual([
    { partition: '', connections: 1 },
    { partition: 'acme-', connections: 1 }
  ])
})
