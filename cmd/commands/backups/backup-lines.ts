import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { counted } from '@ringset/base'
import type { DataFolder } from '@ringset/control/config'
import { disputesOf, exclusionsOf, type Manifest, protectionText } from '@ringset/operations/backup'
import type { TargetOptions } from '@ringset/operations/cli'
import { secretsFolder } from '@ringset/operations/launch'
import { print, printText, tableLines } from '@ringset/operations/terminal'

const mebibyte = 1024 * 1024

/** @param folder the cluster's folder, if the backup was just made from it. */
export function reportOf(directory: string, manifest: Manifest, folder?: DataFolder): object {
  const keep = filesToKeep(manifest, folder)
  return { directory, ...manifest, lacks: exclusionsOf(manifest), keep }
}

/** The folder with the cluster's secrets; undefined if the options name a remote cluster. */
export function clusterFolderOf({ connect, data }: TargetOptions): DataFolder | undefined {
  return connect === undefined ? secretsFolder(data) : undefined
}

export function printContent(title: string, manifest: Manifest): void {
  print(title)
  print(describeBackup(manifest))
  const parts = [
    ...manifest.groups.map(group => ({
      ...group,
      name: group.set === '' ? 'arbiters' : `set ${group.set}`
    })),
    ...(manifest.archive ? [{ ...manifest.archive, name: 'archive' }] : [])
  ]
  const rows = parts.map(({ name, rows, sizeBytes }) => [
    name,
    rows.toLocaleString('en'),
    `${(sizeBytes / mebibyte).toFixed(2)} MiB`
  ])
  for (const line of tableLines(['group', 'rows', 'size'], rows)) print(line)
  const { files } = manifest
  if (files)
    print(`\n${counted(files.count, 'file')}, ${(files.sizeBytes / mebibyte).toFixed(2)} MiB`)
  for (const text of exclusionsOf(manifest)) printText(`It is missing ${text}.`)
  for (const text of disputesOf(manifest)) printText(`warning: ${text}`)
}

/**
 * Describes a backup that lacks the cluster's secrets.
 * @param recipients the public keys to which it is encrypted.
 */
export function printBackup(
  title: string,
  manifest: Manifest,
  folder?: DataFolder,
  recipients: readonly string[] = []
): void {
  printContent(title, manifest)
  print('')
  printText(protectionText(recipients))
  print('It does not include these files, so keep them with it:')
  const keep = filesToKeep(manifest, folder).map(({ file, why }) => [file, why])
  for (const line of tableLines(['file', 'why'], keep)) print(line)
}

function describeBackup({ cluster, clusterId, atMs }: Manifest): string {
  return `cluster ${cluster} (${clusterId}) at ${new Date(atMs).toISOString()}`
}

function filesToKeep({ namedFiles }: Manifest, folder: DataFolder | undefined) {
  const place = (name: string): string => {
    const path = folder && join(folder.root, name)
    return path && existsSync(path) ? path : `${name} in the folder of \`up\` or \`deploy init\``
  }
  return [
    { file: place('secret'), why: 'without it, all users must sign in again' },
    { file: place('pki/authority.pem'), why: 'without it, back ends need new credentials' },
    { file: 'the configuration', why: 'a restore needs the same sets and tenants' },
    ...namedFiles.map(file => ({ file, why: 'named in the configuration' }))
  ]
}
