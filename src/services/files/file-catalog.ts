import { randomBytes } from 'node:crypto'
import type { Clock, Metrics } from '@ringset/base'
import { pagesAfter } from '@ringset/base/async'
import { parseSession } from '@ringset/protocol'
import { recordLimits } from '@ringset/protocol/packets'
import {
  attachmentsKey,
  type FileRecord,
  fileRecords,
  readAttachmentsKey
} from '@ringset/protocol/records'
import type { Collection, Item } from '../foundation/records/collection.ts'
import { type Records, taskRetryMs } from '../foundation/records/records.ts'
import { FileQuota } from './file-quota.ts'
import type { FileStore } from './file-store.ts'

/** A file, and the conversation whose home set stores its record. */
export interface FileRef {
  readonly session: string
  readonly id: string
}

export interface CatalogOptions {
  readonly records: Records
  readonly clock: Pick<Clock, 'wallMs'>
  readonly metrics: Metrics
  /** Throws FILE_STORE_MISSING. */
  store(): FileStore
}

const ownerOf = (session: string): string => parseSession(session).routingKey

/**
 * The records of files, and their deletion (ADR 113). A record exists from before its file is
 * written until after the file is removed. It has a due time unless the file is attached to a
 * message.
 */
export class FileCatalog {
  readonly quota: FileQuota
  readonly #options: CatalogOptions
  readonly #files: Collection<FileRecord>
  readonly #messages: Collection<{ ids: readonly string[] }>
  readonly #sweeps: Collection<{ before: number }>

  constructor(options: CatalogOptions) {
    const { records } = options
    this.#options = options
    this.quota = new FileQuota(records)
    this.#files = records.collection(fileRecords.file)
    this.#messages = records.collection(fileRecords.message)
    this.#sweeps = records.collection(fileRecords.sweep)
  }

  /** Registers the tasks that delete files when they become due. */
  handleTasks(): void {
    const { records } = this.#options
    records.onDue(this.#files, async file => void (await this.#purge(file)))
    records.onDue(this.#messages, async ({ key, value }) => {
      const { session } = readAttachmentsKey(key)
      for (const id of value.ids) await this.delete({ session, id })
    })
    records.onDue(this.#sweeps, ({ key, value }, signal) => this.#sweep(key, value.before, signal))
    // Delete an erased user's files here, because recalling their messages covers neither the
    // archive nor unattached uploads.
    records.onErase(async uid => {
      for await (const { key: id, value } of this.quota.ownFiles.all(uid)) {
        // Schedule each file's deletion as a task, so that the erasure does not wait for the store.
        const ref = { session: value.session, id }
        await this.#end(ref, file => this.change(file, { state: 'deleting' }, 0))
      }
    })
  }

  async get({ session, id }: FileRef): Promise<Item<FileRecord> | undefined> {
    const file = await this.#files.get(ownerOf(session), id)
    return file?.value.session === session ? file : undefined
  }

  /** Whether an attachment's message is known to be recalled or expired. */
  async isReleased({ session, msgid }: FileRecord): Promise<boolean> {
    const files = await this.#messages.get(ownerOf(session), attachmentsKey(session, msgid))
    return files?.dueAtMs !== 0
  }

  /**
   * Creates the record of a new file and returns its id. Throws FILE_QUOTA_EXCEEDED, and
   * STORAGE_QUOTA_EXCEEDED for the quota of the tenant.
   */
  async create(file: FileRecord, lifetimeMs: number, quotaBytes: number): Promise<string> {
    const owner = ownerOf(file.session)
    const id = randomBytes(16).toString('hex')
    await this.#files.put(owner, id, file, { dueAtMs: this.#options.clock.wallMs() + lifetimeMs })
    try {
      await this.quota.charge(id, file, quotaBytes)
    } catch (error) {
      const { code } = error as { code?: string }
      const isRefused = code === 'FILE_QUOTA_EXCEEDED' || code === 'STORAGE_QUOTA_EXCEEDED'
      if (isRefused) await this.#files.delete(owner, id)
      throw error
    }
    return id
  }

  /**
   * Changes a record and its deletion time. Returns false if the record has changed since it was
   * read.
   */
  change(
    file: Item<FileRecord>,
    fields: Partial<FileRecord>,
    lifetimeMs: number
  ): Promise<boolean> {
    const { owner, key, value, version } = file
    const dueAtMs = this.#options.clock.wallMs() + lifetimeMs
    return this.#files.put(owner, key, { ...value, ...fields }, { version, dueAtMs })
  }

  /**
   * Deletes a file, if it exists. An upload in progress would write its bytes again, so its record
   * is only marked: the upload deletes the file when it ends, or else it is deleted at its due
   * time.
   * @param check throws if the file must be kept.
   */
  delete(ref: FileRef, check?: (file: FileRecord) => void): Promise<void> {
    return this.#end(ref, file => this.#purge(file), check)
  }

  /**
   * Records that a file is missing from the store. It becomes readable again if its content is
   * restored.
   */
  async markLost(ref: FileRef): Promise<void> {
    for (let file = await this.get(ref); file !== undefined; file = await this.get(ref)) {
      const { owner, key, value, version, dueAtMs } = file
      if (await this.#files.put(owner, key, { ...value, isLost: true }, { version, dueAtMs }))
        return
    }
  }

  /** @param purge deletes the file, and returns false if its record has changed in the meantime. */
  async #end(
    ref: FileRef,
    purge: (file: Item<FileRecord>) => Promise<boolean>,
    check?: (file: FileRecord) => void
  ): Promise<void> {
    for (let file = await this.get(ref); file !== undefined; file = await this.get(ref)) {
      const { state } = file.value
      check?.(file.value)
      if (state === 'cancelled') return
      const leftMs = file.dueAtMs - this.#options.clock.wallMs()
      const isDone =
        state === 'uploading'
          ? await this.change(file, { state: 'cancelled' }, leftMs)
          : await purge(file)
      if (isDone) return
    }
  }

  /** Cleans up after a failed upload in this process. */
  async abandon(ref: FileRef): Promise<void> {
    const file = await this.get(ref)
    if (file === undefined) await this.#options.store().remove(ref.id)
    // The write that completes an upload may have taken effect despite reporting a failure.
    else if (file.value.state !== 'attached') await this.#purge(file)
  }

  /**
   * Deletes a file. Returns false if its record has changed, because it may just have been attached
   * to a message.
   */
  async #purge(file: Item<FileRecord>): Promise<boolean> {
    const { owner, key: id, value } = file
    const store = this.#options.store()
    if (!(await this.change(file, { state: 'deleting' }, taskRetryMs))) return false
    await store.remove(id)
    await this.quota.release(value.uid, id)
    await this.#files.delete(owner, id)
    this.#options.metrics.count('files_deleted_total')
    return true
  }

  /** Creates a task for each message with attachments before this msgid. */
  async #sweep(session: string, before: number, signal: AbortSignal): Promise<void> {
    const { records, clock } = this.#options
    const owner = ownerOf(session)
    const end = attachmentsKey(session, before)
    const range = { prefix: `${session}/`, limit: recordLimits.changes }
    const pages = pagesAfter(after => {
      signal.throwIfAborted()
      return this.#messages.list(owner, { ...range, after })
    })
    for await (const { items, next } of pages) {
      const changes = items
        .filter(({ key, dueAtMs }) => key < end && dueAtMs === 0)
        .map(({ key, value }) => this.#messages.putting(key, value, { dueAtMs: clock.wallMs() }))
      if (changes.length > 0) await records.write(owner, changes)
      if (next !== undefined && next >= end) break
    }
  }
}
