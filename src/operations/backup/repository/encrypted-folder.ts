/*
 * The folder that `backup create` and the console write if the cluster has a recovery key. It is a
 * repository with one backup, so it is encrypted and signed in the same way, and earlier versions
 * can restore it with `latest --repository`. One more file tells it from a real repository.
 */

import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { RingsetError } from '@ringset/base'
import { parseJson } from '@ringset/base/input'
import type { ClusterControl } from '@ringset/control/interface'
import { replaceFile, textOf } from '@ringset/control/machine'
import { clusterStatus } from '@ringset/control/status'
import { z } from 'zod'
import { deriveSigningKeys, installedSigningKeys } from '#deploy/signing-keys.ts'
import { mustBeEmpty } from '../backup-folder.ts'
import { type BackupOptions, type CreatedBackup, createBackup } from '../create-backup.ts'
import { type FetchOptions, fetchBackup } from './fetch-backup.ts'
import { folderStore } from './object-store.ts'
import { backupName, Repository } from './repository.ts'
import { uploadBackup } from './run-backup.ts'
import type { SignatureState } from './signatures.ts'
import { Upload } from './upload.ts'

const labelName = 'encrypted-backup.json'
const labelSchema = z.object({ name: z.string().regex(/^[\dT.-]+Z-[0-9a-f]+$/) })

export interface FolderOptions extends BackupOptions {
  /** The public recovery keys. Without any, the backup is not encrypted. */
  readonly recipients: readonly string[]
  /** The folder with the cluster's secrets. Without its signing keys, the backup is unsigned. */
  readonly secretsDirectory: string | undefined
  /** A folder for the temporary copy of the messages, if the usual folder is read-only. */
  readonly spareDirectory?: string | undefined
}

/** Like `createBackup`, but encrypts the backup to the recipients. */
export async function createFolderBackup(
  control: ClusterControl,
  directory: string,
  options: FolderOptions
): Promise<CreatedBackup> {
  const recipients = [...options.recipients]
  if (recipients.length === 0) return await createBackup(control, directory, options)
  mustBeEmpty(directory)
  const { clusterId } = clusterStatus(await control.sample())
  if (clusterId === '') throw new RingsetError('UNREACHABLE', 'no cluster node is responding')
  mkdirSync(directory, { recursive: true, mode: 0o700 })
  const installed = options.secretsDirectory ? installedSigningKeys(options.secretsDirectory) : []
  const keys = installed.filter(({ recipient }) => recipients.includes(recipient))
  const repository = new Repository(folderStore(directory, options.freeBytes ?? 0), keys)
  const name = backupName(Date.now(), clusterId)
  const upload = new Upload(repository, name, clusterId, { ...options, recipients, checkShare: 0 })
  const onWritten = async (): Promise<void> =>
    replaceFile(join(directory, labelName), `${JSON.stringify({ name, recipients })}\n`)
  try {
    return await uploadBackup(control, upload, { ...options, onWritten })
  } catch (error) {
    const parts = encryptedBackupIn(directory) === undefined ? ['backups', 'files'] : []
    for (const part of parts) rmSync(join(directory, part), { recursive: true, force: true })
    throw error
  }
}

/** Tells an operator who can read a backup that is encrypted to these public keys. */
export function protectionText(recipients: readonly string[]): string {
  return recipients.length > 0
    ? `The backup is encrypted. Only the recovery key for ${recipients.join(' or ')} can open it.`
    : 'The backup is not encrypted. It contains all messages, password hashes and authenticator secrets.'
}

/** The name of the backup in an encrypted folder; undefined for any other folder. */
export function encryptedBackupIn(directory: string): string | undefined {
  return labelSchema.safeParse(parseJson(textOf(join(directory, labelName)))).data?.name
}

/**
 * Extracts an encrypted folder into an ordinary one. The operator vouches for a folder by naming
 * it, so its backup need not be signed, but a wrong signature fails. Throws the errors of
 * `fetchBackup`.
 */
export async function decryptFolder(
  directory: string,
  target: string,
  options: FetchOptions
): Promise<SignatureState> {
  const keys = await deriveSigningKeys(options.identities)
  const repository = new Repository(folderStore(directory, 0), keys)
  const name = encryptedBackupIn(directory)
  const backup = (await repository.backups()).find(one => one.name === name && one.isComplete)
  if (backup === undefined)
    throw new RingsetError('BACKUP_INCOMPLETE', `${directory} lacks backups/${name}/index`)
  await fetchBackup(repository, backup, target, { ...options, acceptsUnsigned: true })
  return backup.signature
}
