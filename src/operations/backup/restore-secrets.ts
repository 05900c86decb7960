import { existsSync, mkdirSync } from 'node:fs'
import { join, relative } from 'node:path'
import {
  acceptedKeys,
  type ClusterConfig,
  type DataFolder,
  dataFolder,
  readCredential,
  readSecret,
  secretFingerprint,
  secretText
} from '@ringset/control/config'
import { replaceFile } from '@ringset/control/machine'
import { defaultDays, Pki, prepareSecrets } from '@ringset/control/pki'
import type { Manifest } from './backup-folder.ts'

/**
 * With `original`, tokens issued by the original cluster remain valid. With `other`, users must
 * sign in again.
 */
export type RestoredSecrets = 'original' | 'other'

interface SecretsOptions {
  /** The directory with the original cluster's secrets. */
  readonly secretsDirectory?: string | undefined
  /** The nodes to restore here. Set only if the other nodes are restored elsewhere. */
  readonly nodeIds?: readonly string[] | undefined
}

/**
 * Provisions the data directory with a secret and certificates. It uses those that the caller
 * supplies, falls back to existing files, and otherwise generates them. Throws SECRET_MISSING if
 * generated secrets would differ from those on other machines.
 */
export async function restoreSecrets(
  folder: DataFolder,
  config: ClusterConfig,
  manifest: Manifest,
  { secretsDirectory, nodeIds }: SecretsOptions
): Promise<RestoredSecrets> {
  const pki = new Pki(folder.root)
  if (secretsDirectory !== undefined) {
    const secret = readSecret(dataFolder(secretsDirectory).secretFile)
    mkdirSync(folder.root, { recursive: true, mode: 0o700 })
    replaceFile(folder.secretFile, secretText(secret))
    if (pki.isEmpty) await copyCertificates(new Pki(secretsDirectory), pki)
  }
  if (nodeIds === undefined) await prepareSecrets(folder.root, config)
  for (const nodeId of nodeIds ?? []) await prepareSecrets(folder.root, config, { nodeId })
  const fingerprints = acceptedKeys(readSecret(folder.secretFile)).map(secretFingerprint)
  return fingerprints.includes(manifest.secretFingerprint) ? 'original' : 'other'
}

/** Copies the original CA, so that back-end and operator credentials stay valid. */
async function copyCertificates(source: Pki, target: Pki): Promise<void> {
  const { root, pkiFolder, credentialFile } = target.folder
  mkdirSync(pkiFolder, { recursive: true, mode: 0o700 })
  if (source.canIssue) {
    await target.setAuthorities(source.authorities())
    await target.issue({ role: 'admin', name: 'admin' }, defaultDays, credentialFile)
    return
  }
  if (source.isEmpty) return
  for (const path of [source.folder.trustFile, ...source.credentialFiles()].filter(existsSync)) {
    replaceFile(join(root, relative(source.folder.root, path)), readCredential(path))
  }
}
