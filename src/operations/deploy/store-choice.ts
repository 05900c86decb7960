import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { RingsetError } from '@ringset/base'
import { installed, readS3Key, storePorts } from '@ringset/control/config'
import { changeSetup, pathsOf, write } from './deploy-folder.ts'
import type { ConfigEdit } from './edits.ts'
import { bucket, storeKeyName } from './seaweedfs.ts'

/** A file store that several machines share. */
export type StoreChoice =
  | { readonly kind: 'seaweedfs' }
  | { readonly kind: 'folder'; readonly path: string }
  | {
      readonly kind: 's3'
      readonly url: string
      readonly region?: string | undefined
      readonly keyFile: string
    }

const s3KeyName = 's3-key'
const storeMachines = 3

/** The fields of the `files` section. Makes no changes. Throws USAGE and CONFIG_INVALID. */
export function storeFields(
  choice: StoreChoice,
  publicUrl: string,
  hosts: readonly string[]
): ConfigEdit['files'] {
  if (choice.kind === 'folder') return { folder: choice.path }
  if (choice.kind === 's3') {
    const { url, region, keyFile } = choice
    readS3Key(keyFile)
    return { s3: { url, region, credentialsFile: `${installed.secrets}/${s3KeyName}` } }
  }
  if (hosts.length < storeMachines)
    throw new RingsetError('USAGE', '--seaweedfs needs three machines')
  const s3 = {
    url: `http://127.0.0.1:${storePorts.proxy}/${bucket}`,
    publicUrl: `${new URL(publicUrl).origin}/${bucket}`,
    credentialsFile: installed.storeKey
  }
  return { s3 }
}

/**
 * Adds the store's key to the deployment. Safe to retry.
 * @param hosts the deployment's machines. SeaweedFS runs on the first three.
 */
export function addStore(directory: string, choice: StoreChoice, hosts: readonly string[]): void {
  const { otherSecrets } = pathsOf(directory)
  if (choice.kind === 's3') write(join(otherSecrets, s3KeyName), `${readS3Key(choice.keyFile)}\n`)
  if (choice.kind !== 'seaweedfs') return
  const path = join(otherSecrets, storeKeyName)
  if (!existsSync(path)) write(path, `ringset\n${randomBytes(32).toString('hex')}\n`)
  changeSetup(directory, { seaweedfs: hosts.slice(0, storeMachines) })
}
