import { type FileHandle, mkdir, open, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { storedFilePath } from '@ringset/control/config'
import { syncFolder } from '@ringset/control/machine'
import { fileLimits, isFileId, readSession } from '@ringset/protocol'
import {
  decodeValue,
  type FileRecord,
  fileRecords,
  isStored,
  keyIn
} from '@ringset/protocol/records'
import { decodeRecord, duePrefix, recordSeparator } from '@ringset/router/rows'
import type { BackupReader } from './backup-folder.ts'

/*
 * The attachments are one stream of chunks. A chunk is an id and the next bytes of that file. The
 * snapshots say which files belong to the backup, so a restored folder has no file without a
 * record. A later empty chunk retracts a file: it was deleted, or is known to be lost.
 */
export const filesName = 'files.gz'

const keyPrefix = keyIn(fileRecords.file)

export type NamedFile = Pick<FileRecord, 'session' | 'sizeBytes' | 'isLost'> & {
  readonly id: string
}

/** The complete files referenced by the sets' rows, by id. */
export class NamedFiles extends Map<string, NamedFile> {
  addRow(key: string, row: Buffer): void {
    if (!key.includes(recordSeparator + keyPrefix) || key.startsWith(duePrefix)) return
    const record = decodeRecord(key, row)
    const id = record.key.slice(keyPrefix.length)
    const file = parseFile(record.value)
    if (!isFileId(id) || file === undefined || !isStored(file)) return
    const { session, sizeBytes, isLost } = file
    this.set(id, { id, session, sizeBytes, isLost })
  }
}

function parseFile(value: Buffer): FileRecord | undefined {
  const file = decodeValue(fileRecords.file, value)
  return file && readSession(file.session) && file
}

/** The size of each file in a backup, keyed by file id. */
export type FileSizes = ReadonlyMap<string, number | 'withdrawn'>

/** Reads all files. Throws BACKUP_DAMAGED. */
export async function readFileSizes(reader: BackupReader): Promise<FileSizes> {
  const sizes = new Map<string, number | 'withdrawn'>()
  await readFiles(reader, (id, { length }) => {
    const before = sizes.get(id)
    if (before === undefined) sizes.set(id, length)
    else sizes.set(id, length === 0 || before === 'withdrawn' ? 'withdrawn' : before + length)
  })
  return sizes
}

/** Calls `onPiece` with the pieces of each file in order. Throws BACKUP_DAMAGED. */
export async function readFiles(
  reader: BackupReader,
  onPiece: (id: string, piece: Buffer) => Promise<void> | void
): Promise<void> {
  if (reader.manifest.files === undefined) return
  for await (const chunk of reader.chunksOf(filesName)) {
    const id = chunk.toString('latin1', 0, fileLimits.idBytes)
    if (!isFileId(id)) throw reader.damaged(filesName, 'has a malformed id')
    await onPiece(id, chunk.subarray(fileLimits.idBytes))
  }
}

/** Writes the files of a backup durably into a new folder. */
export async function extractFiles(reader: BackupReader, directory: string): Promise<void> {
  const folders = new Set([directory])
  let file: { readonly id: string; readonly path: string; readonly handle: FileHandle } | undefined
  const close = async (): Promise<void> => {
    await file?.handle.sync().finally(() => file?.handle.close())
    file = undefined
  }
  await mkdir(directory, { recursive: true, mode: 0o700 })
  await readFiles(reader, async (id, piece) => {
    if (file?.id === id && piece.length === 0) return await rm(file.path)
    if (file?.id !== id) {
      await close()
      const path = storedFilePath(directory, id)
      folders.add(dirname(path))
      await mkdir(dirname(path), { recursive: true, mode: 0o700 })
      file = { id, path, handle: await open(path, 'wx', 0o600) }
    }
    await file.handle.writeFile(piece)
  }).finally(close)
  for (const folder of folders) syncFolder(folder)
}
