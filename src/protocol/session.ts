import { crc32OfString } from '../base/crc32.ts'
import { RingsetError } from '../base/errors.ts'
import { platformBytes } from '../base/platform-bytes.ts'
import { hardLimits } from './packets/layouts.ts'

// biome-ignore lint/suspicious/noControlCharactersInRegex: refusing control characters is the point.
const controlCharacters = /[\u0000-\u001f\u007f-\u009f]/

/**
 * Throws BAD_UID unless `uid` is 1 to 64 bytes of UTF-8 without control characters. Half of a
 * surrogate pair has no UTF-8 form: it would be replaced, and two uids would become equal.
 */
export function checkUid(uid: string): void {
  if (!isUid(uid)) throw new RingsetError('BAD_UID', undefined, { uid: String(uid).slice(0, 80) })
}

export function isUid(uid: string): boolean {
  return (
    // Applications in plain JavaScript may pass any type.
    typeof uid === 'string' &&
    uid !== '' &&
    !controlCharacters.test(uid) &&
    uid.isWellFormed() &&
    platformBytes.encodedLength(uid) <= hardLimits.uidBytes
  )
}

/**
 * The content of a session id. The slot of `routingKey`, a uid or group id, is the session's home.
 * For two users it is one of them, selected by a hash of the pair, so that a user with many
 * sessions does not bring them all to one set.
 */
export type SessionParts = { readonly routingKey: string } & (
  | { readonly type: 'p2p'; readonly members: readonly [string, string] }
  | { readonly type: 'group' }
)

const knownMax = 16_384
/** Each role on the path of a message parses the same session id. */
const known = new Map<string, SessionParts>()

/**
 * The id of the conversation of two users, in any order: `p2p/` + both uids, sorted by UTF-16 code
 * units, `%` and `/` escaped.
 */
export function p2pSession(a: string, b: string): string {
  checkUid(a)
  checkUid(b)
  return a < b ? `p2p/${escapeUid(a)}/${escapeUid(b)}` : `p2p/${escapeUid(b)}/${escapeUid(a)}`
}

/** Throws BAD_SESSION unless `session` is exactly what `p2pSession` (or a group) would build. */
export function parseSession(session: string): SessionParts {
  const parts = readSession(session)
  if (parts !== undefined) return parts
  throw new RingsetError('BAD_SESSION', undefined, { session: session.slice(0, 100) })
}

/** Like `parseSession`, but undefined for a malformed id: thousands of exceptions are slow. */
export function readSession(session: string): SessionParts | undefined {
  let parts = known.get(session)
  if (parts !== undefined) return parts
  parts = partsOf(session)
  if (parts === undefined) return undefined
  if (known.size >= knownMax) known.clear()
  known.set(session, parts)
  return parts
}

/** The other member of a p2p session. Undefined if the user is not a member. */
export function peerOf(parts: SessionParts, uid: string): string | undefined {
  if (parts.type !== 'p2p' || !parts.members.includes(uid)) return undefined
  return parts.members[parts.members[0] === uid ? 1 : 0]
}

function partsOf(session: string): SessionParts | undefined {
  const [type, first = '', second = '', ...others] = session.split('/')
  if (type !== 'p2p' || others.length > 0) return undefined
  const a = unescapeUid(first)
  const b = unescapeUid(second)
  const sorted = a <= b && escapeUid(a) === first && escapeUid(b) === second
  if (!sorted || !isUid(a) || !isUid(b)) return undefined
  return { type, routingKey: crc32OfString(session) % 2 === 0 ? a : b, members: [a, b] }
}

function escapeUid(uid: string): string {
  return uid.replaceAll('%', '%25').replaceAll('/', '%2F')
}

function unescapeUid(text: string): string {
  return text.replaceAll('%2F', '/').replaceAll('%25', '%')
}
