import { RingsetError } from '@ringset/base'
import { setOfRole } from '@ringset/control/config'
import type { Database } from '@ringset/raft/storage'
import type { NodeParts } from '../node-parts.ts'
import { arbiterGroup, routerGroup } from '../sole-groups.ts'

/**
 * Deletes the data of a replica that has moved to another machine. It would otherwise keep messages
 * that are recalled or erased later. Throws NO_TABLE and USAGE.
 * @param set the set id, or an empty string for the arbiter group.
 */
export async function eraseReplica(
  { node, keeper, log }: NodeParts,
  database: Database,
  set: string
): Promise<void> {
  const { table } = keeper.view()
  if (table === undefined) throw new RingsetError('NO_TABLE')
  const listed = set === '' ? table.arbiters : table.sets.find(({ id }) => id === set)?.routers
  const isConfigured = node.roles.some(role => 'replica' in role && (setOfRole(role) ?? '') === set)
  if (isConfigured || listed?.some(({ nodeId }) => nodeId === node.id)) {
    throw new RingsetError('USAGE', `node ${node.id} still hosts that replica`)
  }
  await database.erase(set === '' ? arbiterGroup : routerGroup(set))
  log.info('replica_erased', { set })
}
