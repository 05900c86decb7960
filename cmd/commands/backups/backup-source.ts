import { existsSync } from 'node:fs'
import {
  encryptedBackupIn,
  openObjectStore,
  Repository,
  scratchFolder
} from '@ringset/operations/backup'
import { deriveSigningKeys, pathsOf } from '@ringset/operations/deploy'
import { removeAtExit } from '@ringset/operations/launch'
import {
  type BackupSource,
  backupFolder,
  isBackupName,
  type ObtainedBackup,
  obtainBackup,
  repositoryOnMachines,
  signatureWarnings
} from '@ringset/operations/machines'
import { clean, note } from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { accessTo, withSsh } from '../machines/site-options.ts'
import {
  machinesOf,
  type RepositoryOptions,
  readRecoveryKey,
  settingsOf,
  withBucket
} from './repository.ts'

export interface SourceOptions extends RepositoryOptions {
  readonly acceptLoss?: boolean
  readonly acceptUnsigned?: boolean
  readonly hosts?: string[]
  readonly until?: number
}

export const backupArgument = 'its folder, its name in the repository, or `latest`'

export function withRecoveryKey(command: Command): Command {
  return command.option(
    '--recovery-key <file>',
    '- for stdin (default: recovery-key.txt in the data directory)'
  )
}

/** Adds the options of a command that reads a backup. */
export function withBackupSource(command: Command): Command {
  command.option(
    '--repository <place>',
    'the repository, a folder or S3 URL, instead of `backup.to`'
  )
  withRecoveryKey(command).option(
    '--accept-unsigned',
    'also read backups that are not signed, and so may be forged'
  )
  return withSsh(withBucket(command))
}

/** The contents of the recovery key files: the one in the options, and the data directory's. */
export function identitiesOf({ data, recoveryKey }: RepositoryOptions): string | undefined {
  const keyFiles = [recoveryKey ?? [], [pathsOf(data).recoveryKey].filter(existsSync)].flat()
  return keyFiles.map(readRecoveryKey).join('\n') || undefined
}

export function backupSourceOf(options: SourceOptions): BackupSource {
  const { data, hosts } = options
  const identities = identitiesOf(options)
  return {
    identities,
    acceptsUnsigned: options.acceptUnsigned,
    acceptsLoss: options.acceptLoss,
    untilMs: options.until,
    onProgress: accessTo(data, options).onProgress,
    async open(work) {
      const keys = await deriveSigningKeys(identities)
      const machines = machinesOf(options)
      if (machines) return await repositoryOnMachines(machines, work, keys, hosts)
      const { settings } = settingsOf(options)
      return settings.to
        ? { repository: new Repository(openObjectStore(settings), keys) }
        : undefined
    }
  }
}

/** Runs `work` with the folder of a backup, or with a temporary copy that is decrypted. */
export async function withBackupFolder<T>(
  backup: string,
  options: SourceOptions,
  work: (directory: string, obtained?: ObtainedBackup) => Promise<T>
): Promise<T> {
  if (!isBackupName(backup) && !encryptedBackupIn(backup)) return await work(backupFolder(backup))
  const scratch = scratchFolder(options.data)
  using _removal = removeAtExit(scratch)
  const obtained = await obtainBackup(backupSourceOf(options), backup, scratch)
  if (!options.json) for (const text of signatureWarnings(obtained)) note(`warning: ${clean(text)}`)
  return await work(obtained.folder, obtained)
}
