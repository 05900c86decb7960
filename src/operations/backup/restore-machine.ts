import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { RingsetError } from '@ringset/core/base/errors.ts'
import { hostPort } from '@ringset/core/base/host-port.ts'
import { modeOf } from '@ringset/core/protocol/table/lineage.ts'
import { loadConfig } from '@ringset/server/config/config.ts'
import { type DataFolder, dataFolder } from '@ringset/server/config/data-folder.ts'
import type { ClusterConfig } from '@ringset/server/config/schema/schema.ts'
import { readCredential } from '@ringset/server/config/secrets.ts'
import { textOf } from '@ringset/server/config/text-of.ts'
import { replaceFile, syncFolder } from '@ringset/server/config/whole-file.ts'
import {
  ClusterControl,
  type ClusterSample
} from '@ringset/server/services/control/cluster-control.ts'
import { restoreBackup } from './restore-backup.ts'

export interface MachineRestore {
  /** The name of a backup in the repository. */
  readonly name: string
  /**
   * The label of the restore: the same on each machine, and new for each restore. It becomes part
   * of a path.
   */
  readonly label: string
  /** The id of any node of this machine. */
  readonly nodeId: string
  readonly configFile: string
  readonly dataDirectory: string
  readonly secretsDirectory: string
  /** Writes that backup into a new folder. */
  fetch(directory: string): Promise<unknown>
}

export interface RestoredMachine {
  readonly clusterId: string
  /** False if this restore was complete before. */
  readonly changed: boolean
  /** Has the former data, and the backup in its folder `backup`. */
  readonly folder: string
  readonly warnings: readonly string[]
}

/**
 * Replaces the data of the stopped nodes of one machine by a backup. May be repeated: it does
 * nothing once it is complete, so it can run before each start of a container. Throws
 * ALREADY_RUNNING, NODE_UNKNOWN, and like `restoreBackup`.
 */
export async function restoreMachine(request: MachineRestore): Promise<RestoredMachine> {
  const { name, label, nodeId, configFile, secretsDirectory } = request
  const config = loadConfig(configFile)
  const host = config.nodes.find(({ id }) => id === nodeId)?.host
  if (host === undefined)
    throw new RingsetError('NODE_UNKNOWN', `the configuration has no node ${nodeId}`)
  const nodeIds = config.nodes.flatMap(node => (node.host === host ? node.id : []))
  // Machines that were given different backups get different ids, and refuse each other.
  const clusterId = createHash('sha256').update(`${name}\n${label}`).digest('hex').slice(0, 12)
  const data = dataFolder(request.dataDirectory)
  const folder = join(data.root, `replaced-${label}`)
  const unchanged = { clusterId, changed: false, folder, warnings: [] }
  const doneFile = join(data.root, 'restores')
  const done = textOf(doneFile) ?? ''
  if (done.includes(clusterId)) return unchanged
  const { nodes, table } = await sampleOf(config, secretsDirectory)
  // This machine is new, or has lost its disk since. The other replicas have newer data.
  if (table?.clusterId === clusterId && modeOf(table) === 'production') return unchanged
  const running = nodes.find(({ id, status }) => nodeIds.includes(id) && status !== undefined)
  if (running !== undefined)
    throw new RingsetError('ALREADY_RUNNING', `first stop node ${running.id}`)

  const backupDirectory = join(folder, 'backup')
  const staged = dataFolder(join(folder, 'new'))
  for (const path of [backupDirectory, staged.root]) rmSync(path, { recursive: true, force: true })
  await request.fetch(backupDirectory)
  const { warnings } = await restoreBackup({
    backupDirectory,
    configFile,
    dataDirectory: staged.root,
    secretsDirectory,
    nodeIds,
    clusterId
  })
  swap(data, staged, folder)
  replaceFile(doneFile, `${done}${clusterId}\n`)
  rmSync(staged.root, { recursive: true })
  return { ...unchanged, changed: true, warnings }
}

function swap(data: DataFolder, staged: DataFolder, folder: string): void {
  const aside = join(folder, new Date().toISOString().replaceAll(':', '-'))
  mkdirSync(aside, { mode: 0o700 })
  for (const part of ['nodesFolder', 'filesFolder'] as const) {
    if (existsSync(data[part])) renameSync(data[part], join(aside, basename(data[part])))
    if (existsSync(staged[part])) renameSync(staged[part], data[part])
  }
  syncFolder(data.root)
}

async function sampleOf(
  { nodes }: ClusterConfig,
  secretsDirectory: string
): Promise<ClusterSample> {
  const control = new ClusterControl({
    nodes: nodes.map(({ id, host, controlPort }) => ({
      id,
      controlAddress: hostPort(host, controlPort)
    })),
    credential: readCredential(dataFolder(secretsDirectory).credentialFile)
  })
  return await control.sample().finally(() => control.close())
}
