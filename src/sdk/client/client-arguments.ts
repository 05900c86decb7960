import { RingsetError } from '@ringset/base'
import { deviceClasses, groupSession, p2pSession } from '@ringset/protocol'
import * as rules from '@ringset/protocol/arguments'
import { encodeBody, sentTypes } from '@ringset/protocol/content'
import { groupLimits, hardLimits, type PayloadOf } from '@ringset/protocol/packets'
import type { ClientOptions, HttpMethod, TokenSource } from './api.ts'
import type { Platform } from './platform.ts'
import { roomName } from './rooms/room-arguments.ts'
import { logRule } from './safe-log.ts'
import type { ClientStore } from './store/store.ts'

const { fields, integer, invalid, oneOf, optional, text } = rules
const tokenBytes = 1_024
const credentialBytes = 8_192
const nameBytes = 1_024
// biome-ignore lint/suspicious/noControlCharactersInRegex: the pattern rejects control characters.
const controlCharacters = /[\u0000-\u001f\u007f-\u009f]/

const tokenOf = (limitBytes: number): rules.Rule<TokenSource> => {
  return (value, name) =>
    typeof value === 'function' ? (value as TokenSource) : text(limitBytes)(value, name)
}

const deviceId: rules.Rule<string> = (value, name) => {
  const given = text(hardLimits.deviceIdBytes)(value, name)
  if (controlCharacters.test(given)) throw invalid(name, 'without control characters', value)
  return given
}

const ownStore = rules.instance<ClientStore>('load', 'save', 'clear') as rules.Rule<ClientStore>
const store: rules.Rule<string | false | ClientStore> = (value, name) => {
  if (value === false) return value
  return typeof value === 'string' ? text(nameBytes)(value, name) : ownStore(value, name)
}

/** Returns the absolute URL, without query, fragment and trailing slash. */
function entryUrl(pageUrl: string | undefined): rules.Rule<string> {
  const isUrl = rules.parsed('the URL of an entry point, such as https://host:port', url => {
    if (!/^https?:$/.test(new URL(url, pageUrl).protocol)) throw new Error('not HTTP')
  })
  return (value, name) => {
    const { origin, pathname } = new URL(isUrl(value, name), pageUrl)
    return origin + pathname.replace(/\/+$/, '')
  }
}

function entryUrls(pageUrl: string | undefined): rules.Rule<readonly string[]> {
  const url = entryUrl(pageUrl)
  return (value, name) =>
    Array.isArray(value) ? rules.list(url, 1, 100)(value, name) : [url(value, name)]
}

/** The URL of an entry point, or the address of a gateway. */
const formerAddress: rules.Rule<string> = (value, name) =>
  (/^https?:/i.test(text(nameBytes)(value, name)) ? entryUrl(undefined) : text(nameBytes))(
    value,
    name
  )

const optionFields = (platform: Platform) =>
  fields({
    user: optional(text(nameBytes)),
    password: optional(text(nameBytes)),
    credential: optional(tokenOf(credentialBytes)),
    renewal: optional(text(tokenBytes)),
    deviceKey: optional(text(nameBytes)),
    deviceName: optional(text(nameBytes)),
    uid: optional(rules.uid),
    token: optional(tokenOf(tokenBytes)),
    entry: optional(entryUrls(platform.pageUrl)),
    movedFrom: optional(rules.list(formerAddress, 0, 100), []),
    addresses: optional(rules.addresses(platform.addressForm, platform.checkAddress), []),
    relays: optional(rules.addresses(platform.addressForm, platform.checkAddress), []),
    polling: optional(oneOf(['fallback', 'always', 'never'] as const), 'fallback' as const),
    class: optional(oneOf(deviceClasses), platform.class),
    deviceId: optional(deviceId),
    store: optional(store),
    keepUnsent: optional(rules.flag, platform.keepUnsent),
    messageStoreBytes: optional(integer(0), 0),
    passive: optional(rules.flag, false),
    startAt: optional(oneOf(['oldest', 'newest'] as const), platform.startAt),
    room: optional(roomName),
    log: optional(logRule, platform.log)
  })

export type CheckedOptions = ReturnType<ReturnType<typeof optionFields>>

/** Throws INVALID_ARGUMENT, BAD_UID. */
export function clientOptions(given: ClientOptions, platform: Platform): CheckedOptions {
  const checked = optionFields(platform)(given, 'options')
  const { user, uid, token: ownToken, addresses } = checked
  const usual = addresses.length === 0 ? platform.entry : undefined
  const entry = checked.entry ?? (usual === undefined ? undefined : [usual])
  if ((user === undefined) === (uid === undefined)) {
    const given = user === undefined ? 'neither' : 'both'
    const message = `options must have either \`user\`, or \`uid\` and \`token\`, not ${given}`
    throw new RingsetError('INVALID_ARGUMENT', message, { argument: 'options.user' })
  }
  if ((uid === undefined) !== (ownToken === undefined)) {
    throw invalid('options.token', 'given together with `uid`', undefined)
  }
  if (entry === undefined && (user !== undefined || addresses.length === 0)) {
    throw invalid('options.entry', 'the URL of an entry point', undefined)
  }
  return { ...checked, entry }
}

export const callFields = { signal: optional(rules.signal), timeoutMs: optional(rules.durationMs) }
export const callOptions = fields(callFields)

const sendFields = fields({
  ...callFields,
  key: optional(rules.key),
  type: optional(oneOf(sentTypes)),
  keep: optional(rules.flag),
  deferred: optional(rules.flag)
})

const noOptions = sendFields({}, 'send.options')

/**
 * Validates the arguments of `send`. Also throws BAD_PACKET when the body of a text message is not
 * valid UTF-8.
 * @param uid the uid of the sender.
 */
export function sendArguments(uid: string, to: unknown, body: unknown, options: unknown) {
  const session = sessionOf(uid, to, 'send.to')
  const checked = options === undefined ? noOptions : sendFields(options, 'send.options')
  const { key, signal, timeoutMs, keep, deferred } = checked
  const encoded = encodeBody(body, 'send.body', checked.type)
  return { key, signal, timeoutMs, keep, deferred, session, type: encoded.type, body: encoded.body }
}

/** Resolves a `ConversationId` to a session id for `uid`. Throws BAD_SESSION, BAD_UID … */
export function sessionOf(uid: string, id: unknown, name: string): string {
  if (typeof id === 'string') return rules.session(id, name)
  const { to, group, session } = (id ?? {}) as Readonly<Record<string, unknown>>
  if (
    Number(to !== undefined) + Number(group !== undefined) + Number(session !== undefined) !==
    1
  ) {
    throw invalid(name, '{ to: uid }, { group: name } or { session }', id)
  }
  if (group !== undefined) return groupSession(group as string)
  if (session !== undefined) return rules.session(session, `${name}.session`)
  return p2pSession(requireUid(uid), rules.uid(to, `${name}.to`))
}

/** Throws NOT_CONNECTED while the uid is unknown, before the first sign-in with `user`. */
export function requireUid(uid: string): string {
  if (uid === '') throw new RingsetError('NOT_CONNECTED')
  return uid
}

const limit = optional(integer(1, 1_000), 100)
const msgid = integer(0)
const rangeFields = fields({
  newest: optional(integer(1, 1_000)),
  before: optional(msgid),
  from: optional(msgid),
  sinceMs: optional(integer(0)),
  limit
})

export const inboxFilterFields = {
  prefix: optional(text(hardLimits.uidBytes)),
  unreadOnly: optional(rules.flag, false)
}

export const conversationRange = fields({
  limit: optional(integer(1, 200), 50),
  after: optional(text(hardLimits.sessionBytes + 20), ''),
  ...inboxFilterFields,
  withTotals: optional(rules.flag, false)
})

/** Validates the range of `history`. `before` is infinite for the newest messages. */
export function historyRange(range: unknown) {
  const { newest, before, from, sinceMs, limit: count } = rangeFields(range, 'history.range')
  if ([newest, before, from, sinceMs].filter(given => given !== undefined).length > 1) {
    throw invalid('history.range', 'one of `newest`, `before`, `from` and `sinceMs`', range)
  }
  if (from !== undefined) return { from, limit: count }
  if (sinceMs !== undefined) return { sinceMs, limit: count }
  return { before: before ?? Number.MAX_SAFE_INTEGER, limit: newest ?? count }
}

const watchedUsers = rules.list(rules.uid, 0, hardLimits.watchedUsers)
const watchOptions = fields({
  groups: optional(rules.list(rules.uid, 0, groupLimits.watchedGroups), [])
})

/** Validates the arguments of `watchPresence`, and returns the uids and the groups' sessions. */
export function watchArguments(uids: unknown, options: unknown = {}): [string[], string[]] {
  const { groups } = watchOptions(options, 'watchPresence.options')
  return [watchedUsers(uids, 'watchPresence.uids'), groups.map(groupSession)]
}

/** Validates the arguments of `sendSignal`. Throws INVALID_ARGUMENT, BAD_SESSION. */
export function signalArguments(uid: string, to: unknown, name: unknown): PayloadOf<'SIGNAL'> {
  return {
    uid,
    session: sessionOf(uid, to, 'sendSignal.to'),
    name: text(hardLimits.signalNameBytes)(name, 'sendSignal.name')
  }
}

/**
 * Whether a name is an HTTP method. `Client.request` treats these as requests to the entry point,
 * so no handler has such a name.
 */
export const isHttpMethod = (name: string): name is HttpMethod =>
  ['GET', 'POST', 'PUT', 'PATCH', 'DELETE'].includes(name)
