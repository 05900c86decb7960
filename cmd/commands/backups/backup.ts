import {
  createBackup,
  disputesOf,
  exclusionsOf,
  mustBeIntact,
  verifyBackup
} from '@ringset/operations/backup'
import { withCluster, withExample, withFoundData, withJson } from '@ringset/operations/cli'
import { isBackupName } from '@ringset/operations/machines'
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
import { addRepositoryCommands } from './repository.ts'

/**
 * @json backup create: `{directory, format, version, cluster, clusterId, atMs, secretFingerprint,
 * namedFiles, groups: [{set, index, term, rows, sizeBytes}], files: {count, sizeBytes, missing,
 * deleted, lost}, omittedFiles, archive: {rows, lost, sizeBytes}, omittedArchive, lacks, keep:
 * [{file, why}], heldMs, uninformed}`
 * @json backup verify: as `backup create`, with `signature`, and without `heldMs` and `uninformed`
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
  withCluster(withContent(create), 'ringset backup create backups/monday')
  create.action((directory: string, options: CreateOptions) => runCreate(directory, options))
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

async function runCreate(directory: string, options: CreateOptions): Promise<void> {
  const { manifest, heldMs, uninformed } = await withBackup(options, (control, content) =>
    createBackup(control, directory, content)
  )
  const folder = clusterFolderOf(options)
  if (options.json) {
    return printJson({ ...reportOf(directory, manifest, folder), heldMs, uninformed })
  }
  printBackup(`wrote ${directory}`, manifest, folder)
  if (uninformed.length > 0)
    note(`the metrics of ${uninformed.join(', ')} do not record this backup`)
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
      return { manifest: reader.manifest, signature: obtained?.stored?.signature }
    }
  )
  const state = exclusionsOf(manifest).length === 0 ? 'complete and undamaged' : 'undamaged'
  const verdict =
    manifest.disputes === undefined ? state : `${state}, but its replicas were in dispute`
  if (options.json) printJson({ ...reportOf(backup, manifest), signature })
  else if (isBackupName(backup))
    printContent(`${backup} is ${signature === 'valid' ? 'authentic, ' : ''}${verdict}`, manifest)
  else printBackup(`${backup} is ${verdict}`, manifest)
}
