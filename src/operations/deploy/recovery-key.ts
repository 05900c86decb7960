/*
 * The recovery key is an age key pair. Its public half is in `backup.recipients`, and the operator
 * keeps the private half. Each backup in a repository includes a *recovery bundle*: the cluster's
 * configuration and secrets, encrypted to that key.
 *
 * On a deployment, the backup service runs as the nodes' user, who must not read the CA's private
 * key. So the bundle is encrypted when the deployment is installed, and the service only copies it.
 */

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { RingsetError } from '@ringset/base'
import { parseJson } from '@ringset/base/input'
import { dataFolder } from '@ringset/control/config'
import { editedTextOf } from '@ringset/control/machine'
import type { Decrypter } from 'age-encryption'
import { z } from 'zod'
import { write } from './deploy-folder.ts'
import { readRevisions, readSources, sourcesSchema } from './revisions.ts'

/** The bundle's file name, both in a backup and in the `pki` directory of a machine. */
export const bundleName = 'recovery.age'

const bundleSchema = z.object({
  sources: sourcesSchema,
  /** Empty unless the cluster is a deployment. */
  revisions: z.string()
})

export type RecoveryBundle = z.infer<typeof bundleSchema>

/** What to tell the operator of a cluster that has no recovery key. */
export const missingKeyAdvice = {
  text: 'there is no recovery key, so backups are not encrypted and do not include the secrets or the configuration',
  remedy:
    'run `ringset backup keygen recovery-key.txt`, and follow docs/operate/backup.md#the-recovery-key'
}

/** What to tell the operator about a new key. */
export const keepKeyText = (file: string): string =>
  `Copy the recovery key ${file} to a safe place off the servers, such as a password manager. Backups cannot be restored without it.`

/** Appends a new private key to a file, and returns its public key. */
export async function addRecoveryKey(file: string): Promise<string> {
  const { generateX25519Identity, identityToRecipient } = await import('age-encryption')
  const identity = await generateX25519Identity()
  const recipient = await identityToRecipient(identity)
  write(file, `${editedTextOf(file) ?? ''}\n# public key: ${recipient}\n${identity}\n`.trimStart())
  return recipient
}

/** Reads the folder of a deployment, or the secrets in a data directory and their configuration. */
export function readBundle(
  directory: string,
  configFile = dataFolder(directory).configFile
): RecoveryBundle {
  const revisions = readRevisions(directory)
  if (revisions !== '') return { sources: readSources(directory), revisions }
  const sources = readSources(directory, ['secret', 'credential', 'pki'])
  if (existsSync(configFile)) sources['cluster.yaml'] = readFileSync(configFile, 'base64')
  return { sources, revisions }
}

/**
 * Encrypts the recovery bundle. Returns undefined if there are no recipients, because secrets are
 * never stored unencrypted.
 */
export async function encryptBundle(
  recipients: readonly string[],
  directory: string,
  configFile?: string
): Promise<Buffer | undefined> {
  if (recipients.length === 0) return undefined
  const installedFile = join(dataFolder(directory).pkiFolder, bundleName)
  if (existsSync(installedFile)) return readFileSync(installedFile)
  const encrypter = new (await import('age-encryption')).Encrypter()
  for (const recipient of recipients) encrypter.addRecipient(recipient)
  return Buffer.from(await encrypter.encrypt(JSON.stringify(readBundle(directory, configFile))))
}

/** The bundle of a fetched backup, if it has one. Throws BACKUP_KEY_MISSING and BACKUP_DAMAGED. */
export async function decryptBundle(
  backupDirectory: string,
  key: Decrypter
): Promise<RecoveryBundle | undefined> {
  const path = join(backupDirectory, bundleName)
  if (!existsSync(path)) return undefined
  const text = await key.decrypt(readFileSync(path), 'text').catch(cause => {
    const text = 'the secrets in the backup are encrypted to another key'
    throw new RingsetError('BACKUP_KEY_MISSING', text, {}, cause)
  })
  const { data } = bundleSchema.safeParse(parseJson(text))
  if (data === undefined) throw new RingsetError('BACKUP_DAMAGED', `${bundleName} is malformed`)
  return data
}
