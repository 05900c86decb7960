import { RingsetError } from '@ringset/base'
import { crc32OfString, platformBytes } from '@ringset/base/encoding'
import { hardLimits } from './packets/layouts.ts'

// biome-ignore lint/suspicious/noControlCharactersInRegex: refusing control characters is the point.
const controlCharacters = /[\u0000-\u001f\u007f-\u009f]/

/**
 * Throws BAD_UID unless `uid` is 1 to 64 bytes of UTF-8 without control characters. A lone
 * surrogate has no UTF-8 form: it would be replaced, and two uids would become equal.
 */
export function checkUid(uid: string): void {
  if (!isUid(uid)) throw new RingsetError('BAD_UID', undefined, { uid: String(uid).slice(0, 80) })
}

export function isUid(uid: string): boolean {
  return (
    // Check the type, because plain JavaScript callers may pass any value.
    typeof uid === 'string' &&
    uid !== '' &&
    uid.length <= hardLimits.uidBytes &&
    !controlCharacters.test(uid) &&
    uid.isWellFormed() &&
    platformBytes.encodedLength(uid) <= hardLimits.uidBytes
  )
}

/**
 * A parsed session id. The slot of `routingKey`, a uid or group id, is the session's home. In a
 * direct conversation, the routing key is one of the two uids, selected by a hash of the pair, so
 * that a user with many sessions does not concentrate them all in one set.
 */
export type SessionParts = { readonly routingKey: string } & (
  | { readonly type: 'p2p'; readonly members: readonly [string, string] }
  | { readonly type: 'group' }
)

const p2pPrefix = 'p2p/'
const groupPrefix = 'group/'
/**
 * Matches a session id with two printable ASCII uids without `%` or `/`. Their characters need no
 * further validation.
 */
const plainPair = /^p2p\/[ -$&-.0-~]{1,64}\/[ -$&-.0-~]{1,64}$/

/**
 * Returns the id of two users' direct conversation, regardless of argument order. It is `p2p/`
 * followed by both uids, sorted by UTF-16 code units, with `%` and `/` escaped.
 */
export function p2pSession(a: string, b: string): string {
  checkUid(a)
  checkUid(b)
  return a < b ? `p2p/${escapeUid(a)}/${escapeUid(b)}` : `p2p/${escapeUid(b)}/${escapeUid(a)}`
}

/**
 * Returns a group's session id: `group/` followed by its name, with `%` and `/` escaped. The name
 * must follow the rules for a uid. Throws BAD_SESSION.
 */
export function groupSession(name: string): string {
  if (isUid(name)) return groupPrefix + escapeUid(name)
  const text = 'a group name must be 1 to 64 bytes, without control characters'
  throw new RingsetError('BAD_SESSION', text, { group: String(name).slice(0, 80) })
}

/** Whether a valid session id belongs to a group. */
export function isGroup(session: string): boolean {
  return session.startsWith(groupPrefix)
}

/** Throws BAD_SESSION unless `session` is exactly what `p2pSession` or `groupSession` builds. */
export function parseSession(session: string): SessionParts {
  const parts = readSession(session)
  if (parts !== undefined) return parts
  throw new RingsetError('BAD_SESSION', undefined, { session: session.slice(0, 100) })
}

/**
 * Like `parseSession`, but returns undefined for a malformed id, because throwing thousands of
 * exceptions is slow. The result is not cached, because a look-up in a large cache costs as much as
 * parsing a plain id.
 */
export function readSession(session: string): SessionParts | undefined {
  if (!plainPair.test(session)) return readEscapedSession(session)
  const slash = session.indexOf('/', p2pPrefix.length)
  return pairOf(session, session.slice(p2pPrefix.length, slash), session.slice(slash + 1))
}

/** Whether `readSession` accepts the id. Cheaper, because it builds no parts for a plain id. */
export function isSession(session: string): boolean {
  if (!plainPair.test(session)) return readEscapedSession(session) !== undefined
  const slash = session.indexOf('/', p2pPrefix.length)
  return session.slice(p2pPrefix.length, slash) <= session.slice(slash + 1)
}

/** Like `readSession`, but returns only the `routingKey`. */
export function routingKeyOf(session: string): string | undefined {
  if (!plainPair.test(session)) return readEscapedSession(session)?.routingKey
  const slash = session.indexOf('/', p2pPrefix.length)
  return homeOfPair(session, session.slice(p2pPrefix.length, slash), session.slice(slash + 1))
}

/** Returns a user's index among the two members in a valid session id, or −1 for a non-member. */
export function memberIndexOf(session: string, uid: string): number {
  if (!session.startsWith(p2pPrefix)) return -1
  const name = uid.includes('%') || uid.includes('/') ? escapeUid(uid) : uid
  const slash = session.indexOf('/', p2pPrefix.length)
  if (name.length === slash - p2pPrefix.length && session.startsWith(name, p2pPrefix.length))
    return 0
  return name.length === session.length - slash - 1 && session.endsWith(name) ? 1 : -1
}

/** The other member of a p2p session. Undefined if the user is not a member. */
export function peerOf(parts: SessionParts, uid: string): string | undefined {
  if (parts.type !== 'p2p' || !parts.members.includes(uid)) return undefined
  return parts.members[parts.members[0] === uid ? 1 : 0]
}

function readEscapedSession(session: string): SessionParts | undefined {
  if (isGroup(session)) {
    const escaped = session.slice(groupPrefix.length)
    const name = unescapeUid(escaped)
    return isUid(name) && escapeUid(name) === escaped
      ? { type: 'group', routingKey: name }
      : undefined
  }
  const [type, first = '', second = '', ...others] = session.split('/')
  if (type !== 'p2p' || others.length > 0) return undefined
  const a = unescapeUid(first)
  const b = unescapeUid(second)
  const isCanonical = escapeUid(a) === first && escapeUid(b) === second
  return isCanonical && isUid(a) && isUid(b) ? pairOf(session, a, b) : undefined
}

function pairOf(session: string, a: string, b: string): SessionParts | undefined {
  const routingKey = homeOfPair(session, a, b)
  return routingKey === undefined ? undefined : { type: 'p2p', routingKey, members: [a, b] }
}

function homeOfPair(session: string, a: string, b: string): string | undefined {
  if (a > b) return undefined
  return crc32OfString(session) % 2 === 0 ? a : b
}

/** Escapes `%` and `/`, so that the result can be part of a path. */
export function escapeUid(uid: string): string {
  return uid.replaceAll('%', '%25').replaceAll('/', '%2F')
}

export function unescapeUid(text: string): string {
  return text.replaceAll('%2F', '/').replaceAll('%25', '%')
}

/** The two users of a conversation, or its group. Throws BAD_SESSION. */
export function namesOfSession(session: string): readonly string[] {
  const parts = parseSession(session)
  return parts.type === 'p2p' ? parts.members : [parts.routingKey]
}

/** The suffix of every bot uid. No built-in account can have such a uid. */
export const botSuffix = ':bot'

export const isBotUid = (uid: string): boolean => uid.endsWith(botSuffix)

/** The user name of a built-in account. If an erased user had that name, the uid has a suffix. */
export const userNameOf = (uid: string): string => uid.replace(/~\d{1,7}$/, '')
