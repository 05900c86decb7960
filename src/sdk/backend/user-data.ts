import { RingsetError } from '@ringset/base'
import { isBreak, lastBefore, parseSession, peerOf } from '@ringset/protocol'
import * as rules from '@ringset/protocol/arguments'
import { decodeBody, type Encoded, messageTypes } from '@ringset/protocol/content'
import {
  type AnswerKind,
  EmptySlots,
  isContent,
  type Message,
  messageKinds,
  type PayloadOf,
  parseRecordKey,
  type RequestKind,
  recordLimits,
  type StoredRecord,
  userDataPage
} from '@ringset/protocol/packets'
import { type Declaration, type ExportedRecords, keyIn } from '@ringset/protocol/records'
import { collections } from '@ringset/protocol/server'
import pRetry from 'p-retry'
import { statusOf } from '../client/conversations/amendments.ts'
import { groupEventOf } from '../client/groups/group-state.ts'

export interface UserDataCalls {
  /** Returns the number of slots, which is known only after the first call. */
  slotCount(): number
  /** @param key a routing key, or a slot. */
  call<K extends RequestKind>(
    key: string | number,
    kind: K,
    payload: PayloadOf<K>
  ): Promise<PayloadOf<AnswerKind<K>>>
}

/** The slots that an export searches for rooms, such as a tenant's slots. Defaults to all slots. */
export interface RoomSlots {
  readonly first: number
  readonly count: number
}

export interface Erasure {
  /** `none`: no erasure of this user has ever begun. */
  readonly state: 'none' | 'running' | 'finished'
  /** The number of conversations processed so far by a running erasure. */
  readonly conversations: number
  /** When the last erasure finished, in ms since 1970. */
  readonly finishedAtMs: number | undefined
  /**
   * Whether some rooms are not erased yet because their set is unavailable. The cluster erases them
   * when the set is back.
   */
  readonly isPartial: boolean
}

type JsonObject = Readonly<Record<string, unknown>>
type UserJson = JsonObject & { readonly blocked: readonly string[] }
type SessionJson = JsonObject & { readonly session: string }
type RoomJson = JsonObject & { readonly room: string }

/**
 * One page of an export. Concatenate the lists from all pages to get the full export. See
 * docs/operate/user-data.md for the fields.
 */
export interface ExportPage {
  /** Only on the first page. */
  readonly user: UserJson | undefined
  readonly conversations: readonly SessionJson[]
  readonly messages: readonly SessionJson[]
  readonly roomMessages: readonly RoomJson[]
  /** True if a set was down, so its rooms are missing and its conversations came from a copy. */
  readonly isPartial: boolean
  /** Undefined on the last page. */
  readonly next: string | undefined
}

/** An export lists the conversations, then their messages, then the messages of rooms. */
const parts = ['conversations', 'groups', 'messages', 'group-messages', 'rooms'] as const
type Listed = PayloadOf<'USER_DATA_OK'>['conversations'][number]
/**
 * `place` is where to resume: a conversation or slot index, plus a position within it. It is
 * undefined after the last page.
 */
type PartPage = Partial<ExportPage> & { readonly place: string | undefined }

/** A page ends when it reaches any of these limits. */
const pageMessages = 1_000
const pageBytes = 512 * 1024
const pageRequests = 256

/** See `LogicClient.exportUser`. */
export async function exportPage(
  calls: UserDataCalls,
  uid: string,
  after: string,
  roomSlots?: RoomSlots
): Promise<ExportPage> {
  const found = /^([0-4])\/(\d{1,9})\/(.{0,64})$/s.exec(after || '0/0/')
  if (found === null)
    throw rules.invalid('exportUser.after', 'the `next` value from a previous page', after)
  const part = Number(found[1])
  const index = Number(found[2])
  const position = found[3]!
  const name = parts[part]!
  const limit = name === 'rooms' ? 0 : userDataPage
  const groups = name.startsWith('group')
  const data = await calls.call(uid, 'USER_DATA', { uid, groups, skip: index, limit })
  const { conversations: listed } = data
  const end = listed.length < limit ? undefined : `${index + limit}/`
  let page: PartPage
  if (name === 'rooms') page = await readRooms(calls, uid, index, position, roomSlots)
  else if (name.endsWith('messages')) {
    const { place = end, ...read } = await readMessages(calls, uid, listed, index, position)
    page = { ...read, place }
  } else page = { conversations: await conversationsJson(calls, uid, listed), place: end }
  const { conversations = [], messages = [], roomMessages = [], isPartial = false, place } = page
  const nextPart = name === 'rooms' ? undefined : `${part + 1}/0/`
  const next = place === undefined ? nextPart : `${part}/${place}`
  const user = after === '' ? await userJson(calls, uid, data) : undefined
  return { user, conversations, messages, roomMessages, isPartial, next }
}

async function readMessages(
  calls: UserDataCalls,
  uid: string,
  listed: readonly Listed[],
  index: number,
  position: string
): Promise<{ messages: SessionJson[]; isPartial: boolean; place?: string }> {
  let isPartial = false
  const messages: SessionJson[] = []
  let count = 0
  let bytes = 0
  for (const [i, { session, state }] of listed.entries()) {
    const { routingKey } = parseSession(session)
    let from = i === 0 && /^\d{1,16}$/.test(position) ? Number(position) : 1
    // The state is missing if the group no longer has a record of this former member.
    while (state !== undefined) {
      if (count >= pageMessages || bytes >= pageBytes) {
        return { messages, isPartial, place: `${index + i}/${from}` }
      }
      const range = { uid, session, from, limit: pageMessages, copy: false, withOwn: true }
      const atHome = await calls.call(routingKey, 'HISTORY_READ', range).catch(ignoreOutage)
      const page = atHome ?? (await calls.call(uid, 'HISTORY_READ', { ...range, copy: true }))
      isPartial ||= atHome === undefined
      messages.push(
        ...page.messages
          .map(message => messageJson(uid, session, message))
          .filter(json => json !== undefined)
      )
      count += page.messages.length
      bytes += page.messages.reduce((sum, { body }) => sum + body.length, 0)
      from = (page.messages.at(-1)?.msgid ?? page.latest) + 1
      if (from > page.latest) break
    }
  }
  return { messages, isPartial }
}

async function readRooms(
  calls: UserDataCalls,
  uid: string,
  index: number,
  position: string,
  slots?: RoomSlots
): Promise<PartPage> {
  const first = Math.max(index, slots?.first ?? 0)
  const roomMessages: RoomJson[] = []
  let slot = first
  let after = position
  let bytes = 0
  let isPartial = false
  let requests = 0
  const empty = new EmptySlots()
  // Re-evaluate the slot count each time, because a split may add slots between two calls.
  while (slot < (slots ? slots.first + slots.count : calls.slotCount())) {
    if (empty.has(slot)) {
      slot++
      continue
    }
    if (requests++ === pageRequests || bytes >= pageBytes) {
      return { roomMessages, isPartial, place: `${slot}/${after}` }
    }
    const page = await calls
      .call(slot, 'USER_ROOMS', {
        uid,
        slot,
        after,
        erases: false,
        scansAhead: empty.scansAhead(slot)
      })
      .catch(ignoreOutage)
    isPartial ||= page === undefined
    if (page !== undefined) empty.take(page)
    for (const { room, message } of page?.messages ?? []) {
      roomMessages.push({ room, id: message.id, at: timeOf(message.atMs), ...bodyJson(message) })
      bytes += message.body.length
    }
    after = page?.next ?? ''
    if (after === '') slot++
  }
  return { roomMessages, isPartial, place: undefined }
}

function ignoreOutage(error: unknown): undefined {
  if (!(error instanceof RingsetError && error.code === 'SET_UNAVAILABLE')) throw error
}

const timeOf = (atMs: number): string | null => (atMs > 0 ? new Date(atMs).toISOString() : null)

async function userJson(
  calls: UserDataCalls,
  uid: string,
  { privacy, visible, erasure }: PayloadOf<'USER_DATA_OK'>
): Promise<UserJson> {
  const user = (await calls.call(uid, 'LOOKUP', { uids: [uid] })).users[0]!
  const { firstMessage, groupAdds, blocked, userLevel } = privacy
  return {
    uid,
    visible,
    firstMessage,
    groupAdds,
    blocked,
    ...(userLevel && { notify: userLevel.notify }),
    ...(await recordsJson(calls, uid)),
    bannedSince: timeOf(user.bannedSinceMs),
    signedOutAt: timeOf(user.notBeforeMs),
    erasedAt: timeOf(erasure.finishedAtMs),
    devices: user.routes.map(route => ({
      deviceId: route.deviceId,
      class: route.class,
      connectedSince: timeOf(route.sinceMs)
    }))
  }
}

const valuesByKey = (records: ExportedRecords<unknown>): unknown =>
  Object.fromEntries(records.map(({ key, value }) => [key, value]))

/** Returns the export fields that the record collections declare. */
async function recordsJson(calls: UserDataCalls, owner: string): Promise<JsonObject> {
  const stored = new Map<string, ExportedRecords<unknown>>()
  for (const collection of collections) {
    if (collection.erasure !== 'owner' || collection.access === undefined) continue
    stored.set(collection.name, await readRecords(calls, owner, keyIn(collection)))
  }
  const recordsOf = <T>({ name }: Declaration<T>) => stored.get(name) as ExportedRecords<T>
  const json: Record<string, unknown> = {}
  for (const collection of collections) {
    if (typeof collection.export === 'string') continue
    const { field, json: convert = valuesByKey } = collection.export
    json[field] = convert(recordsOf(collection), { timeOf, recordsOf })
  }
  return json
}

/**
 * Reads records without schema validation, because the values have had their secret fields removed.
 */
async function readRecords(
  calls: UserDataCalls,
  owner: string,
  prefix: string
): Promise<ExportedRecords<unknown>> {
  const range = { owner, key: prefix, limit: recordLimits.page }
  const records: StoredRecord[] = []
  for (let hasMore = true; hasMore;) {
    const after = records.at(-1)?.key ?? ''
    const page = await calls.call(owner, 'RECORDS_READ', { ...range, after })
    records.push(...page.records)
    hasMore = page.more
  }
  return records.map(({ key, value }) => ({
    key: parseRecordKey(key).key,
    value: JSON.parse(value.toString())
  }))
}

async function conversationsJson(
  calls: UserDataCalls,
  uid: string,
  listed: readonly Listed[]
): Promise<SessionJson[]> {
  const all: SessionJson[] = []
  for (const conversation of listed) {
    const { session, state } = conversation
    const followed = state?.threadsVersion
      ? await calls.call(uid, 'THREADS', { uid, session })
      : undefined
    const threads = followed?.threads.map(({ root, readTo }) => ({ root, readTo }))
    all.push({ ...conversationJson(uid, conversation), ...(threads && { threads }) })
  }
  return all
}

function conversationJson(uid: string, { session, state, role }: Listed): SessionJson {
  const id = parseSession(session)
  const { version: _, notify, ...flags } = state?.settings ?? {}
  const settings = { ...flags, ...(notify && { notify }) }
  const place =
    id.type === 'group' ? { group: id.routingKey, role: role ?? null } : { with: peerOf(id, uid) }
  return { session, ...place, readTo: state?.readTo ?? 0, settings }
}

function bodyJson(encoded: Encoded): JsonObject {
  const { type, content } = decodeBody(encoded)
  const isText = encoded.type === messageTypes.text || encoded.type === messageTypes.url
  return {
    type,
    ...((isText || type === 'structured') && { text: content.text }),
    ...(content.files && {
      files: content.files.map(({ id, name, type, sizeBytes }) => ({ id, name, type, sizeBytes }))
    }),
    ...(!isText && { bodyBase64: Buffer.from(encoded.body).toString('base64') })
  }
}

/**
 * Returns undefined for changes already reflected in another message's entry, and for other users'
 * edits.
 */
function messageJson(uid: string, session: string, message: Message): SessionJson | undefined {
  const { msgid, from, header } = message
  const device = from === uid && message.deviceId !== '' && { deviceId: message.deviceId }
  const common = { session, msgid, from, ...device, at: timeOf(message.atMs) }
  const event = groupEventOf(session, message)
  if (event !== undefined) {
    const { action, uids } = event
    const settings = Object.fromEntries(
      Object.entries(event.settings).filter(([, value]) => value !== undefined)
    )
    return { kind: 'membership', ...common, action, uids, settings }
  }
  if (header?.kind === messageKinds.edit && from === uid && !header.previewOf) {
    return { kind: 'edit', ...common, target: header.target, ...bodyJson(message) }
  }
  if (isBreak(message)) return { kind: 'break', ...common, after: lastBefore(message) }
  if (!isContent(message)) return undefined
  const { editedAtMs, recalledAtMs, reactions } = statusOf(message)
  const ownReactions = reactions.filter(({ own }) => own).map(({ emoji }) => emoji)
  return {
    kind: 'message',
    ...common,
    ...bodyJson(message),
    ...(header?.thread && { thread: header.thread.root }),
    ...(header?.notice === true && { notice: true }),
    ...(editedAtMs > 0 && { editedAt: timeOf(editedAtMs) }),
    ...(recalledAtMs > 0 && { recalledAt: timeOf(recalledAtMs) }),
    ...(ownReactions.length > 0 && { ownReactions })
  }
}

/** The maximum attempts for a request that races with a ban or kick of the same user. */
const attemptsMax = 3

/** See `LogicClient.eraseUser`. */
export async function beginErasure(calls: UserDataCalls, uid: string): Promise<void> {
  const attempt = async (): Promise<void> => {
    const { changes } = (await calls.call(uid, 'LOOKUP', { uids: [uid] })).users[0]!
    await calls.call(uid, 'ERASE', { uid, session: '', from: changes, inArchive: false })
  }
  await pRetry(attempt, {
    retries: attemptsMax - 1,
    minTimeout: 0,
    shouldRetry: ({ error }) => error instanceof RingsetError && error.code === 'USER_CHANGED'
  })
}

export async function readErasure(calls: UserDataCalls, uid: string): Promise<Erasure> {
  const request = { uid, groups: false, skip: 0, limit: 0 }
  const {
    isRunning,
    conversations,
    finishedAtMs,
    isPartial = false
  } = (await calls.call(uid, 'USER_DATA', request)).erasure
  const state = isRunning ? 'running' : finishedAtMs > 0 ? 'finished' : 'none'
  return { state, conversations, finishedAtMs: finishedAtMs || undefined, isPartial }
}
