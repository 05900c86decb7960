import { assert } from '@ringset/base'
import { ByteReader, ByteWriter } from '@ringset/base/encoding'
import { botSuffix } from '@ringset/protocol'
import type { MemberFilter } from '@ringset/protocol/packets'
import { type Member, memberFields } from './member.ts'

/*
 * Member lists that stay encoded in memory. Each member is a size byte followed by `memberFields`,
 * which begin with the length of the uid, the uid and the role. A change returns a new buffer.
 */

export const noMembers: Buffer = Buffer.alloc(0)

const uidOffset = 2
const botSuffixBytes = Buffer.from(botSuffix)
const writer = new ByteWriter(4_096)

const endOf = (packed: Buffer, at: number): number => at + 1 + packed[at]!

const decodeAt = (packed: Buffer, at: number): Member =>
  memberFields.read(new ByteReader(packed, at + 1, endOf(packed, at)))

/** Whether `bytes` occurs at `start`. Compares backwards, because uids often share a prefix. */
function hasAt(packed: Buffer, start: number, bytes: Buffer): boolean {
  for (let i = bytes.length - 1; i >= 0; i--) if (packed[start + i] !== bytes[i]) return false
  return true
}

/** The offset of a user's entry, or the length of the buffer if the user is not in it. */
function offsetOf(packed: Buffer, uid: string): number {
  const bytes = Buffer.from(uid)
  let at = 0
  for (; at < packed.length; at = endOf(packed, at)) {
    if (packed[at + 1] === bytes.length && hasAt(packed, at + uidOffset, bytes)) break
  }
  return at
}

export function pack(members: readonly Member[]): Buffer {
  writer.reset()
  for (const member of members) {
    const at = writer.length
    writer.u8(0)
    memberFields.write(writer, member)
    // The size fits in one byte: a member with the longest uid and the most intervals takes 220
    // bytes.
    const sizeBytes = writer.length - at - 1
    assert(sizeBytes <= 0xff, 'the size of a packed member fits in one byte', { sizeBytes })
    writer.target[at] = sizeBytes
  }
  return writer.copy()
}

export function findPacked(packed: Buffer, uid: string): Member | undefined {
  const at = offsetOf(packed, uid)
  return at < packed.length ? decodeAt(packed, at) : undefined
}

/**
 * Returns a copy of the packed members with a new entry for a user.
 * @param member the new entry, or undefined to delete the user.
 */
export function replacePacked(packed: Buffer, uid: string, member: Member | undefined): Buffer {
  const at = offsetOf(packed, uid)
  const rest = at < packed.length ? packed.subarray(endOf(packed, at)) : noMembers
  return Buffer.concat([packed.subarray(0, at), member ? pack([member]) : noMembers, rest])
}

/** Lazy cache of the lower-case form of each UTF-16 code unit; 0 if not computed yet. */
const lowerCases = new Uint16Array(0x1_0000)
/** Marks a lower-case form that is longer than its letter (İ), or depends on the context (Σ). */
const irregular = 0xffff

function lowerCaseOf(unit: number): number {
  if (lowerCases[unit] === 0) {
    const letter = String.fromCharCode(unit)
    const lower = letter.toLowerCase()
    lowerCases[unit] = lower.length > 1 || letter === 'Σ' ? irregular : lower.charCodeAt(0)
  }
  return lowerCases[unit]!
}

/**
 * Returns false if the lowercased UTF-8 text from `start` to `end` cannot begin with `beginning`.
 * Does not allocate, because a search calls it for every group member.
 */
function mayBeginWith(packed: Buffer, start: number, end: number, beginning: string): boolean {
  for (let at = start, i = 0; i < beginning.length; i++) {
    if (at >= end) return false
    const first = packed[at++]!
    // A four-byte character is a surrogate pair, whether it is uppercase or lowercase.
    if (first >= 0xf0) return (beginning.charCodeAt(i) & 0xfc00) === 0xd800
    let unit = first
    if (first >= 0xc0) unit = ((first & 0x1f) << 6) | (packed[at++]! & 0x3f)
    if (first >= 0xe0) unit = (unit << 6) | (packed[at++]! & 0x3f)
    const lower = lowerCaseOf(unit)
    if (lower !== beginning.charCodeAt(i)) return lower === irregular
  }
  return true
}

/**
 * Decodes the packed members.
 * @param filter a best-effort filter. Most members who do not match it are skipped without being
 *   decoded.
 */
export function unpack(
  packed: Buffer,
  { prefix = '', only }: Partial<MemberFilter> = {}
): Member[] {
  const beginning = prefix.toLowerCase()
  const members: Member[] = []
  for (let at = 0; at < packed.length; at = endOf(packed, at)) {
    const start = at + uidOffset
    const end = start + packed[at + 1]!
    if (only === 'admins' && packed[end] === 0) continue
    if (only === 'bots' && !hasAt(packed, end - botSuffixBytes.length, botSuffixBytes)) continue
    if (mayBeginWith(packed, start, end, beginning)) members.push(decodeAt(packed, at))
  }
  return members
}
