import { parseSession } from '@ringset/protocol'
import { decodeMessage } from '@ringset/protocol/content'
import { expiryIn, type Message, messageKinds, recordLimits } from '@ringset/protocol/packets'
import {
  attachmentsKey,
  type Declaration,
  encodeValue,
  fileRecords,
  keyIn,
  recordFields
} from '@ringset/protocol/records'
import type { RouterState } from '#conversation/router-state.ts'
import type { AppliedEntry } from '#kernel/state/commands/command.ts'
import { kindOf, type SessionRef } from '#kernel/state/sessions/timelines.ts'
import type { RecordOwner } from './records.ts'

/** The space that a file record reserves for the fields added here. */
const addedBytes = 64

/**
 * The attachment records of one session, at its home. They change in the same entry as the
 * timeline, so a file's lifetime matches that of its message after any crash or move.
 */
export class MessageAttachments {
  readonly #state: RouterState
  readonly #entry: AppliedEntry
  readonly #session: string
  readonly #at: RecordOwner

  constructor(state: RouterState, entry: AppliedEntry, { slot, session }: SessionRef) {
    this.#state = state
    this.#entry = entry
    this.#session = session
    this.#at = { slot, owner: parseSession(session).routingKey }
  }

  /**
   * Whether all these files were fully uploaded to this session by the user, and are unattached.
   */
  areAttachable(ids: readonly string[], uid: string): boolean {
    return ids.every(id => {
      const file = this.#read(fileRecords.file, id)
      return file?.state === 'ready' && file.uid === uid && file.session === this.#session
    })
  }

  attach(ids: readonly string[], msgid: number): void {
    for (const id of ids) {
      this.#write(fileRecords.file, id, {
        ...this.#read(fileRecords.file, id),
        state: 'attached',
        msgid
      })
    }
    this.#write(fileRecords.message, attachmentsKey(this.#session, msgid), { ids })
    this.#write(fileRecords.session, this.#session, { latest: msgid })
  }

  /**
   * Unbinds files from a lost msgid, so that recalling a new message with that msgid does not
   * delete them.
   */
  detach({ msgid, header }: Message): void {
    const key = attachmentsKey(this.#session, msgid)
    const { ids = [] } = this.#read(fileRecords.message, key) ?? {}
    if (ids.some(id => header?.files?.includes(id)))
      this.#write(fileRecords.message, key, undefined)
  }

  /** Binds the attachments of a message to its new msgid, unless they are lost or being deleted. */
  reattach(message: Message, msgid: number): void {
    const isKept = (id: string): boolean => this.#read(fileRecords.file, id)?.state === 'attached'
    const ids = message.header?.files?.filter(isKept) ?? []
    if (ids.length === 0) return
    this.detach(message)
    const { latest = 0 } = this.#read(fileRecords.session, this.#session) ?? {}
    this.attach(ids, msgid)
    if (latest > msgid) this.#write(fileRecords.session, this.#session, { latest })
  }

  release(msgid: number): void {
    const key = attachmentsKey(this.#session, msgid)
    const files = this.#read(fileRecords.message, key)
    if (files !== undefined) this.#write(fileRecords.message, key, files, this.#entry.wallMs)
  }

  /**
   * Schedules attachment deletion for all messages before `msgid`, including archived messages. A
   * command cannot list records, so a task does that.
   */
  releaseBefore(msgid: number): void {
    const { latest } = this.#read(fileRecords.session, this.#session) ?? {}
    if (latest === undefined) return
    this.#write(fileRecords.sweep, this.#session, { before: msgid }, this.#entry.wallMs)
    if (latest < msgid) this.#write(fileRecords.session, this.#session, undefined)
  }

  #read<T>(collection: Declaration<T>, key: string): Partial<T> | undefined {
    const record = this.#state.records.get(this.#entry.rows, this.#at, keyIn(collection, key))
    const value = record && recordFields(collection, record.value)
    const fits = value && encodeValue(value).length + addedBytes <= recordLimits.valueBytes
    return fits ? value : undefined
  }

  #write<T>(
    collection: Declaration<T>,
    key: string,
    value: Partial<NoInfer<T>> | undefined,
    dueAtMs = 0
  ): void {
    const content = value && { value: encodeValue(value), dueAtMs, isTask: true }
    this.#state.records.put(this.#entry, this.#at, keyIn(collection, key), content)
  }
}

/** Schedules the deletion of any files made obsolete by a message that the home just appended. */
export function releaseFiles(
  state: RouterState,
  entry: AppliedEntry,
  at: SessionRef,
  stored: Buffer
): void {
  const kind = kindOf(stored)
  const { recall, expiry } = messageKinds
  if (kind !== recall && kind !== expiry) return
  const message = decodeMessage(stored)
  const files = new MessageAttachments(state, entry, at)
  const expired = expiryIn(message)
  if (kind === recall) files.release(message.header!.target)
  else if (expired && expired.outcome !== 'archived') files.releaseBefore(expired.first)
}
