import { constants, cpSync, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { ByteReader } from '@ringset/core/base/bytes.ts'
import { RingsetError } from '@ringset/core/base/errors.ts'
import { noMetrics, silentLog } from '@ringset/core/base/ports.ts'
import type { RoutingTable } from '@ringset/core/protocol/table/table.ts'
import {
  commonIndex,
  entryKinds,
  type GroupStore,
  type LogLineage,
  type Rows,
  relationOf,
  type StateMachine,
  storedLineage
} from '@ringset/core/raft'
import { ArbiterMachine } from '@ringset/core/roles/arbiter'
import { readEntryHeader } from '@ringset/core/roles/router/state/commands.ts'
import { arbiterGroup, routerGroup } from '@ringset/server/node/sole-groups.ts'
import { cachedTableIn } from '@ringset/server/node/table-cache.ts'
import { type Database, openDatabase, readChunk } from '@ringset/server/storage'
import { tableIn } from '../verify-backup.ts'
import type { ClusterState } from './cluster-state.ts'
import { detachedMachine, SetState } from './set-state.ts'

const chunkBytes = 1024 * 1024

/** The folders of nodes in a path, which is one itself, contains them, or is a data folder. */
export function nodeFoldersIn(path: string): string[] {
  const isOfNode = (folder: string): boolean => existsSync(join(folder, 'db', 'meta'))
  if (isOfNode(path)) return [path]
  const parent = existsSync(join(path, 'nodes')) ? join(path, 'nodes') : path
  return readdirSync(parent)
    .map(name => join(parent, name))
    .filter(isOfNode)
}

/** A routing table that one of these folders of nodes has cached, which names their cluster. */
export function tableOfFolders(folders: readonly string[]): RoutingTable | undefined {
  return folders.flatMap(folder => cachedTableIn(folder) ?? [])[0]
}

/**
 * Reads the folders of stopped nodes of one cluster. Opening a database changes it, and these may
 * be evidence, so it works on copies in `TMPDIR`. Rejects with USAGE and the errors of storage.
 * @returns one state, or after a fork one for each history that the folders have.
 */
export async function readNodeFolders(folders: readonly string[]): Promise<ClusterState[]> {
  const tables = folders.flatMap(folder => cachedTableIn(folder) ?? [])
  if (new Set(tables.map(({ clusterId }) => clusterId)).size !== 1) {
    throw new RingsetError(
      'USAGE',
      'the folders of nodes must have the routing table of one cluster'
    )
  }
  // /tmp is often in memory.
  const work = mkdtempSync(join(process.env.TMPDIR ?? '/var/tmp', 'ringset-folders-'))
  const databases = new Map<string, Database>()
  let onFatal = (_: RingsetError): void => {}
  const failed = new Promise<never>((_, reject) => {
    onFatal = reject
  })
  const read = async (): Promise<ClusterState[]> => {
    for (const [i, folder] of folders.entries()) {
      const directory = join(work, `${i}`)
      cpSync(join(folder, 'db'), directory, { recursive: true, mode: constants.COPYFILE_FICLONE })
      const options = { directory, log: silentLog, metrics: noMetrics, onFatal }
      const open = async (clusterNodeIdentity: string): Promise<void> => {
        if (databases.has(clusterNodeIdentity)) {
          throw new RingsetError(
            'USAGE',
            `two folders are of node ${clusterNodeIdentity}: name the newer one`
          )
        }
        databases.set(clusterNodeIdentity, await openDatabase({ ...options, clusterNodeIdentity }))
      }
      // A database opens only for its own node, and its refusal names that node.
      await open('').catch(error =>
        error.code === 'WRONG_CLUSTER' ? open(error.facts.found) : Promise.reject(error)
      )
    }
    const source = `the folders of ${folders.map(folder => basename(folder)).join(', ')} of cluster ${tables[0]!.clusterId}`
    const histories = await readHistories([...databases.values()], tables)
    return histories.map((state, i) => ({
      source: i === 0 ? source : `another history in ${source}`,
      ...state
    }))
  }
  try {
    // After a failure of the disk, a database calls nothing back.
    return await Promise.race([failed, read()])
  } finally {
    for (const database of databases.values()) await database.close()
    rmSync(work, { recursive: true, force: true })
  }
}

async function readHistories(databases: readonly Database[], cached: readonly RoutingTable[]) {
  const arbiters = await replicasOf(databases, arbiterGroup)
  const replayed: RoutingTable[] = []
  for (const head of headsOf(arbiters)) {
    const rows = new Map<string, Buffer>()
    await replay(head, new ArbiterMachine(), (...row) => rows.set(...row))
    const found = tableIn(rows)
    if (found !== undefined) replayed.push(found)
  }
  const known = [...cached, ...replayed].sort((a, b) => b.epoch - a.epoch)
  const tables = replayed.length > 1 ? replayed : known.slice(0, 1)
  const table = tables[0]!
  // Each committed entry is in a majority of the logs.
  let isComplete = 2 * arbiters.length > table.arbiters.length
  let atMs = 0
  const histories = tables.map(() => new Map<string, SetState>())
  for (const id of new Set(known.flatMap(({ sets }) => sets.map(set => set.id)))) {
    const replicas = await replicasOf(databases, routerGroup(id))
    const listed = table.sets.find(set => set.id === id)
    if (listed !== undefined && 2 * replicas.length <= listed.routers.length) isComplete = false
    for (const [i, head] of headsOf(replicas).entries()) {
      const state = new SetState(table.slotCount)
      await replay(head, detachedMachine(), (key, value) => state.add(key, value))
      histories[i] = (histories[i] ?? new Map()).set(id, state)
      atMs = Math.max(atMs, lastEntryMs(head))
    }
  }
  // After a fork, the replicas are no majority of each history.
  isComplete &&= histories.length === 1
  return histories.map((sets, i) => ({
    table: tables[i] ?? table,
    atMs,
    sets,
    isComplete,
    isLatest: true
  }))
}

/** The most advanced replica of each history. @param replicas the most advanced first. */
function headsOf(replicas: readonly GroupStore[]): GroupStore[] {
  const heads = new Map<GroupStore, LogLineage>()
  // The terms of an abandoned history may be higher than those after the refounding.
  const candidates = replicas
    .map(replica => ({ replica, lineage: storedLineage(replica) }))
    .sort((a, b) => b.lineage.refoundedAt - a.lineage.refoundedAt)
  for (const { replica, lineage } of candidates) {
    if ([...heads.values()].every(head => isOtherHistory(head, lineage)))
      heads.set(replica, lineage)
  }
  return [...heads.keys()]
}

/** A replica that has missed a refounding may be merely behind, or may have served since. */
function isOtherHistory(head: LogLineage, other: LogLineage): boolean {
  const relation = relationOf(head, other)
  return relation === 'abandoned'
    ? other.commit > commonIndex(head, other)
    : relation === 'diverged'
}

/** The replicas of a group that have data, in the order of a Raft election. */
async function replicasOf(databases: readonly Database[], group: string): Promise<GroupStore[]> {
  const stores = await Promise.all(databases.map(database => database.group(group)))
  const lastTerm = (store: GroupStore): number => store.term(store.lastIndex()) ?? 0
  return stores
    .filter(store => store.lastIndex() > 0 && store.recovered.quarantine === undefined)
    .sort((a, b) => lastTerm(b) - lastTerm(a) || b.lastIndex() - a.lastIndex())
}

/**
 * Passes on all rows as they are after the replica's whole log. A replica may not know that its
 * last entries were committed, and to repeat a revocation that was only attempted does no harm.
 */
async function replay(
  store: GroupStore,
  machine: StateMachine,
  onRow: (key: string, value: Buffer) => void
): Promise<void> {
  const changed = new Map<string, Buffer | undefined>()
  const rows: Rows = {
    get: key => (changed.has(key) ? changed.get(key) : store.getState(key)),
    put: (key, value) => changed.set(key, Buffer.isBuffer(value) ? value : value.encode()),
    add: (key, value) => changed.set(key, value),
    delete: key => changed.set(key, undefined)
  }
  for (let index = store.recovered.applied + 1; index <= store.lastIndex(); ) {
    for (const { kind, data } of store.entries(index, store.lastIndex() + 1, chunkBytes)) {
      if (kind === entryKinds.normal) machine.apply(index, data, rows)
      index++
    }
  }
  const snapshot = store.openSnapshot()
  for (let isLast = false; !isLast; ) {
    const { data, last } = await new Promise<{ data: Buffer; last: boolean }>(done =>
      snapshot.next(chunkBytes, done)
    )
    for (const [key, value] of readChunk(data)) if (!changed.has(key)) onRow(key, value)
    isLast = last
  }
  snapshot.close()
  for (const [key, value] of changed) if (value !== undefined) onRow(key, value)
}

/** The wall clock in the last command of a router's log; 0 if the log has none. */
function lastEntryMs(store: GroupStore): number {
  for (let index = store.lastIndex(); index >= store.firstIndex(); index--) {
    const { kind, data } = store.entries(index, index + 1, chunkBytes)[0]!
    if (kind === entryKinds.normal) return readEntryHeader(new ByteReader(data)).wallMs
  }
  return 0
}
