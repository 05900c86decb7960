import { RingsetError } from '../../base/errors.ts'
import * as rules from '../../protocol/arguments.ts'
import { decodeBody, type Encoded } from '../../protocol/content/content.ts'
import { messageTypes } from '../../protocol/content/message-check.ts'
import { isBreak, lastBefore } from '../../protocol/eras.ts'
import type { AnswerKind, PayloadOf, RequestKind } from '../../protocol/packets/kinds.ts'
import type { Message } from '../../protocol/packets/layouts.ts'
import { isContent, messageKinds } from '../../protocol/packets/message-header.ts'
import { parseRecordKey, recordKey, recordLimits } from '../../protocol/packets/record-kinds.ts'
import { userDataPage } from '../../protocol/packets/user-data-kinds.ts'
import {
  accountCollection,
  knownSourceCollection,
  signInCollection
} from '../../protocol/records/account-record.ts'
import {
  pictureCollection,
  profileKey,
  type StoredProfile
} from '../../protocol/records/profile-record.ts'
import { parseSession, peerOf } from '../../protocol/session.ts'
import { statusOf } from '../client/conversations/amendments.ts'
import { groupEventOf } from '../client/groups/group-state.ts'

export interface UserDataCalls {
  /** Known after the first call. */
  slotCount(): number
  /** @param key a routing key, or a slot. */
  call<K extends RequestKind>(
    key: string | number,
    kind: K,
    payload: PayloadOf<K>
  ): Promise<PayloadOf<AnswerKind<K>>>
}

export interface Erasure {
  /** `none`: no erasure of this user has ever begun. */
  readonly state: 'none' | 'running' | 'finished'
  /** While it is running: the number of the user's conversations that are done. */
  readonly conversations: number
  /** When the last erasure has ended, in ms since 1970. */
  readonly finishedAtMs: number | undefined
}

type JsonObject = Readonly<Record<string, unknown>>
type UserJson = JsonObject & { readonly blocked: readonly string[] }
type SessionJson = JsonObject & { readonly session: string }
type RoomJson = JsonObject & { readonly room: string }

/**
 * A part of an export. The lists of all pages are joined. docs/operate/user-data.md has the fields.
 */
export interface ExportPage {
  /** Only on the first page. */
  readonly user: UserJson | undefined
  readonly conversations: readonly SessionJson[]
  readonly messages: readonly SessionJson[]
  readonly roomMessages: readonly RoomJson[]
  /** Undefined on the last page. */
  readonly next: string | undefined
}

/** An export lists the conversations, then their messages, then the messages of rooms. */
const parts = ['conversations', 'groups', 'messages', 'group-messages', 'rooms'] as const
type Listed = PayloadOf<'USER_DATA_OK'>['conversations'][number]
/** `place`: the index of a conversation or a slot, and a position in it. Undefined at the end. */
type PartPage = Partial<ExportPage> & { readonly place: string | undefined }

/** A page ends after one of these limits. */
const pageMessages = 1_000
const pageBytes = 512 * 1024
const pageSlots = 256

/** See `LogicClient.exportUser`. */
export async function exportPage(
  calls: UserDataCalls,
  uid: string,
  after: string
): Promise<ExportPage> {
  const found = /^([0-4])\/(\d{1,9})\/(.{0,64})$/s.exec(after || '0/0/')
  if (found === null) throw rules.invalid('exportUser.after', '`next` of an earlier page', after)
  const [part, index, position] = [Number(found[1]), Number(found[2]), found[3]!]
  const name = parts[part]!
  const limit = name === 'rooms' ? 0 : userDataPage
  const groups = name.startsWith('group')
  const data = await calls.call(uid, 'USER_DATA', { uid, groups, skip: index, limit })
  const { conversations: listed } = data
  const end = listed.length < limit ? undefined : `${index + limit}/`
  let page: PartPage
  if (name === 'rooms') page = await readRooms(calls, uid, index, position)
  else if (name.endsWith('messages')) {
    const { messages, place = end } = await readMessages(calls, uid, listed, index, position)
    page = { messages, place }
  } else page = { conversations: listed.map(one => conversationJson(uid, one)), place: end }
  const { conversations = [], messages = [], roomMessages = [], place } = page
  const nextPart = name === 'rooms' ? undefined : `${part + 1}/0/`
  const next = place === undefined ? nextPart : `${part}/${place}`
  const user = after === '' ? await userJson(calls, uid, data) : undefined
  return { user, conversations, messages, roomMessages, next }
}

async function readMessages(
  calls: UserDataCalls,
  uid: string,
  listed: readonly Listed[],
  index: number,
  position: string
): Promise<{ messages: SessionJson[]; place?: string }> {
  const messages: SessionJson[] = []
  let [count, bytes] = [0, 0]
  for (const [i, { session, state }] of listed.entries()) {
    const { routingKey } = parseSession(session)
    let from = i === 0 && /^\d{1,16}$/.test(position) ? Number(position) : 1
    // Without a state, the group no longer knows this former member.
    while (state !== undefined) {
      if (count >= pageMessages || bytes >= pageBytes) {
        return { messages, place: `${index + i}/${from}` }
      }
      const range = { uid, session, from, limit: pageMessages, copy: false }
      const page = await calls.call(routingKey, 'HISTORY_READ', range)
      messages.push(
        ...page.messages
          .map(one => messageJson(uid, session, one))
          .filter(json => json !== undefined)
      )
      count += page.messages.length
      bytes += page.messages.reduce((sum, { body }) => sum + body.length, 0)
      from = (page.messages.at(-1)?.msgid ?? page.latest) + 1
      if (from > page.latest) break
    }
  }
  return { messages }
}

async function readRooms(
  calls: UserDataCalls,
  uid: string,
  first: number,
  position: string
): Promise<PartPage> {
  const roomMessages: RoomJson[] = []
  let [slot, after, bytes] = [first, position, 0]
  while (slot < calls.slotCount()) {
    if (slot >= first + pageSlots || bytes >= pageBytes) {
      return { roomMessages, place: `${slot}/${after}` }
    }
    const page = await calls.call(slot, 'USER_ROOMS', { uid, slot, after, erases: false })
    for (const { room, message } of page.messages) {
      roomMessages.push({ room, id: message.id, at: timeOf(message.atMs), ...bodyJson(message) })
      bytes += message.body.length
    }
    after = page.next
    if (after === '') slot++
  }
  return { roomMessages, place: undefined }
}

const timeOf = (atMs: number): string | null => (atMs > 0 ? new Date(atMs).toISOString() : null)

async function userJson(
  calls: UserDataCalls,
  uid: string,
  { privacy, visible, erasure }: PayloadOf<'USER_DATA_OK'>
): Promise<UserJson> {
  const user = (await calls.call(uid, 'LOOKUP', { uids: [uid] })).users[0]!
  const { firstMessage, groupAdds, blocked } = privacy
  return {
    ...{ uid, visible, firstMessage, groupAdds, blocked },
    profile: await profileJson(calls, uid),
    account: await accountJson(calls, uid),
    knownNetworks: await knownNetworks(calls, uid),
    signIns: await signInsJson(calls, uid),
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

async function profileJson(calls: UserDataCalls, owner: string): Promise<JsonObject | null> {
  const read = async <T>(key: string): Promise<T | undefined> => {
    const { records } = await calls.call(owner, 'RECORDS_READ', { owner, key, after: '', limit: 0 })
    return records[0] && JSON.parse(records[0].value.toString())
  }
  const stored = await read<StoredProfile>(profileKey)
  if (stored === undefined) return null
  const { name, handle, status, isListed, picture } = stored
  const parts = Array.from({ length: picture?.parts ?? 0 }, (_, i) =>
    read<string>(recordKey('user', pictureCollection, `${i}`))
  )
  const base64 = (await Promise.all(parts)).join('')
  return {
    name,
    handle,
    status,
    isListed,
    picture: picture ? { type: picture.type, base64 } : null
  }
}

/** Without the hashes of the password and of a link. */
async function accountJson(calls: UserDataCalls, owner: string): Promise<JsonObject | null> {
  const key = recordKey('user', accountCollection, '')
  const { records } = await calls.call(owner, 'RECORDS_READ', { owner, key, after: '', limit: 0 })
  if (records[0] === undefined) return null
  const {
    name,
    role,
    provider = null,
    createdAtMs,
    factors = []
  } = JSON.parse(records[0].value.toString())
  const secondFactors = (factors as { kind: string; name: string; createdAtMs: number }[]).map(
    one => ({ kind: one.kind, name: one.name, createdAt: timeOf(one.createdAtMs) })
  )
  return { name, role, provider, secondFactors, createdAt: timeOf(createdAtMs) }
}

async function knownNetworks(calls: UserDataCalls, owner: string): Promise<string[]> {
  const key = recordKey('user', knownSourceCollection, '')
  const { records } = await calls.call(owner, 'RECORDS_READ', { owner, key, after: '', limit: 0 })
  return records.flatMap(({ value }) => JSON.parse(value.toString()).networks)
}

async function signInsJson(calls: UserDataCalls, owner: string): Promise<JsonObject[]> {
  const range = { owner, key: recordKey('user', signInCollection, ''), limit: recordLimits.page }
  const signIns: JsonObject[] = []
  for (let after: string | undefined = ''; after !== undefined; ) {
    const page: PayloadOf<'RECORDS_READ_OK'> = await calls.call(owner, 'RECORDS_READ', {
      ...range,
      after
    })
    for (const { key, value } of page.records) {
      const { name, address, lastUsedAtMs } = JSON.parse(value.toString())
      // A sign-out empties the record before it is deleted.
      if (lastUsedAtMs === 0) continue
      const signedInAt = timeOf(Number(parseRecordKey(key).key))
      signIns.push({ name, address, signedInAt, lastUsedAt: timeOf(lastUsedAtMs) })
    }
    after = page.more ? page.records.at(-1)?.key : undefined
  }
  return signIns
}

function conversationJson(uid: string, { session, state, role }: Listed): SessionJson {
  const id = parseSession(session)
  const { version: _, ...settings } = state?.settings ?? {}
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

/** Undefined for what the entry of another message shows, and for the edits of other users. */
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
  if (header?.kind === messageKinds.edit && from === uid) {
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
    ...(header?.notice === true && { notice: true }),
    ...(editedAtMs > 0 && { editedAt: timeOf(editedAtMs) }),
    ...(recalledAtMs > 0 && { recalledAt: timeOf(recalledAtMs) }),
    ...(ownReactions.length > 0 && { ownReactions })
  }
}

/** Attempts of a request that a ban or a kick of the same user has overtaken. */
const attemptsMax = 3

/** See `LogicClient.eraseUser`. */
export async function beginErasure(calls: UserDataCalls, uid: string): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const { changes } = (await calls.call(uid, 'LOOKUP', { uids: [uid] })).users[0]!
    try {
      await calls.call(uid, 'ERASE', { uid, session: '', from: changes, inArchive: false })
      return
    } catch (error) {
      const isOvertaken = error instanceof RingsetError && error.code === 'USER_CHANGED'
      if (!isOvertaken || attempt === attemptsMax) throw error
    }
  }
}

export async function readErasure(calls: UserDataCalls, uid: string): Promise<Erasure> {
  const request = { uid, groups: false, skip: 0, limit: 0 }
  const { isRunning, conversations, finishedAtMs } = (await calls.call(uid, 'USER_DATA', request))
    .erasure
  const state = isRunning ? 'running' : finishedAtMs > 0 ? 'finished' : 'none'
  return { state, conversations, finishedAtMs: finishedAtMs || undefined }
}
