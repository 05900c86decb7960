import type { ClusterControl } from '@ringset/control/interface'
import {
  createFolderBackup,
  disputesOf,
  exclusionsOf,
  mustBeIntact,
  verifyBackup
} from '@ringset/operations/backup'
import { withCluster, withExample, withFoundData, withJson } from '@ringset/operations/cli'
import { note, printJson } from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { type CreateOptions, withBackup, withContent } from './backup-content.ts'
import { clusterFolderOf, printBackup, printContent, reportOf } from './backup-lines.ts'
import {
  backupArgument,
  type SourceOptions,
  withBackupFolder,
  withBackupSource
} from './backup-source.ts'
import { addKeyCommands } from './keys.ts'
import { addRepositoryCommands, settingsOf } from './repository.ts'

interface FolderOptions extends CreateOptions {
  readonly unencrypted?: true
}

/**
 * @command backup: create, verify or list backups
 * @order 120
 * @json backup create: `{directory, format, version, cluster, clusterId, atMs, secretFingerprint,
 * namedFiles, groups: [{set, index, term, rows, sizeBytes}], files: {count, sizeBytes, missing,
 * deleted, lost}, omittedFiles, archive: {rows, lost, sizeBytes}, omittedArchive, lacks, keep:
 * [{file, why}], recipients, heldMs, uninformed}`
 * @json backup verify: as `backup create`, with `signature`, and without `recipients`, `heldMs`
 * and `uninformed`
 */
export function configureBackup(command: Command): void {
  withExample(
    command,
    'ringset backup create backups/monday',
    'ringset backup verify backups/monday'
  )
  const create = command
    .command('create')
    .argument('<dir>', 'a new or empty folder')
    .description('copy the running cluster into a folder without downtime')
    .option('--unencrypted', 'do not encrypt the backup, even if there is a recovery key')
  withCluster(withContent(create), 'ringset backup create backups/monday').action(runCreate)
  const verify = command
    .command('verify')
    .argument('<backup>', backupArgument)
    .description('read a whole backup and verify its signature, checksums and rows')
  withExample(
    withJson(withFoundData(withBackupSource(verify))),
    'ringset backup verify backups/monday'
  )
  verify.action(runVerify)
  addRepositoryCommands(command)
  addKeyCommands(command)
}

async function runCreate(directory: string, options: FolderOptions): Promise<void> {
  const folder = clusterFolderOf(options)
  const { manifest, heldMs, uninformed, recipients } = await withBackup(
    options,
    async (control, content) => {
      const recipients = options.unencrypted ? [] : await recipientsOf(control, options)
      const own = { recipients, secretsDirectory: folder?.root, spareDirectory: options.data }
      return {
        ...(await createFolderBackup(control, directory, { ...content, ...own })),
        recipients
      }
    }
  )
  if (options.json) {
    return printJson({ ...reportOf(directory, manifest, folder), recipients, heldMs, uninformed })
  }
  printBackup(`wrote ${directory}`, manifest, folder, recipients)
  if (uninformed.length > 0)
    note(`the metrics of ${uninformed.join(', ')} do not record this backup`)
}

/** The cluster's public recovery keys. */
async function recipientsOf(control: ClusterControl, options: FolderOptions): Promise<string[]> {
  const { nodes } = await control.sample()
  const reported = nodes.find(({ status }) => status?.backupRecipients.length)?.status
  if (reported !== undefined) return [...reported.backupRecipients]
  // Nodes of the previous version report no keys, and others have not read a new key yet.
  return options.connect === undefined ? settingsOf(options).settings.recipients : []
}

async function runVerify(backup: string, options: SourceOptions): Promise<void> {
  const { manifest, signature } = await withBackupFolder(
    backup,
    options,
    async (folder, obtained) => {
      const { reader, damage } = await verifyBackup(folder)
      if (obtained?.passedOver) throw obtained.passedOver
      for (const text of damage.length > 0 ? disputesOf(reader.manifest) : []) note(text)
      mustBeIntact(damage, `${backup} matches its checksums`)
      return {
        manifest: reader.manifest,
        signature: (obtained?.stored ?? obtained?.encrypted)?.signature
      }
    }
  )
  const state = exclusionsOf(manifest).length === 0 ? 'complete and undamaged' : 'undamaged'
  const verdict =
    manifest.disputes === undefined ? state : `${state}, but its replicas were in dispute`
  if (options.json) printJson({ ...reportOf(backup, manifest), signature })
  else if (signature !== undefined)
    printContent(`${backup} is ${signature === 'valid' ? 'authentic, ' : ''}${verdict}`, manifest)
  else printBackup(`${backup} is ${verdict}`, manifest)
}
