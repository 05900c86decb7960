import { mkdirSync, renameSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { tableFormat, tableRow } from '@ringset/arbiter'
import { noMetrics, RingsetError, silentLog } from '@ringset/base'
import {
  type ClusterConfig,
  configuredPlacement,
  type DataFolder,
  dataFolder,
  loadConfig,
  missingFileStore,
  type NodeConfig,
  readYaml,
  withoutRolesOf,
  writePlacement
} from '@ringset/control/config'
import { replaceFile, syncFolder } from '@ringset/control/machine'
import { arbiterGroup, routerGroup } from '@ringset/node'
import { marksKey, passesKey, storedRow } from '@ringset/raft'
import { ChunkWriter, type Database, openDatabase } from '@ringset/raft/storage'
import { encodeEra, eraKey } from '@ringset/router/rows'
import { ancestorsOf, clusterVersionOf, ownersOf, type RoutingTable } from '@ringset/routing-table'
import { encodeTable } from '@ringset/routing-table/codec'
import { damageText, disputesOf } from './backup-doubts.ts'
import { extractFiles } from './backup-files.ts'
import { groupFileName, type Manifest, mustBeEmpty } from './backup-folder.ts'
import { type RestoredSecrets, restoreSecrets } from './restore-secrets.ts'
import { newClusterId, restoredTable } from './restored-table.ts'
import { exclusionsOf, type VerifiedBackup, verifyBackup } from './verify-backup.ts'

export interface RestoreOptions {
  readonly backupDirectory: string
  readonly configFile: string
  readonly dataDirectory: string
  /**
   * The directory with the original cluster's secrets. Default: those in `dataDirectory`, or new
   * ones.
   */
  readonly secretsDirectory?: string | undefined
  /** Default: all nodes of the configuration. */
  readonly nodeIds?: readonly string[] | undefined
  /** The new cluster's id, which must be the same on all nodes. Default: a random id. */
  readonly clusterId?: string | undefined
}

export interface RestoredCluster {
  readonly manifest: Manifest
  readonly clusterId: string
  /** The ids of the clusters from which the restored cluster descends. */
  readonly ancestors: readonly string[]
  /** Its feature level. */
  readonly level: number
  readonly nodeIds: readonly string[]
  readonly secrets: RestoredSecrets
  /** What the operator must know or do before the cluster has all its data. */
  readonly warnings: readonly string[]
}

interface Restore {
  readonly backup: VerifiedBackup
  readonly config: ClusterConfig
  readonly table: RoutingTable
}

/**
 * Creates the node directories of a new cluster from a backup. Contacts no other process. The
 * directories appear only after all of them are complete. Throws FOLDER_NOT_EMPTY, NODE_UNKNOWN,
 * CONFIG_INVALID, and the errors of `verifyBackup`.
 */
export async function restoreBackup(options: RestoreOptions): Promise<RestoredCluster> {
  const config = loadConfig(options.configFile)
  const nodes = selectNodes(config, options.nodeIds)
  const folder = dataFolder(options.dataDirectory)
  for (const { id } of nodes) mustBeEmpty(folder.nodeFolder(id))
  if (options.nodeIds === undefined) mustBeEmpty(folder.nodesFolder)
  const backup = await verifyBackup(options.backupDirectory)
  const { manifest } = backup.reader
  const hasEntry = nodes.some(({ roles }) => roles.some(({ role }) => role === 'entry'))
  const store = config.files.s3.url ?? config.files.folder ?? folder.filesFolder
  const isOwnStore = resolve(store) === resolve(folder.filesFolder)
  const hasFiles = hasEntry && isOwnStore && manifest.files !== undefined
  if (hasFiles) mustBeEmpty(folder.filesFolder)
  const clusterId = options.clusterId ?? newClusterId(backup.table.clusterId)
  // After `set remove`, the original cluster's configuration may still list the removed set.
  const idle = config.sets.map(({ id }) => id).filter(id => !hasSet(backup.table, id))
  const table = restoredTable(backup, withoutRolesOf(config, idle), clusterId)
  const secrets = await restoreSecrets(folder, config, manifest, options)
  const draft = dataFolder(join(folder.root, 'restoring'))
  rmSync(draft.root, { recursive: true, force: true })
  try {
    for (const node of nodes) await writeNode({ backup, config, table }, node, draft)
    if (hasFiles) {
      await extractFiles(backup.reader, draft.filesFolder)
      renameSync(draft.filesFolder, folder.filesFolder)
    }
    mkdirSync(folder.nodesFolder, { recursive: true, mode: 0o700 })
    for (const { id } of nodes) renameSync(draft.nodeFolder(id), folder.nodeFolder(id))
    syncFolder(folder.nodesFolder)
  } finally {
    rmSync(draft.root, { recursive: true, force: true })
  }
  replaceFile(folder.configFile, readYaml(options.configFile))
  const warnings = [
    ...exclusionsOf(manifest).map(text => `the backup is missing ${text}`),
    ...disputesOf(manifest),
    ...(backup.damage.length > 0 ? [`in the backup, ${damageText(backup.damage)}`] : []),
    ...(table.level > backup.table.level
      ? [
          `the restored cluster has version ${clusterVersionOf(table.level)}: to downgrade, restore with the older release`
        ]
      : []),
    ...idle.map(id => `the backup has no set ${id}, so its roles stay idle`),
    ...(manifest.files === undefined ? [] : storeWarnings(config))
  ]
  return {
    manifest,
    clusterId,
    ancestors: ancestorsOf(table),
    level: table.level,
    nodeIds: nodes.map(({ id }) => id),
    secrets,
    warnings
  }
}

const hasSet = ({ sets }: RoutingTable, setId: string): boolean =>
  sets.some(({ id }) => id === setId)

function storeWarnings(config: ClusterConfig): string[] {
  if (missingFileStore(config) === undefined) return []
  return ['the files need a store that all entry points share: set `files.s3` or `files.folder`']
}

function selectNodes(config: ClusterConfig, ids: readonly string[] | undefined): NodeConfig[] {
  const unknown = ids?.find(id => !config.nodes.some(node => node.id === id))
  if (unknown === undefined) return config.nodes.filter(({ id }) => ids?.includes(id) ?? true)
  throw new RingsetError('NODE_UNKNOWN', `the configuration has no node ${unknown}`)
}

async function writeNode(restore: Restore, node: NodeConfig, folder: DataFolder): Promise<void> {
  const { config, table } = restore
  mkdirSync(folder.nodeFolder(node.id), { recursive: true, mode: 0o700 })
  writePlacement(folder.placementFile(node.id), configuredPlacement(config, node.id))
  replaceFile(folder.restoredTableFile(node.id), encodeTable(table).toString('base64'))
  let onFatal = (_: RingsetError): void => {}
  const failed = new Promise<never>((_, reject) => {
    onFatal = reject
  })
  failed.catch(() => {})
  await using database = await openDatabase({
    directory: join(folder.nodeFolder(node.id), 'db'),
    clusterNodeIdentity: `${config.cluster.name}/${node.id}`,
    log: silentLog,
    metrics: noMetrics,
    onFatal
  })
  const installAll = async (): Promise<void> => {
    for (const role of node.roles) {
      if (role.role === 'arbiter') await install(restore, database, '')
      else if (role.role === 'router' && hasSet(table, role.set)) {
        await install(restore, database, role.set)
      }
    }
  }
  // Race against the failure, because the database runs no callbacks after a disk error.
  await Promise.race([failed, installAll()])
}

/**
 * Installs the snapshot of a group, as a follower would, with the members of the new table.
 * @param set the set id, or an empty string for the arbiter group.
 */
async function install({ backup, table }: Restore, database: Database, set: string): Promise<void> {
  const { reader } = backup
  const { index, term } = reader.manifest.groups.find(group => group.set === set)!
  const replicas = table.sets.find(({ id }) => id === set)?.routers ?? table.arbiters
  const voters = replicas.map(({ replicaId }) => replicaId)
  const store = await database.group(set === '' ? arbiterGroup : routerGroup(set))
  store.beginInstall({ index, term, membership: { voters, outgoing: [], learners: [] } }, 1)
  let chunks = 0
  const add = (rows: Iterable<readonly [string, Buffer]>): Promise<void> => {
    const writer = new ChunkWriter(64 * 1024)
    for (const [key, value] of rows) writer.add(Buffer.from(key), value)
    return new Promise(done => store.installChunk(chunks++, writer.finish(), done))
  }
  const replaced = replacedRows(table, set)
  for await (const chunk of reader.chunks(set)) {
    const rows = reader.rows(groupFileName(set), chunk)
    // The results of comparisons describe the replicas of the old cluster.
    await add(rows.filter(([key]) => !replaced.has(key) && key !== passesKey && key !== marksKey))
  }
  await add(replaced)
  await new Promise<void>(done => store.finishInstall({ term, vote: 0, commit: index }, done))
  const standing = { incarnation: database.incarnation, member: true, peers: [] }
  await new Promise<void>(done => store.write({ standing, sync: true }, done))
}

/** The only rows that differ from the backup: the table, and the eras of the slots. */
export function replacedRows(table: RoutingTable, set: string): Map<string, Buffer> {
  if (set === '') return new Map([[tableRow, storedRow(tableFormat, encodeTable(table))]])
  const owned = ownersOf(table.runs).flatMap((owner, slot) => (owner === set ? [slot] : []))
  const arriving = table.moves.filter(({ to }) => to === set).map(({ slot }) => slot)
  const era = encodeEra(table.origin!.era)
  return new Map([...owned, ...arriving].map(slot => [eraKey(slot), era]))
}
