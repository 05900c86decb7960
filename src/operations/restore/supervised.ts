/*
 * Nodes that a supervisor starts, such as containers, are restored in two parts. Each machine
 * installs its own data while its nodes are stopped. Once all are running again, any one machine
 * finishes the restore. The machines agree on the new cluster id without communicating: it is a
 * hash of the backup's name and the operator's label.
 */

import { createHash } from 'node:crypto'
import { join } from 'node:path'
import { RingsetError, shellWord } from '@ringset/base'
import { dataFolder, loadConfig } from '@ringset/control/config'
import { textOf } from '@ringset/control/machine'
import { modeOf } from '@ringset/routing-table'
import { BackupReader, type Manifest } from '#backup/backup-folder.ts'
import { encryptedBackupIn } from '#backup/repository/encrypted-folder.ts'
import { backupName } from '#backup/repository/repository.ts'
import { write } from '#deploy/deploy-folder.ts'
import { isBackupName } from './backup-source.ts'
import { type Journal, readJournal, writeJournal } from './journal.ts'
import { controlFor, localTarget } from './local-target.ts'
import { draftOf, type Restore, type RestoreRun, stage } from './restore.ts'

/** The machine on which the command runs. */
export interface SupervisedMachine {
  /** The restore label: identical on all machines, and unique to each restore. */
  readonly label: string
  readonly configFile: string
  readonly secretsDirectory: string
  readonly credentialFile: string
}

/**
 * Derives the cluster id from the backup and the label. Machines that were given different backups
 * get different ids, and so reject each other.
 */
function clusterIdOf(backup: string, label: string): string {
  if (backup === 'latest') {
    const text = 'all machines need the same backup: choose one from `ringset backup list`'
    throw new RingsetError('USAGE', text)
  }
  const nameOf = ({ atMs, clusterId }: Manifest): string => backupName(atMs, clusterId)
  const name = isBackupName(backup)
    ? backup
    : (encryptedBackupIn(backup) ?? nameOf(new BackupReader(backup).manifest))
  return createHash('sha256').update(`${name}\n${label}`).digest('hex').slice(0, 12)
}

/**
 * Plans the first phase of a restore on a node's machine. Returns undefined once that phase is
 * complete, so this is safe to run on every container start. Throws ALREADY_RUNNING and
 * NODE_UNKNOWN.
 */
export async function planMachineRestore(
  run: RestoreRun,
  machine: SupervisedMachine,
  nodeId: string
): Promise<{ journal: Journal; install(): Promise<void> } | undefined> {
  const { site, request } = run
  const config = loadConfig(machine.configFile)
  const host = config.nodes.find(({ id }) => id === nodeId)?.host
  if (host === undefined)
    throw new RingsetError('NODE_UNKNOWN', `the configuration has no node ${nodeId}`)
  const nodeIds = config.nodes.flatMap(node => (node.host === host ? node.id : []))
  const clusterId = clusterIdOf(request.backup, machine.label)
  // The file lists all earlier restores too, because a rollback of a Helm release brings back old
  // labels.
  const doneFile = join(dataFolder(site.directory).root, 'restores')
  const done = textOf(doneFile) ?? ''
  if (done.includes(clusterId)) return undefined
  const control = controlFor(config, machine.credentialFile)
  const { nodes, table } = await control.sample().finally(() => control.close())
  // If the restored cluster is already in production, this machine is new or has lost its disk. The
  // other replicas have newer data.
  if (table?.clusterId === clusterId && modeOf(table) === 'production') return undefined
  const running = nodes.find(({ id, status }) => nodeIds.includes(id) && status !== undefined)
  if (running !== undefined)
    throw new RingsetError('ALREADY_RUNNING', `first stop node ${running.id}`)

  const command = `${shellWord(request.backup)} --label ${shellWord(machine.label)}`
  const { journal } = await stage(run, command, async () => ({ ...machine, nodeIds, clusterId }))
  return {
    journal,
    async install() {
      await localTarget(site, draftOf(site, journal)).swap(journal.replacedName)
      writeJournal(site.directory, { ...journal, step: 'installed' })
      write(doneFile, `${done}${clusterId}\n`)
    }
  }
}

/** Finds the restore that this machine has installed, for the second phase. Throws USAGE. */
export function installedRestore(run: RestoreRun, machine: SupervisedMachine): Restore {
  const { site, request, choices } = run
  const journal = readJournal(site.directory)
  if (journal?.clusterId !== clusterIdOf(request.backup, machine.label)) {
    throw new RingsetError('USAGE', 'first run this command with --node on each stopped machine')
  }
  if (journal.step === 'done') {
    if (journal.choices === choices) return { journal }
    const text = 'this restore was completed with different options: restore again with a new label'
    throw new RingsetError('USAGE', text)
  }
  const connect = () => controlFor(loadConfig(machine.configFile), machine.credentialFile)
  const local = localTarget(site, draftOf(site, journal))
  return { journal, target: { ...local, connect, start: async () => {} } }
}
