import { RingsetError } from '@ringset/base'
import type { ControlCalls } from '@ringset/control/interface'
import { recordLimits } from '@ringset/protocol/packets'
import {
  type AccessChange,
  accessChange,
  isOfTable,
  type RevocationRecord,
  revocationRecord
} from '@ringset/protocol/records'
import type { Database } from '@ringset/raft/storage'
import type { ServiceContext } from '@ringset/services/foundation'
import type { NodeParts } from '../node-parts.ts'
import type { NodeRoles } from '../roles.ts'
import { arbiterGroup, routerGroup } from '../sole-groups.ts'

interface Services {
  readonly database: Database
  readonly table: {
    replay(change: AccessChange): Promise<void>
    copyRevocations(records: readonly RevocationRecord[]): Promise<void>
  }
  context(): Promise<ServiceContext>
}

/** The node side of revocation replay for `ringset restore` and `ringset recover`. */
export function revocationCalls(
  { runner }: NodeParts,
  roles: NodeRoles,
  { database, table, context }: Services
): Pick<ControlCalls, 'readAccessRows' | 'replayRevocations'> {
  return {
    async readAccessRows({ set, after }) {
      const group = set === '' ? roles.arbiters[0] : roles.routers.find(one => one.setId === set)
      if (group === undefined)
        throw new RingsetError('UNSUPPORTED', 'this node has no such replica')
      const { readAccessRows } = await import('./access-rows.ts')
      const store = await database.group(set === '' ? arbiterGroup : routerGroup(set))
      const { replica, role } = group
      const readRows: typeof store.readRange = (range, done) => {
        replica.readRows(range, done)
        runner.wake(role)
      }
      const getRow = (key: string) => replica.getRow(key)
      const { applied } = replica.status()
      return await readAccessRows({ set, store, applied, getRow, readRows }, after)
    },

    async replayRevocations(request) {
      const changes = request.changes.map(json => decode(accessChange, json))
      const records = request.records.map(json => decode(revocationRecord, json))
      const isOfSlot = (change: AccessChange): boolean => !isOfTable(change)
      const { copyRevocations, replayRevocations } = await import('@ringset/services/foundation')
      for (const change of changes.filter(isOfTable)) await table.replay(change)
      await replayRevocations(await context(), changes.filter(isOfSlot))
      if (records.some(isOfTable)) await table.copyRevocations(records.filter(isOfTable))
      await copyRevocations(await context(), records.filter(isOfSlot))
      return {}
    }
  }
}

function decode<T>(schema: { parse(value: unknown): T }, json: string): T {
  try {
    const value = schema.parse(JSON.parse(json))
    if (Buffer.byteLength(JSON.stringify(value)) <= recordLimits.valueBytes) return value
  } catch (error) {
    throw new RingsetError('USAGE', 'a revocation is malformed', {}, error)
  }
  throw new RingsetError('USAGE', 'a revocation is too long')
}
