/*
 * Reads revocation logs from backups, running clusters and data directories. The sources are not
 * modified.
 */

import { constants, cpSync, existsSync, mkdtempSync, readdirSync } from 'node:fs'
import { basename, join } from 'node:path'
import { ignoring, noMetrics, RingsetError, silentLog } from '@ringset/base'
import type { ClusterControl } from '@ringset/control/interface'
import { clusterStatus, listedSets } from '@ringset/control/status'
import { cachedTableIn, isAccessRow, readAccessRows, setOfGroup } from '@ringset/node'
import { type Database, openDatabase } from '@ringset/raft/storage'
import { featureLevels, hasLevel, type RoutingTable } from '@ringset/routing-table'
import { removeAtExit } from '#launch/at-exit.ts'
import { BackupReader, groupFileName } from '../backup-folder.ts'
import { repeated, unanswered } from '../cut.ts'
import { tableIn } from '../verify-backup.ts'
import {
  type History,
  historyOf,
  ReplicaCollector,
  type ReplicaData,
  readPages
} from './history.ts'

/** A history, and the rows from which it was read. */
export type HistoryWithRows = readonly [History, readonly ReplicaData[]]

/**
 * Rejects with BACKUP_INCOMPLETE and BACKUP_DAMAGED.
 * @param restoredAtMs here and below: the time of the backup that is being restored, if any.
 */
export async function readBackup(
  directory: string,
  restoredAtMs?: number
): Promise<HistoryWithRows> {
  const reader = new BackupReader(directory)
  const { groups, atMs: backupAtMs } = reader.manifest
  const replicas: ReplicaData[] = []
  for (const { set, index } of groups) {
    const collector = new ReplicaCollector(set, restoredAtMs)
    for await (const chunk of reader.chunks(set)) {
      for (const [key, value] of reader.rows(groupFileName(set), chunk)) {
        if (isAccessRow(set, key)) collector.add(key, value)
      }
    }
    replicas.push(collector.finish(index))
  }
  const [table] = tablesIn(replicas)
  if (table === undefined)
    throw new RingsetError('BACKUP_INCOMPLETE', `${directory} has no routing table`)
  const source = `the backup of ${new Date(backupAtMs).toISOString()}`
  return [historyOf({ source, table, isComplete: true, backupAtMs }, replicas), replicas]
}

/**
 * Reads one replica of each group that has a leader or a survivor. Rejects with NO_TABLE.
 * @param survivors maps a set id to the node to read from instead of the leader.
 */
export async function readRunning(
  control: ClusterControl,
  survivors: ReadonlyMap<string, string> = new Map(),
  restoredAtMs?: number
): Promise<HistoryWithRows> {
  const sample = await control.sample({ isFresh: true })
  const { table } = sample
  if (table === undefined) throw new RingsetError('NO_TABLE', 'no node returned a routing table')
  const status = clusterStatus(sample)
  const leaders = listedSets(status).map(({ id, router }) => [id, router.leader] as const)
  // Before the upgrade is finalized, a node may not support the call, and has no records either.
  const mayFail = !hasLevel(table, featureLevels.revocationLog) && table.closure === undefined
  const replicas: ReplicaData[] = []
  for (const [set, node] of new Map([['', status.arbiter.leader], ...leaders, ...survivors])) {
    if (node === null) continue
    const read = readReplica(control, node, set, restoredAtMs)
    const replica = await (mayFail ? read.catch(() => undefined) : read)
    if (replica !== undefined) replicas.push(replica)
  }
  // A slot that moves between two reads may be missed by both.
  const isComplete = replicas.length > table.sets.length && table.moves.length === 0
  const source = `the running cluster ${table.clusterId}`
  return [
    historyOf(
      { source, table: tablesIn(replicas)[0] ?? table, isComplete, isRunning: true },
      replicas
    ),
    replicas
  ]
}

/** Reads each running node's replicas of these groups, before a recovery replaces them. */
export async function readReplicas(
  control: ClusterControl,
  sets: readonly string[],
  table: RoutingTable
): Promise<History[]> {
  const histories: History[] = []
  for (const { id, status } of (await control.sample()).nodes) {
    const replicas: ReplicaData[] = []
    for (const set of status === undefined ? [] : sets) {
      const replica = await readReplica(control, id, set).catch(ignoring('UNSUPPORTED'))
      if (replica !== undefined) replicas.push(replica)
    }
    const facts = { source: `node ${id}`, table: tablesIn(replicas)[0] ?? table, isComplete: false }
    if (replicas.length > 0) histories.push(historyOf(facts, replicas))
  }
  return histories
}

function readReplica(
  control: ClusterControl,
  node: string,
  set: string,
  restoredAtMs?: number
): Promise<ReplicaData> {
  const { calls } = control.node(node)
  return readPages(set, restoredAtMs, after =>
    repeated(() => calls.readAccessRows({ set, after }), unanswered, undefined)
  )
}

/** Skips a table that cannot be decoded, because a recovery is what replaces it. */
function tablesIn(replicas: readonly ReplicaData[]): RoutingTable[] {
  return replicas.flatMap(({ set, rows }) => {
    try {
      return (set === '' && tableIn(rows)) || []
    } catch (error) {
      if (!(error instanceof RingsetError)) throw error
      return []
    }
  })
}

/**
 * The node directories in a path, which may be a node directory, their parent, or a data directory.
 */
export function nodeFoldersIn(path: string): string[] {
  const isOfNode = (folder: string): boolean => existsSync(join(folder, 'db', 'meta'))
  if (isOfNode(path)) return [path]
  const parent = existsSync(join(path, 'nodes')) ? join(path, 'nodes') : path
  return readdirSync(parent)
    .map(name => join(parent, name))
    .filter(isOfNode)
}

/**
 * Reads the directories of stopped nodes, and returns one history for each cluster.
 * @param onFailure receives each directory that cannot be read, and may throw.
 */
export async function readNodeFolders(
  folders: readonly string[],
  onFailure: (folder: string, error: unknown) => void,
  restoredAtMs?: number
): Promise<History[]> {
  const cached = new Map(folders.map(folder => [folder, cachedTableIn(folder)]))
  const tables = [...cached.values()].filter(table => table !== undefined)
  const clusterIds = new Set(tables.map(({ clusterId }) => clusterId))
  const nodes: { folder: string; clusterId: string; node: string; replicas: ReplicaData[] }[] = []
  for (const [folder, table] of cached) {
    try {
      // A directory without a routing table can be attributed to a cluster only if all other
      // directories belong to the same cluster.
      const { clusterId } = table ?? (clusterIds.size === 1 ? tables[0]! : {})
      if (clusterId === undefined)
        throw new RingsetError('NO_TABLE', `${folder} has no routing table`)
      nodes.push({ folder, clusterId, ...(await readDatabase(folder, restoredAtMs)) })
    } catch (error) {
      onFailure(folder, error)
    }
  }
  return [...new Set(nodes.map(({ clusterId }) => clusterId))].map(id => {
    const own = nodes.filter(({ clusterId }) => clusterId === id)
    const replicas = own.flatMap(({ replicas }) => replicas)
    const known = [...tables.filter(({ clusterId }) => clusterId === id), ...tablesIn(replicas)]
    const table = known.reduce((a, b) => (b.epoch > a.epoch ? b : a))
    // A majority of the logs is enough, because it contains every committed entry.
    const hasMajority = (set: string, members: readonly unknown[]): boolean => {
      const holders = own.filter(({ replicas }) => replicas.some(one => one.set === set))
      return 2 * new Set(holders.map(({ node }) => node)).size > members.length
    }
    const isComplete =
      hasMajority('', table.arbiters) && table.sets.every(set => hasMajority(set.id, set.routers))
    const names = [...new Set(own.map(({ folder }) => basename(folder)))].join(', ')
    return historyOf(
      { source: `the data of ${names} in cluster ${id}`, table, isComplete },
      replicas
    )
  })
}

/**
 * Works on a copy, because opening a database modifies it and the original may be needed as
 * evidence.
 */
async function readDatabase(folder: string, restoredAtMs?: number) {
  // Prefer /var/tmp, because /tmp is often memory-backed.
  const directory = mkdtempSync(join(process.env.TMPDIR ?? '/var/tmp', 'ringset-folders-'))
  using _removal = removeAtExit(directory)
  let database: Database | undefined
  let node = ''
  const read = async (onFatal: (error: RingsetError) => void): Promise<ReplicaData[]> => {
    cpSync(join(folder, 'db'), directory, { recursive: true, mode: constants.COPYFILE_FICLONE })
    const options = { directory, log: silentLog, metrics: noMetrics, onFatal }
    const open = () => openDatabase({ ...options, clusterNodeIdentity: node })
    database = await open().catch(error => {
      if (error.code !== 'WRONG_CLUSTER') throw error
      // A database opens only with its own node's id. The error reports that id, so retry with it.
      node = error.facts.found
      return open()
    })
    const replicas: ReplicaData[] = []
    // A retired set is no longer in the routing table, but only it may know of a revocation.
    for (const group of database.groupIds()) {
      const [set, store] = [setOfGroup(group), await database.group(group)]
      const { applied, quarantine } = store.recovered
      if (store.lastIndex() === 0 || quarantine !== undefined) continue
      const rows = { getRow: store.getState.bind(store), readRows: store.readRange.bind(store) }
      replicas.push(
        await readPages(set, restoredAtMs, after =>
          readAccessRows({ set, store, applied, ...rows }, after)
        )
      )
    }
    return replicas
  }
  try {
    // Reject from `onFatal`, which is the only callback that a database runs after a disk failure.
    const replicas = await new Promise<ReplicaData[]>((resolve, reject) =>
      read(reject).then(resolve, reject)
    )
    return { node, replicas }
  } finally {
    await database?.close()
  }
}
