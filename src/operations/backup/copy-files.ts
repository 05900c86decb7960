import { counted, RingsetError } from '@ringset/base'
import type { ClusterControl, ControlCalls } from '@ringset/control/interface'
import type { ClusterStatus, NodeView } from '@ringset/control/status'
import { filesName, type NamedFile, type NamedFiles } from './backup-files.ts'
import type { BackupWriter, FilesEntry, Manifest } from './backup-folder.ts'
import { type Cut, pauseOrStop, repeated, unanswered } from './cut.ts'

export interface FileOptions {
  /** The read rate limit for each set and for attachments. Default: none. */
  readonly bytesPerSecond?: number | undefined
  /** Omits the attachments. */
  readonly withoutFiles?: boolean | undefined
  /** Marks files that are missing from the store as lost instead of failing. */
  readonly acceptsLoss?: boolean | undefined
  readonly signal?: AbortSignal | undefined
  /**
   * Receives each file instead of writing it to the folder. It may skip files that it already has.
   */
  readonly keepFile?: (file: NamedFile, pieces: AsyncIterable<Buffer>) => Promise<void>
}

interface FileCopy {
  readonly control: ClusterControl
  readonly cut: Cut
  readonly writer: BackupWriter
  readonly files: NamedFiles
}

/** Returns the responsive entry point node that runs the newest version. */
export function entryNodeOf({ nodes, entries }: ClusterStatus): NodeView | undefined {
  const candidates = nodes.filter(({ id }) => entries.some(({ node }) => node === id))
  return candidates.sort((a, b) => b.knownLevel - a.knownLevel)[0]
}

/** Formats the file count and the first few files. */
export function filesText(files: readonly NamedFile[]): string {
  const shown = files.slice(0, 3).map(({ id }) => id)
  const rest = files.length > shown.length ? ' and others' : ''
  return `${counted(files.length, 'file')} (${shown.join(', ')}${rest})`
}

/** Copies the files that the snapshots reference. Throws BACKUP_LACKS_FILES, BACKUP_INTERRUPTED. */
export async function copyFiles(
  { control, cut, writer, files }: FileCopy,
  options: FileOptions
): Promise<Pick<Manifest, 'files' | 'omittedFiles'>> {
  const { withoutFiles, acceptsLoss: acceptLoss = false, signal } = options
  if (files.size === 0) return {}
  if (withoutFiles) return { omittedFiles: files.size }
  const node = entryNodeOf(cut.status)
  if (node === undefined) throw unreadable('no entry point is responding')
  const { calls } = control.node(node.id)
  const stateOf = async (file: NamedFile): Promise<string | undefined> => {
    const check = () => calls.checkFiles({ files: [file], acceptLoss })
    return (await repeated(check, unanswered, signal)).states[0]
  }
  const entry: FilesEntry = { count: 0, sizeBytes: 0, missing: 0, deleted: 0, lost: 0 }
  const missing: NamedFile[] = []
  async function* chunks(): AsyncGenerator<Buffer> {
    for (const file of files.values()) {
      if (yield* chunksOf(file, calls, options)) {
        entry.count++
        entry.sizeBytes += file.sizeBytes
        continue
      }
      const state = await stateOf(file)
      if (state === 'deleted') entry.deleted++
      else if (state === 'missing' && (acceptLoss || file.isLost)) entry.lost++
      else missing.push(file)
    }
  }
  await writer.writeChunks(filesName, chunks())
  if (missing.length === 0) return { files: entry }
  const text = `the store on node ${node.id} is missing ${filesText(missing)} of ${files.size}`
  throw new RingsetError('BACKUP_LACKS_FILES', text, { missing: missing.length })
}

/** Returns false, and drops the file, if the store lacks it or its size differs. */
async function* chunksOf(
  file: NamedFile,
  calls: ControlCalls,
  options: FileOptions
): AsyncGenerator<Buffer, boolean> {
  const name = Buffer.from(file.id)
  const pieces = piecesOf(file, calls, options)
  try {
    if (options.keepFile !== undefined) await options.keepFile(file, pieces)
    else for await (const piece of pieces) yield Buffer.concat([name, piece])
    return true
  } catch (error) {
    if ((error as RingsetError).code !== 'FILE_NOT_FOUND') throw error
    if (options.keepFile === undefined) yield name
    return false
  }
}

/**
 * Yields the file in pieces, of which only the first may be empty. Throws FILE_NOT_FOUND if the
 * file disappears after the first piece.
 */
async function* piecesOf(
  { id, sizeBytes }: NamedFile,
  calls: ControlCalls,
  { bytesPerSecond, signal }: FileOptions
): AsyncGenerator<Buffer> {
  for (let offset = 0; offset <= sizeBytes;) {
    signal?.throwIfAborted()
    const read = () => calls.readFile({ id, offset })
    const { data, found, last } = await repeated(read, unanswered, signal)
    if (bytesPerSecond) await pauseOrStop((1_000 * data.length) / bytesPerSecond, signal)
    if (offset === 0 || data.length > 0) yield data.subarray(0, Math.max(1, sizeBytes - offset))
    offset += data.length
    if (last && found && offset === sizeBytes) return
    if (last) break
  }
  throw new RingsetError('FILE_NOT_FOUND')
}

function unreadable(why: string): RingsetError {
  const text = `${why}, so the files cannot be read; --no-files omits them`
  return new RingsetError('BACKUP_INTERRUPTED', text)
}
