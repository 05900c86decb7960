import { counted } from '@ringset/core/base/counted.ts'
import type { Manifest } from '@ringset/operations/backup/backup-folder.ts'
import { exclusionsOf } from '@ringset/operations/backup/verify-backup.ts'
import { print, printText, tableLines } from '../../output/terminal.ts'

const mebibyte = 1024 * 1024

export function reportOf(directory: string, manifest: Manifest): object {
  return { directory, ...manifest, lacks: exclusionsOf(manifest), keep: filesToKeep(manifest) }
}

export function printBackup(title: string, manifest: Manifest, isEncrypted = false): void {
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
  for (const text of exclusionsOf(manifest)) printText(`It lacks ${text}.`)
  const state = isEncrypted ? 'encrypted' : 'not encrypted'
  print(`\nThe backup is ${state}, and contains no secret. Keep with it:`)
  const keep = filesToKeep(manifest).map(({ file, why }) => [file, why])
  for (const line of tableLines(['file', 'why'], keep)) print(line)
}

export function describeBackup({ cluster, clusterId, atMs }: Manifest): string {
  return `cluster ${cluster} (${clusterId}) at ${new Date(atMs).toISOString()}`
}

function filesToKeep({ namedFiles }: Manifest): { file: string; why: string }[] {
  return [
    { file: 'DATA/secret', why: 'without it, all users must sign in again' },
    { file: 'DATA/pki/authority.pem', why: 'without it, back ends need new credentials' },
    { file: 'the configuration', why: 'a restore needs the same sets and tenants' },
    ...namedFiles.map(file => ({ file, why: 'named in the configuration' }))
  ]
}
