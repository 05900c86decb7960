import { PassThrough } from 'node:stream'
import { RingsetError } from '@ringset/base'
import { isFileId } from '@ringset/protocol'
import { isStored } from '@ringset/protocol/records'
import type { FileRef } from './file-catalog.ts'
import type { Files } from './files.ts'

/** A chunk of a file being restored. */
export interface Piece extends FileRef {
  readonly offset: number
  readonly data: Buffer
}

interface Upload {
  readonly id: string
  readonly sizeBytes: number
  readonly content: PassThrough
  readonly stored: Promise<void>
  readonly idle: NodeJS.Timeout
  offset: number
}

const pieceBytes = 1024 * 1024
const uploadIdleMs = 60_000

/** File operations for backups and takeovers. Calls reject with the store's errors. */
export class FileRecovery {
  readonly files: Files
  /**
   * The upload in progress. A new upload aborts it, in case an interrupted takeover left it behind.
   */
  #upload: Upload | undefined

  constructor(files: Files) {
    this.files = files
  }

  async read(id: string, offset: number): Promise<{ data: Buffer; found: boolean; last: boolean }> {
    const { raw } = this.files.requireStore()
    const absent = { data: Buffer.alloc(0), found: false, last: true }
    const sizeBytes = await raw.sizeOf(checkedId(id))
    if (sizeBytes === undefined) return absent
    if (offset >= sizeBytes) return { ...absent, found: true }
    const data = await raw.read(id, offset, Math.min(sizeBytes - offset, pieceBytes))
    return data?.length ? { data, found: true, last: offset + data.length === sizeBytes } : absent
  }

  /**
   * A file with the wrong size counts as `missing`. A deletion changes the record before the store,
   * so the record is read last.
   */
  async stateOf(ref: FileRef): Promise<'present' | 'missing' | 'deleted'> {
    const sizeBytes = await this.files.store?.raw.sizeOf(checkedId(ref.id))
    const file = (await this.files.catalog.get(ref))?.value
    if (file === undefined || !isStored(file)) return 'deleted'
    return sizeBytes === file.sizeBytes ? 'present' : 'missing'
  }

  /**
   * Accepts the chunks of a missing file, in order. Returns whether it needs more of them. Throws
   * FILE_STORE_NOT_OWNED, and CANCELLED if the upload has ended.
   */
  async write(piece: Piece): Promise<boolean> {
    const { id, offset, data } = piece
    if (offset === 0 && !(await this.#begin(piece))) return false
    const upload = this.#upload
    if (upload?.id !== id || upload.offset !== offset) throw interrupted()
    const { content, stored, sizeBytes, idle } = upload
    if (offset + data.length > sizeBytes) throw new RingsetError('FILE_TOO_LARGE')
    upload.offset += data.length
    idle.refresh()
    await Promise.race([stored, new Promise(done => content.write(data, done))])
    if (upload.offset < sizeBytes) return true
    content.end()
    await stored
    if ((await this.stateOf(piece)) === 'deleted') await this.files.requireStore().raw.remove(id)
    return false
  }

  /**
   * Starts restoring a file. Returns false if the file is not missing. A trial may write here, once
   * it owns the store.
   */
  async #begin(ref: FileRef): Promise<boolean> {
    const { id } = ref
    const store = this.files.requireStore()
    this.#upload?.content.destroy(interrupted())
    await this.#upload?.stored.catch(() => {})
    if ((await store.ownership()).relation !== 'own') throw new RingsetError('FILE_STORE_NOT_OWNED')
    const sizeBytes = (await this.files.catalog.get(ref))?.value.sizeBytes
    if (sizeBytes === undefined || (await this.stateOf(ref)) !== 'missing') return false
    await store.raw.remove(id)
    const content = new PassThrough().on('error', () => {})
    const idle = setTimeout(() => content.destroy(interrupted()), uploadIdleMs).unref()
    const stored = store.raw.put(id, content, sizeBytes).finally(() => clearTimeout(idle))
    stored.catch(() => {})
    this.#upload = { id, sizeBytes, content, stored, idle, offset: 0 }
    return true
  }
}

const interrupted = (): RingsetError =>
  new RingsetError('CANCELLED', 'the file upload was interrupted')

function checkedId(id: string): string {
  if (isFileId(id)) return id
  throw new RingsetError('USAGE', 'invalid file id')
}
