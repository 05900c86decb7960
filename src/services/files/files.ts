import { createHmac } from 'node:crypto'
import type { Readable } from 'node:stream'
import { type Clock, type Metrics, RingsetError } from '@ringset/base'
import { type ClusterConfig, missingFileStore } from '@ringset/control/config'
import { Limiter, limiterEnv, SharedPool } from '@ringset/limits'
import type { Current } from '@ringset/net'
import { parseSession } from '@ringset/protocol'
import type { PayloadOf } from '@ringset/protocol/packets'
import { type FileRecord, isStored } from '@ringset/protocol/records'
import { tenantOf } from '@ringset/routing-table'
import type { ExamineField } from '../foundation/routes/examine-field.ts'
import { FileCatalog, type FileRef } from './file-catalog.ts'
import {
  checkType,
  essenceOf,
  headBytes,
  inlineTypeOf,
  presentationOf,
  safeName
} from './file-types.ts'
import { FolderStore } from './folder-store.ts'
import { OwnedStore, type OwnerOptions } from './owned-store.ts'
import { paced, peek } from './paced-stream.ts'
import { S3Store } from './s3-store.ts'

export interface FilesOptions extends OwnerOptions {
  /** The live configuration, which is updated in place. */
  readonly config: Pick<ClusterConfig, 'files' | 'nodes'>
  /** Used unless the configuration has an S3 store. */
  readonly filesFolder: string
  readonly tokenKeys: Current<readonly Buffer[]>
  readonly clock: Pick<Clock, 'wallMs' | 'nowMs'>
  readonly metrics: Metrics
  /** Rejects with FILE_STORE_FAILED if the store is known to be unable to write. */
  mustAcceptUploads?(): Promise<void>
  /** See `S3Store`. */
  readonly confirmUpload?: (path: string) => Promise<void>
  /** Sends a request to the set that owns the slot of `key`. */
  call(
    key: string,
    kind: 'HISTORY_READ',
    payload: PayloadOf<'HISTORY_READ'>
  ): Promise<PayloadOf<'HISTORY_READ_OK'>>
  /** Rejects with the refusal that the user's message in this conversation would get. */
  checkUpload(uid: string, session: string): Promise<void>
}

/** What a user declares before an upload. */
export type NewFile = Pick<FileRecord, 'session' | 'name' | 'type' | 'sizeBytes'>

/** A request's body. */
export interface Upload {
  readonly content: Readable
  /** The protocol guarantees that a complete body has this size. */
  readonly sizeBytes: number
  /** See `Pace`. */
  onProgress(): void
}

/** Limits on concurrent uploads and copies per node. */
const uploadLimits = {
  uploads: 256,
  /** @limit Files: concurrent uploads per user → `RATE_LIMITED` */
  uploadsPerUser: 8
} as const
/**
 * A file's upload must begin within this time.
 * @limit Files: time within which an upload must begin (ms) → `FILE_NOT_FOUND`
 */
const reservationMs = 120_000
/** An upload is guaranteed to have finished this long after its timeout. */
const uploadMarginMs = 120_000
/** A user who waits this long for an upload to begin is not served. */
const storeLateMs = 5_000

/** The attachments: see docs/reference/rules.md. Calls also reject with router errors. */
export class Files {
  readonly catalog: FileCatalog
  /** The folder store. Set only if the entry points serve file contents themselves. */
  readonly folder: FolderStore | undefined
  /** The live settings, which are updated in place. */
  readonly settings: ClusterConfig['files']
  readonly store: OwnedStore | undefined
  readonly #options: FilesOptions
  /** Keyed by uid. */
  readonly #uploads: Limiter
  readonly #uploadPool = new SharedPool(() => uploadLimits.uploads)

  constructor(options: FilesOptions) {
    const { config, filesFolder: directory } = options
    const settings = config.files
    this.#options = options
    this.settings = settings
    const seats = uploadLimits.uploadsPerUser
    this.#uploads = new Limiter('uploads', limiterEnv(options), 0, { seats })
    if (settings.s3.url !== undefined) {
      this.store = new OwnedStore(new S3Store(settings.s3, options.confirmUpload), true, options)
    } else if (missingFileStore(config) === undefined) {
      this.folder = new FolderStore({ ...options, settings, directory })
      this.store = new OwnedStore(this.folder, settings.folder !== undefined, options)
    }
    this.catalog = new FileCatalog({ ...options, store: () => this.requireStore() })
  }

  async limits(uid: string) {
    const { maxBytes, types, bytesPerUser: quotaBytes } = this.settings
    const enabled = this.settings.enabled && this.store !== undefined
    const usedBytes = await this.catalog.quota.usedBytes(uid)
    return { enabled, maxBytes, types, usedBytes, quotaBytes }
  }

  /**
   * Checks an upload in advance, charges its size to the quota, and returns its id. Throws
   * FILE_UPLOADS_OFF, FILE_TOO_LARGE, FILE_TYPE_REFUSED, FILE_QUOTA_EXCEEDED, FORBIDDEN, and
   * the refusals of a message.
   */
  async reserve(uid: string, file: NewFile, examine?: ExamineField): Promise<string> {
    await this.#checkSender(uid, file.session)
    return await this.reserveForAnyone(uid, file, examine)
  }

  /**
   * Returns the signatures that authorize `receive` without a token. Each file can be received only
   * once.
   * @param keyHash the hash of the API key or bot key that started the upload. The URL is valid
   * only as long as that key is.
   */
  uploadSignatures(id: string, keyHash = ''): string[] {
    return this.#options.tokenKeys.value.map(key =>
      createHmac('sha256', key).update(`ringset upload ${id}${keyHash}`).digest('hex')
    )
  }

  /** Reports a store that hangs, because its requests fail only long after users have given up. */
  async #metered(check: Promise<void>): Promise<void> {
    const { metrics } = this.#options
    let isLate = false
    const timer = setTimeout(() => {
      isLate = true
      metrics.finished?.('check the file store', 'file-store')
    }, storeLateMs)
    await check.finally(() => clearTimeout(timer))
    if (!isLate) metrics.finished?.('check the file store', undefined)
  }

  /** Like `reserve`, but without checking that the user may write to the conversation. */
  async reserveForAnyone(
    uid: string,
    { session, name, type, sizeBytes }: NewFile,
    examine?: ExamineField
  ): Promise<string> {
    const { enabled, maxBytes, types, bytesPerUser } = this.settings
    if (!enabled) throw new RingsetError('FILE_UPLOADS_OFF')
    const store = this.requireStore()
    if (sizeBytes > maxBytes) {
      throw new RingsetError('FILE_TOO_LARGE', `a file must not exceed ${maxBytes} bytes`)
    }
    checkType(types, essenceOf(type))
    await this.#options.mustAcceptUploads?.()
    await this.#metered(store.checkRoom(sizeBytes))
    const allowed = await examine?.({ field: 'file.name', uid, place: session, text: name })
    const about = {
      session,
      uid,
      name: safeName(allowed ?? name),
      type: essenceOf(type),
      sizeBytes
    }
    const file = { ...about, state: 'reserved', msgid: 0, inlineType: '' } as const
    return await this.catalog.create(file, reservationMs, bytesPerUser)
  }

  /**
   * Stores the content of a reserved file. After a failure the file does not exist.
   * Throws FILE_NOT_FOUND, FILE_ALREADY_USED, FILE_TOO_LARGE, FILE_TYPE_REFUSED, TRANSFER_TOO_SLOW.
   */
  async receive(uid: string, ref: FileRef, upload: Upload): Promise<void> {
    const { sizeBytes, onProgress } = upload
    const { uploadMs: totalMs, types } = this.settings
    await this.#fill(uid, ref, async file => {
      if (sizeBytes !== file.sizeBytes) {
        const code = sizeBytes > file.sizeBytes ? 'FILE_TOO_LARGE' : 'BAD_REQUEST'
        throw new RingsetError(
          code,
          `the upload does not match its declared size of ${file.sizeBytes} bytes`
        )
      }
      const source = paced(upload.content, { totalMs, onProgress })
      try {
        const { head, content } = await peek(source, headBytes)
        const inlineType = await inlineTypeOf(head, file.type, types)
        await this.requireStore().put(ref.id, content, sizeBytes)
        return inlineType
      } finally {
        source.destroy()
      }
    })
    this.#options.metrics.count('files_uploaded_total')
  }

  /**
   * Copies a file that the user may read into a new upload for `to`. Throws the same errors as
   * `reserve`.
   */
  async copy(uid: string, from: FileRef, to: string): Promise<string> {
    const original = await this.#readable(uid, from)
    const id = await this.reserve(uid, { ...original, session: to })
    await this.#fill(uid, { session: to, id }, async () => {
      await this.requireStore().copy(from.id, id)
      return original.inlineType
    })
    return id
  }

  /**
   * Deletes one of the user's own unattached files. Throws FILE_NOT_FOUND and FILE_ALREADY_USED.
   */
  discard(uid: string, ref: FileRef): Promise<void> {
    return this.catalog.delete(ref, file => {
      if (file.uid !== uid) throw new RingsetError('FILE_NOT_FOUND')
      if (file.state === 'attached') throw new RingsetError('FILE_ALREADY_USED')
    })
  }

  /**
   * A signed URL, or a signed path at the entry points. Throws FILE_NOT_FOUND.
   * @param uid the reader, or undefined for a back end, which may read all messages.
   * @param shownName the file name shown in the message, which may differ from the uploaded name.
   */
  async address(uid: string | undefined, ref: FileRef, download: boolean, shownName?: string) {
    const { name: uploadedName, inlineType, isLost } = await this.#readable(uid, ref)
    // The download reports a folder that cannot be read.
    if (!isLost) await this.#meterContent(ref).catch(() => {})
    const name = shownName === undefined ? uploadedName : safeName(shownName)
    const { addressMs } = this.settings
    const presentation = presentationOf(name, inlineType, download)
    const url = await this.requireStore().address(ref.id, presentation, addressMs, uid)
    return { url, expiresInMs: addressMs }
  }

  /**
   * Blames the folder if it lacks a file that the catalog lists. The download cannot tell a lost
   * file from a deleted one, because its URL does not name the conversation that has the record.
   */
  async #meterContent(ref: FileRef): Promise<void> {
    const { entryHost, metrics } = this.#options
    if (this.folder === undefined || (!this.store?.isShared && entryHost === undefined)) return
    const isMissing = (await this.folder.sizeOf(ref.id)) === undefined
    if (isMissing) {
      // Read the record again, because a deletion changes it before the store.
      const file = await this.catalog.get(ref)
      if (file === undefined || !isStored(file.value)) return
    }
    metrics.finished?.('find a stored file', isMissing ? 'file-store' : undefined)
  }

  /**
   * Access is checked against the message history, so that membership, blocks, clearing and the
   * archive apply to files.
   */
  async #readable(uid: string | undefined, ref: FileRef): Promise<FileRecord> {
    const file = (await this.catalog.get(ref))?.value
    if (file?.state === 'ready' && file.uid === uid) return file
    if (file?.state === 'attached') {
      const mayRead =
        uid === undefined
          ? !(await this.catalog.isReleased(file))
          : await this.#isInHistory(uid, ref, file.msgid)
      if (mayRead) return file
    }
    throw new RingsetError('FILE_NOT_FOUND')
  }

  async #isInHistory(uid: string, { session, id }: FileRef, msgid: number): Promise<boolean> {
    const parts = parseSession(session)
    if (parts.type === 'p2p' && !parts.members.includes(uid)) return false
    const range = { uid, session, from: msgid, limit: 1, copy: false }
    const answer = await this.#options
      .call(parts.routingKey, 'HISTORY_READ', range)
      .catch(unlessRefusal)
    return answer?.messages[0]?.header?.files?.includes(id) === true
  }

  /** The home set checks again when the message is sent, but by then the file uses the quota. */
  async #checkSender(uid: string, session: string): Promise<void> {
    await this.#options.checkUpload(uid, session).catch(error => {
      if (!['NOT_MEMBER', 'GROUP_NOT_FOUND', 'GROUP_DISSOLVED'].includes(error.code)) throw error
      throw new RingsetError('FORBIDDEN', 'the user is not a member of this conversation')
    })
  }

  /**
   * Runs `write`, which returns the inline type. For any one file, only a single call gets to run
   * it.
   */
  async #fill(
    uid: string,
    ref: FileRef,
    write: (file: FileRecord) => Promise<string>
  ): Promise<void> {
    const { catalog, settings } = this
    const leave = this.#enter(uid)
    try {
      const reserved = await catalog.get(ref)
      if (reserved?.value.uid !== uid) throw new RingsetError('FILE_NOT_FOUND')
      const isClaimed =
        reserved.value.state === 'reserved' &&
        (await catalog.change(reserved, { state: 'uploading' }, settings.uploadMs + uploadMarginMs))
      if (!isClaimed) throw new RingsetError('FILE_ALREADY_USED')
      await write(reserved.value)
        .then(inlineType => this.#complete(ref, inlineType))
        .catch(async error => {
          // If this fails too, the file is deleted when its record becomes due.
          await catalog.abandon(ref).catch(() => {})
          throw error
        })
    } finally {
      leave()
    }
  }

  async #complete(ref: FileRef, inlineType: string): Promise<void> {
    const file = await this.catalog.get(ref)
    const isReady =
      file?.value.state === 'uploading' &&
      (await this.catalog.change(file, { state: 'ready', inlineType }, this.settings.unsentMs))
    if (!isReady) throw new RingsetError('FILE_NOT_FOUND', 'the upload was cancelled')
  }

  /** Counts an upload until the returned function is called. */
  #enter(uid: string): () => void {
    const budget = this.#uploads.of(uid)
    budget.enter()
    const tenant = tenantOf(uid, this.#options.table())
    const release = this.#uploadPool.tryAcquire(tenant?.id)
    if (release === undefined) {
      budget.leave()
      throw new RingsetError('OVERLOADED', undefined, { retryAfterMs: 1_000 })
    }
    return () => {
      budget.leave()
      release()
    }
  }

  /** Throws FILE_STORE_MISSING. */
  requireStore(): OwnedStore {
    if (this.store !== undefined) return this.store
    throw new RingsetError('FILE_STORE_MISSING', missingFileStore(this.#options.config))
  }
}

/** Swallows refusals, so that the user cannot tell why access was denied. */
function unlessRefusal(error: RingsetError): undefined {
  const refusals = ['FORBIDDEN', 'NOT_MEMBER', 'GROUP_NOT_FOUND', 'MEMBER_REMOVED']
  if (refusals.includes(`${error.facts?.reason ?? error.code}`)) return undefined
  throw error
}
