import { ignoring, RingsetError } from '@ringset/base'
import { p2pSession, parseSession } from '@ringset/protocol'
import {
  type Content,
  decodeBody,
  type Encoded,
  encodeBody,
  fileIdsOf,
  type MessageRef,
  type Scheduled
} from '@ringset/protocol/content'
import { fileRecords } from '@ringset/protocol/records'
import { type ScheduledRecord, scheduleLimits } from '@ringset/protocol/server'
import type { KeyStamp } from '@ringset/routing-table/access'
import type { ServiceContext } from '@ringset/services/foundation'
import { compareAndSet, conflict } from '@ringset/services/records'
import { hasEnded, ScheduleStore, type StoredItem } from './schedule-store.ts'
import { accessOf, confirmationOf, holdsOf, reminderContent } from './schedule-tasks.ts'
import { zonedTimeMs } from './zoned-time.ts'

/** A request has `atMs`, or `localTime` and `timeZone`. */
export interface TimeFields {
  readonly atMs?: number | undefined
  readonly localTime?: string | undefined
  readonly timeZone?: string | undefined
}

/** A new item. `body` is text or, for a message, may be structured content. */
export type Draft = TimeFields & { readonly body: unknown } & (
    | { readonly kind: 'message'; readonly session: string }
    | { readonly kind: 'reminder'; readonly about: MessageRef | undefined }
  )

type Fields = Pick<ScheduledRecord, 'kind' | 'atMs' | 'session' | 'about'>
type Prepared = Encoded & { readonly content: Content }
type Place = Pick<StoredItem, 'owner' | 'key'>
/** Whether the caller may see an item that refers to these conversations. */
export type Visibility = (item: Pick<Scheduled, 'session' | 'about'>) => boolean

/** How far a device's clock may lag. */
const skewMs = 300_000
const everything: Visibility = () => true

/**
 * User operations on reminders and scheduled messages, shared by all ports. `ScheduleTasks` sends
 * them. All methods reject with router errors.
 */
export class Schedule {
  readonly #context: ServiceContext
  readonly #store: ScheduleStore
  readonly #signInId: number | undefined
  readonly #keyStamp: KeyStamp | undefined

  /** @param signInId the calling user's sign-in. Omitted for an API key or an operator. */
  constructor(context: ServiceContext, signInId?: number, keyStamp?: KeyStamp) {
    this.#keyStamp = keyStamp
    this.#signInId = signInId
    this.#context = context
    this.#store = new ScheduleStore(context.records)
  }

  /**
   * Adds an item, unless the id is in use. Rejects with BAD_REQUEST, BODY_TOO_LARGE,
   * FILE_NOT_ATTACHABLE, STORAGE_QUOTA_EXCEEDED, and any error with which the message would be
   * refused now.
   */
  async add(uid: string, id: string, draft: Draft): Promise<{ id: string; atMs: number }> {
    const place =
      draft.kind === 'message'
        ? { session: draft.session }
        : { session: p2pSession(uid, uid), about: draft.about }
    if (place.about) parseSession(place.about.session)
    return await compareAndSet(async () => {
      const known = await this.#store.items.get(uid, id)
      if (known !== undefined) return { id, atMs: known.value.atMs }
      const fields = { ...place, kind: draft.kind, atMs: this.#timeOf(draft) }
      const at = { owner: uid, key: id }
      const encoded = await this.#prepare(at, fields, draft.body)
      return (await this.#write(at, undefined, fields, encoded))
        ? { id, atMs: fields.atMs }
        : conflict
    })
  }

  /** The unfinished items, earliest first. */
  list(uid: string, isVisible = everything): Promise<Scheduled[]> {
    return compareAndSet(async () => {
      const items = (await this.#store.openItems(uid))
        .filter(({ value }) => isVisible(value))
        .sort((a, b) => a.value.atMs - b.value.atMs || a.value.writtenAtMs - b.value.writtenAtMs)
      const contents = await this.#store.contents(items)
      const holds = await holdsOf(this.#context, uid, items)
      const listed: Scheduled[] = []
      for (const [i, item] of items.entries()) {
        const content = contents[i]
        if (content !== undefined) listed.push(this.#shown(item, content, holds[i]))
        else {
          // The item may have been sent, cancelled or changed since it was read.
          const now = await this.#store.items.get(uid, item.key)
          if (now !== undefined && !hasEnded(now.value)) return conflict
        }
      }
      return listed
    })
  }

  /**
   * Changes the time, the content or both. A failed message is rescheduled. Rejects with
   * SCHEDULED_NOT_FOUND, ALREADY_SENT, and the same errors as `add`.
   */
  change(
    uid: string,
    id: string,
    { body, ...time }: TimeFields & { readonly body?: unknown },
    isVisible = everything
  ): Promise<void> {
    return compareAndSet(async () => {
      const item = await this.#unsent(uid, id, isVisible)
      if (item.value.state === 'cancelled') throw new RingsetError('SCHEDULED_NOT_FOUND')
      const content = body ?? (await this.#store.contents([item]))[0]
      if (content === undefined) return conflict
      const { kind, session, about } = item.value
      const keepsTime = (time.atMs ?? time.localTime ?? time.timeZone) === undefined
      const atMs = this.#timeOf(keepsTime ? item.value : time)
      const fields = { kind, session, about, atMs }
      const encoded = await this.#prepare(item, fields, content)
      await this.#stopAttempt(item)
      return (await this.#write(item, item, fields, encoded)) ? undefined : conflict
    })
  }

  /**
   * Cancels an item. If this resolves, the item is never sent. Rejects with SCHEDULED_NOT_FOUND and
   * ALREADY_SENT.
   */
  cancel(uid: string, id: string, isVisible = everything): Promise<void> {
    return compareAndSet(async () => {
      const item = await this.#unsent(uid, id, isVisible)
      if (item.value.state === 'cancelled') return undefined
      await this.#stopAttempt(item)
      const [content] = await this.#store.contents([item])
      if (!(await this.#store.end(item, { state: 'cancelled' }))) return conflict
      // If this fails, the files are deleted at their existing due time.
      await this.#keepFiles(item.owner, item.value.session, content, 'release').catch(() => {})
      return undefined
    })
  }

  async #unsent(uid: string, id: string, isVisible: Visibility): Promise<StoredItem> {
    const item = await this.#store.items.get(uid, id)
    if (item === undefined || !isVisible(item.value)) throw new RingsetError('SCHEDULED_NOT_FOUND')
    if (item.value.state === 'sent') throw new RingsetError('ALREADY_SENT')
    return item
  }

  /** A failed item's permit belongs to its failure notice. */
  async #stopAttempt(item: StoredItem): Promise<void> {
    const msgid = await this.#store.settle(item)
    if (msgid === 0 || item.value.state === 'failed') return
    await this.#store.end(item, { state: 'sent', msgid })
    throw new RingsetError('ALREADY_SENT')
  }

  #timeOf({ atMs, localTime, timeZone }: TimeFields): number {
    const isLocal = localTime !== undefined
    if (isLocal === (atMs !== undefined) || isLocal !== (timeZone !== undefined))
      throw new RingsetError('BAD_REQUEST', 'specify either atMs, or both localTime and timeZone')
    const timeMs = atMs ?? zonedTimeMs(localTime!, timeZone!)
    const aheadMs = timeMs - this.#context.clock.wallMs()
    if (aheadMs >= -skewMs && aheadMs <= scheduleLimits.aheadMs) return timeMs
    throw new RingsetError('BAD_REQUEST', 'the time must be within the next 366 days')
  }

  /** Checks an item before it is stored, and postpones the deletion of its files. */
  async #prepare({ owner, key }: Place, fields: Fields, body: unknown): Promise<Prepared> {
    const { kind, session, atMs } = fields
    const encoded = encodeBody(body, 'content')
    const { type, content } = decodeBody(encoded)
    if (type !== 'text' && (kind === 'reminder' || type !== 'structured'))
      throw new RingsetError('BAD_REQUEST', `a ${kind} cannot have this type of content`)
    const sent =
      kind === 'message' ? encoded : encodeBody(reminderContent(key, fields, content), '')
    const limitBytes = Math.min(this.#context.config.limits.bodyBytes, scheduleLimits.bodyBytes)
    if (sent.body.length > limitBytes) throw new RingsetError('BODY_TOO_LARGE')
    const user = this.#context.asUser(owner)
    // Ignore these errors, which may no longer apply by the time the message is sent.
    await user.check(session).catch(ignoring('SLOW_MODE', 'MEMBER_MUTED'))
    if (kind === 'message') await user.checkRecipient(session).catch(ignoring('SET_UNAVAILABLE'))
    await this.#keepFiles(owner, session, content, atMs + scheduleLimits.filesMs)
    return { ...encoded, content }
  }

  /** Messages with the same conversation and time keep the order in which they are written. */
  async #write(
    at: Place,
    before: StoredItem | undefined,
    fields: Fields,
    encoded: Prepared
  ): Promise<boolean> {
    const earlier = (fields.kind === 'message' ? await this.#store.openItems(at.owner) : [])
      .filter(({ key, value }) => key !== at.key && value.kind === 'message')
      .filter(({ value }) => value.session === fields.session && value.atMs === fields.atMs)
      .sort((a, b) => b.value.writtenAtMs - a.value.writtenAtMs)
    const [last] = earlier
    const nowMs = Math.floor(this.#context.clock.wallMs())
    const writtenAtMs = Math.max(nowMs, (last?.value.writtenAtMs ?? 0) + 1)
    const order =
      before?.value.atMs === fields.atMs
        ? { writtenAtMs: before.value.writtenAtMs, after: before.value.after }
        : { writtenAtMs, after: last && { id: last.key, count: earlier.length } }
    const access =
      this.#signInId === undefined ? undefined : await accessOf(this.#context, at.owner)
    const confirmation = {
      ...confirmationOf(at.owner, this.#context.table()),
      signInId: this.#signInId,
      keyStamp: this.#keyStamp,
      accountId: access?.accountId
    }
    const value = { ...fields, ...order, ...confirmation }
    if (!(await this.#store.write(at, before, value, encoded))) return false
    // The cancellation of another item may have released a shared file before this item was
    // visible. The item is stored, so a failure here must not be reported as a refusal.
    const untilMs = fields.atMs + scheduleLimits.filesMs
    await this.#keepFiles(at.owner, fields.session, encoded.content, untilMs).catch(() => {})
    return true
  }

  /**
   * Postpones the deletion of uploads that are not attached to a message yet. Rejects with
   * FILE_NOT_ATTACHABLE.
   * @param untilMs how long to keep the files, or `release` to reset unreferenced files to the
   * lifetime of a new upload.
   */
  async #keepFiles(
    uid: string,
    session: string,
    content: Content | undefined,
    untilMs: number | 'release'
  ): Promise<void> {
    const { records, clock, config } = this.#context
    const files = records.collection(fileRecords.file)
    const owner = parseSession(session).routingKey
    for (const id of fileIdsOf(content?.files ?? [])) {
      await compareAndSet(async () => {
        const { value, version, dueAtMs: beforeMs = 0 } = (await files.get(owner, id)) ?? {}
        if (value?.state !== 'ready' || value.uid !== uid || value.session !== session)
          throw new RingsetError('FILE_NOT_ATTACHABLE')
        if (untilMs === 'release' && (await this.#store.fileUse(uid, session))(id)) return undefined
        const dueAtMs =
          untilMs === 'release'
            ? clock.wallMs() + config.files.unsentMs
            : Math.max(untilMs, beforeMs)
        return (await files.put(owner, id, value, { version, dueAtMs })) ? undefined : conflict
      })
    }
  }

  #shown(item: StoredItem, content: Content, hold: string | undefined): Scheduled {
    const { key: id, value } = item
    const { kind, atMs, session, about } = value
    const error = value.error ?? hold
    return { id, kind, state: error ? 'failed' : 'waiting', atMs, session, content, about, error }
  }
}
