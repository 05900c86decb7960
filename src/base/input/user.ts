import { withAsciiDomain } from '../host-port.ts'
import { platformBytes } from '../platform-bytes.ts'
import { readList, separator } from './list.ts'
import { quotes, readPart, trimmed, Unreadable, unquoted } from './unreadable.ts'

export const uidBytes = 64

/** The names that mention all members when they follow an `@`. They never name a user. */
export const namesOfAll = ['all', 'channel', 'here', 'everyone', '所有人', '全体成员']

/** A user as somebody has named them. Only the cluster knows whether that user exists. */
export interface TypedUser {
  /** A uid, or a handle without its `@`. */
  readonly name: string
  /** `exact` is a uid in quotes, which must not be taken for a mistake. */
  readonly kind: 'uid' | 'exact' | 'handle'
}

/**
 * Reads one user: `ann`, `@handle`, `Ann Lee <ann@example.org>` or `mailto:ann@example.org`.
 * `@@ann` is the uid `@ann`. A uid in quotes is taken as it is, even with commas or outer spaces.
 * Throws Unreadable.
 */
export function readUser(typed: string): TypedUser {
  const [text, offset] = trimmed(typed)
  const [, label, address] = /^([^<>]*)<([^<>]*)>$/.exec(text) ?? []
  if (address !== undefined && !label!.replace(/^".*"/, '').includes('@'))
    return readPart(readUser, address, offset + label!.length + 1)
  const exact = unquoted(text)
  if (exact !== undefined) return { name: checked(exact, offset + 1), kind: 'exact' }
  if (quotes[text[0] ?? ''] !== undefined) throw new Unreadable('a quote is not closed', offset)
  const stray = text.search(new RegExp(`${separator.source}|[<>]`))
  if (stray >= 0) {
    const problem = 'expected one user; put a uid that contains this character in double quotes'
    throw new Unreadable(problem, offset + stray)
  }
  const prefix = /^(@|mailto:(?=.+@))?/i.exec(text)![0]
  const name = checked(text.slice(prefix.length), offset + prefix.length)
  return { name, kind: prefix === '@' && !name.startsWith('@') ? 'handle' : 'uid' }
}

/** Reads a list of users. Spaces do not separate them, because a uid can contain one. */
export const readUsers = (text: string): TypedUser[] => readList(text, readUser)

/** The inverse of `readUser` for a uid: it adds quotes where they are needed. */
export function userText(uid: string): string {
  const isPlain = trimmed(uid)[0] === uid && !quotes[uid[0]!] && !/[<>]|^mailto:/i.test(uid)
  return isPlain && !separator.test(uid)
    ? uid.replace(/^@/, '@@')
    : `"${uid.replaceAll('"', '""')}"`
}

/** Whether a text has an `@`, but stray punctuation or a missing part makes it no address. */
export function isMistypedAddress(text: string): boolean {
  const [local = '', domain, ...rest] = text.replace(/^@/, '').split('@')
  if (domain === undefined) return false
  const isDomain = /^[\p{L}\p{N}\p{M}_-]+(\.[\p{L}\p{N}\p{M}_-]+)*$/u.test(domain)
  return rest.length > 0 || !isDomain || /^$|^[.([]|\.\.|\.$/.test(local)
}

function checked(name: string, offset: number): string {
  if (name === '') throw new Unreadable('a user is missing', offset)
  const control = name.search(/\p{Cc}|\p{Cs}/u)
  if (control >= 0) throw new Unreadable('a uid cannot have control characters', offset + control)
  if (platformBytes.encodedLength(name) <= uidBytes) return name
  throw new Unreadable(`a uid can have at most ${uidBytes} bytes`, offset)
}

/**
 * The first uid of a user name, or undefined for an invalid name. Names are case-insensitive and
 * ASCII-only, so `Bob`, `bob` and `ｂob` are one account, and homoglyphs from other scripts are
 * impossible. Phones type the apostrophe as `’`. The domain of an address is stored as Punycode.
 */
export function accountUid(userName: string): string | undefined {
  const typed = userName.normalize('NFKC').trim().toLowerCase().replaceAll('’', "'")
  const uid = withAsciiDomain(typed)
  return uid.length <= uidBytes && /^[a-z0-9][a-z0-9._@+'=-]*$/.test(uid) ? uid : undefined
}
