import type { Random } from '@ringset/base'
import { replacedRows, withNodesOf } from '@ringset/operations/repair-steps'
import { marksKey, passesKey } from '@ringset/raft'
import { ChunkWriter, type MemoryDisk } from '@ringset/raft/storage'
import { decodeEra, isEraKey } from '@ringset/router/rows'
import type { RoutingTable } from '@ringset/routing-table'
import { encodeTable } from '@ringset/routing-table/codec'
import { type StoredRows, storedRows } from '../invariants/row-comparison.ts'
import { arbiterGroup } from '../topology.ts'
import type { World } from '../world.ts'

/** The rows of all groups at one moment. */
export interface SimBackup {
  readonly table: RoutingTable
  readonly groups: ReadonlyMap<string, StoredRows & { readonly term: number }>
}

/** Backs up a cluster whose leaders have stored all that they have applied. */
export function backUp(world: World, table: RoutingTable): SimBackup {
  const groups = [arbiterGroup, ...table.sets.map(({ id }) => id)].map(group => {
    const leader = world.leadersOf(group)[0]!
    const node = world.nodes.find(({ replicas }) => replicas.includes(leader))!
    return [group, { ...storedRows(node, group, leader.api), term: leader.api.term() }] as const
  })
  return { table, groups: new Map(groups) }
}

/** Writes the disks of all nodes as `ringset restore` does. The nodes must be down. */
export function restore(world: World, backup: SimBackup, random: Random): void {
  const eras = [...backup.groups.values()].flatMap(({ rows }) =>
    [...rows].flatMap(([key, row]) => (isEraKey(key) ? decodeEra(row) : []))
  )
  const sets = backup.table.sets.map(set => {
    const routers = set.routers.map(router => ({ ...router, role: 'voter' as const }))
    return { ...set, routers }
  })
  const fresh = { ...backup.table, sets, clusterId: random.id48().toString(16).padStart(12, '0') }
  const table = withNodesOf(fresh, backup.table, { era: Math.max(0, ...eras), backupAtMs: 1 })
  for (const node of world.nodes) node.replaceDisk(encodeTable(table))
  for (const [group, { rows, index, term }] of backup.groups) {
    const set = table.sets.find(({ id }) => id === group)
    const replicas = set?.routers ?? table.arbiters
    const restored = new Map([...rows, ...replacedRows(table, set?.id ?? '')])
    restored.delete(passesKey)
    restored.delete(marksKey)
    const voters = replicas.map(({ replicaId }) => replicaId)
    for (const { nodeId } of replicas) {
      install(world.node(nodeId).disk, group, restored, { index, term, voters })
    }
  }
  // A store that is opened afterwards recovers the installed state.
  for (const { drive } of world.nodes) drive.crash(0)
}

function install(
  disk: MemoryDisk,
  group: string,
  rows: ReadonlyMap<string, Buffer>,
  { index, term, voters }: { index: number; term: number; voters: number[] }
): void {
  const store = disk.group(group)
  const writer = new ChunkWriter(64 * 1024)
  for (const [key, value] of rows) writer.add(Buffer.from(key), value)
  store.beginInstall({ index, term, membership: { voters, outgoing: [], learners: [] } }, 1)
  store.installChunk(0, writer.finish())
  store.finishInstall({ term, vote: 0, commit: index }, () => {})
  store.write({ standing: { incarnation: 1, member: true, peers: [] }, sync: true }, () => {})
  disk.completeAll()
}
