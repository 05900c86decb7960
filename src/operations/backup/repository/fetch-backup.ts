import { mkdirSync, readdirSync, rmSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { RingsetError } from '@ringset/core/base/errors.ts'
import { filesName } from '../backup-files.ts'
import { BackupReader, BackupWriter, type Manifest, mustBeEmpty } from '../backup-folder.ts'
import { verifyBackup } from '../verify-backup.ts'
import { decrypterFor, filesPrefix, type Repository, type StoredBackup } from './repository.ts'

interface FetchOptions {
  /** The content of a file with private keys. */
  readonly identities?: string | undefined
  /** Counts damaged files of messages as lost, and does not fail. */
  readonly acceptsLoss?: boolean | undefined
}

/**
 * Writes a backup of a repository as an ordinary folder, and verifies it. After a failure the
 * folder is empty. Throws FOLDER_NOT_EMPTY, BACKUP_INCOMPLETE, and like `Repository`.
 * @param wanted a name, or `latest`.
 */
export async function fetchBackup(
  repository: Repository,
  wanted: string,
  directory: string,
  options: FetchOptions
): Promise<Manifest> {
  mustBeEmpty(directory)
  const backup = await findBackup(repository, wanted)
  mkdirSync(directory, { recursive: true, mode: 0o700 })
  try {
    await download(repository, backup, directory, options)
    return (await verifyBackup(directory)).reader.manifest
  } catch (error) {
    for (const name of readdirSync(directory))
      if (name !== 'lost+found') rmSync(join(directory, name))
    throw error
  }
}

/** Throws USAGE. @param wanted a name, or `latest`. */
export async function findBackup(repository: Repository, wanted: string): Promise<StoredBackup> {
  const complete = (await repository.backups()).filter(({ isComplete }) => isComplete)
  const backup = complete.find(({ name }) => wanted === name || wanted === 'latest')
  if (!backup)
    throw new RingsetError(
      'USAGE',
      `the repository has no complete backup ${wanted}: see \`ringset backup list\``
    )
  // After the loss of a cluster, its empty successor may already have made a backup.
  const newest = complete.filter(({ clusterId }, i) => clusterId !== complete[i - 1]?.clusterId)
  if (wanted !== 'latest' || newest.length === 1) return backup
  const names = newest.map(({ name }) => name).join(', ')
  throw new RingsetError(
    'USAGE',
    `the repository has backups of several clusters: name one of ${names}`
  )
}

async function download(
  repository: Repository,
  { name, clusterId }: StoredBackup,
  directory: string,
  { identities, acceptsLoss }: FetchOptions
): Promise<void> {
  const { recipients, entries, files } = await repository.index(name)
  if (recipients.length > 0 && identities === undefined) {
    throw new RingsetError(
      'BACKUP_KEY_MISSING',
      `${name} is encrypted for ${recipients.join(', ')}`
    )
  }
  const key = recipients.length > 0 ? decrypterFor(identities!) : undefined
  for (const [i, [entry, sizeBytes]] of entries.entries()) {
    const file = await open(join(directory, entry), 'wx', 0o600)
    const parts = repository.readParts(`backups/${name}/${i}`, sizeBytes, key)
    await pipeline(parts, file.createWriteStream({ flush: true }))
  }
  const { manifest, sums } = new BackupReader(directory)
  const counts = manifest.files
  if (counts === undefined) return
  const prefix = filesPrefix(clusterId, recipients)
  async function* chunks(): AsyncGenerator<Buffer> {
    for (const [id, sizeBytes] of files) {
      yield Buffer.from(id)
      try {
        for await (const part of repository.readParts(prefix + id, sizeBytes, key)) {
          yield Buffer.concat([Buffer.from(id), part])
        }
      } catch (error) {
        if (!acceptsLoss || (error as RingsetError).code !== 'BACKUP_DAMAGED') throw error
        yield Buffer.from(id)
        counts!.count--
        counts!.sizeBytes -= sizeBytes
        counts!.lost++
      }
    }
  }
  const writer = new BackupWriter(directory, sums)
  await writer.writeChunks(filesName, chunks())
  writer.finish(manifest)
}
