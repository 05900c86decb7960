import {
  ByteReader,
  ByteWriter,
  blob,
  list,
  optional,
  struct,
  u8,
  u16,
  type ValueOf
} from '@ringset/base/encoding'
import { defaultGroupSettings, isDeleted, isGroup } from '@ringset/protocol'
import {
  decodeGroupEvent,
  type GroupEvent,
  groupLimits,
  hardLimits,
  isEventOfLargeGroup,
  isThreadOnly,
  type Message,
  messageKinds,
  type SettingsPatch
} from '@ringset/protocol/packets'
import { type SlotSpace, slotOfKey } from '@ringset/routing-table'
import type { RowReader } from '#kernel/state/rows/row-table.ts'
import {
  bucketCount,
  bucketOf,
  type GroupRef,
  type Groups,
  infoFields,
  shardCount,
  shardOf
} from './groups.ts'
import { endless, isPresent, lastInterval, type Member, memberList } from './member.ts'
import { unpack } from './packed-members.ts'

/** A group in the rows of one set. */
export interface GroupRows {
  readonly groups: Groups
  readonly rows: RowReader
  readonly group: GroupRef
}

/** The maximum former members per shard. Beyond it, the member who left first is evicted. */
export const formerMembersPerShard = 256
/**
 * Former members in one of the 1,024 rows of a large roster. At the limit: the member who left
 * first is evicted.
 */
export const formerMembersPerBucket = 32

/**
 * Maximum number of a member's own deferred messages that are tracked. Older deferred messages
 * count as unread for that member.
 */
export const deferredMax = 1_000

/**
 * Part of a small group's roster, in a restatement or a base. It replaces the shards from
 * `fromShard` to `toShard`. The last part also carries the group's other data.
 */
const rosterPart = struct({
  fromShard: u8(),
  toShard: u8(),
  members: memberList,
  info: optional(infoFields)
})

/**
 * Part of a large group's roster, prefixed with `packedMark`. It replaces the buckets starting at
 * `from`.
 */
const packedPart = struct({
  from: u16(),
  buckets: list(blob(hardLimits.bodyBytes)),
  info: optional(infoFields)
})
/** This first byte distinguishes a `packedPart` from a `rosterPart`: no shard has this number. */
const packedMark = 255
type PackedPart = ValueOf<typeof packedPart>
const packedPartBytes = 64 * 1024
const packedPartBuckets = 256

/**
 * Applies the next message of a group to its derived rows. Never fails: after damage, a timeline
 * may lack events.
 * @returns the users who have joined or left; undefined if the whole roster may have changed.
 */
export function applyToGroup(
  at: GroupRows,
  message: Message,
  space: SlotSpace
): readonly string[] | undefined {
  switch (message.header?.kind ?? messageKinds.content) {
    case messageKinds.content:
      if (!isThreadOnly(message)) countContent(at, message)
      if (at.groups.info(at.rows, at.group).settings.slowMode !== 'off') notePace(at, message)
      return []
    case messageKinds.membership:
      return applyEvent(at, message, decodeGroupEvent(message.body), space)
    case messageKinds.roster:
      return applyRosterPart(at, message.body) ? undefined : []
    default:
      return []
  }
}

function countContent({ groups, rows, group }: GroupRows, message: Message): void {
  const { msgid, from, header } = message
  if (groups.member(rows, group, from) !== undefined) {
    const sender = groups.activity(rows, group, from)
    if (header?.deferred) {
      const earlier = sender.deferred.filter(id => id < msgid)
      sender.deferred = [...earlier, msgid].slice(-deferredMax)
    } else {
      // A base piece may already have set `sentTo` to a later message from this sender.
      Object.assign(sender, { sentTo: Math.max(msgid, sender.sentTo), mentions: [], deferred: [] })
    }
    groups.activities.touch(sender)
  }
  for (const uid of header?.mentions ?? []) {
    if (uid === from || !isPresent(groups.member(rows, group, uid))) continue
    const activity = groups.activity(rows, group, uid)
    if (activity.mentions.at(-1) === msgid) continue
    if (activity.mentions.push(msgid) > groupLimits.mentions) activity.mentions.shift()
    groups.activities.touch(activity)
  }
}

function notePace({ groups, rows, group }: GroupRows, { from, atMs }: Message): void {
  if (groups.member(rows, group, from) === undefined) return
  groups.activities.touch(Object.assign(groups.activity(rows, group, from), { pacedAtMs: atMs }))
}

function applyEvent(
  at: GroupRows,
  message: Message,
  event: GroupEvent,
  space: SlotSpace
): readonly string[] | undefined {
  const { groups, rows, group } = at
  const { action, uids } = event
  // Clear any old state, because a group that was lost with its set can be created again.
  if (action === 'create') groups.clear(rows, group)
  if (isEventOfLargeGroup(message.body)) groups.setLarge(rows, group, true)
  const info = groups.info(rows, group)
  groups.infos.touch(info)
  info.version = message.msgid
  if (isDeleted(event.settings)) clearSettings(at)
  info.settings = patched(info.settings, event.settings)
  if (action === 'create') info.createdAtMs = message.atMs
  const joins = action === 'create' || action === 'add' || action === 'join'
  const leaves = action === 'leave' || action === 'remove'
  for (const uid of uids) {
    if (joins) join(at, uid, message, space)
    else if (leaves) leave(at, uid, message, action === 'remove')
    else if (action === 'role') changeMember(at, uid, { role: event.role })
    else if (action === 'mute') changeMember(at, uid, { mutedUntilMs: event.untilMs })
  }
  if (action === 'request') info.requests = [...info.requests, ...uids]
  else if (joins || action === 'decline') {
    info.requests = info.requests.filter(uid => !uids.includes(uid))
  }
  if (event.owner !== info.owner) {
    changeMember(at, info.owner, { role: 'admin' })
    changeMember(at, event.owner, { role: 'owner', mutedUntilMs: 0 })
    info.owner = event.owner
  }
  info.dissolved = event.owner === ''
  if (action === 'create') return undefined
  return joins || leaves ? uids : []
}

/** Deletes a group's title, description, data and join requests. */
export function clearSettings({ groups, rows, group }: GroupRows): void {
  const cleared = { settings: defaultGroupSettings, requests: [] }
  groups.infos.touch(Object.assign(groups.info(rows, group), cleared))
}

export function patched<T extends SettingsPatch>(settings: T, patch: SettingsPatch): T {
  const given = Object.entries(patch).filter(([, value]) => value !== undefined)
  return { ...settings, ...Object.fromEntries(given) }
}

function join(
  { groups, rows, group }: GroupRows,
  uid: string,
  { msgid, atMs }: Message,
  space: SlotSpace
): void {
  const former = groups.member(rows, group, uid)
  if (isPresent(former)) return
  const info = groups.info(rows, group)
  const earlier = former?.intervals.slice(1 - groupLimits.intervals) ?? []
  groups.put(rows, group, {
    uid,
    role: 'member',
    mutedUntilMs: 0,
    removed: false,
    changedAtMs: atMs,
    historyTo: info.settings.history === 'all' ? msgid : (former?.historyTo ?? 0),
    intervals: [...earlier, { from: msgid, to: endless }]
  })
  info.memberCount++
  const slot = slotOfKey(uid, space)
  if (!info.slots.includes(slot)) info.slots.push(slot)
}

function leave(
  { groups, rows, group }: GroupRows,
  uid: string,
  { msgid, atMs }: Message,
  removed: boolean
): void {
  const member = groups.member(rows, group, uid)
  if (member === undefined || !isPresent(member)) return
  const { from } = lastInterval(member)
  const intervals = [...member.intervals.slice(0, -1), { from, to: msgid }]
  const changedAtMs = atMs
  const left = { role: 'member', mutedUntilMs: 0, removed, changedAtMs, intervals } as const
  groups.put(rows, group, { ...member, ...left })
  const info = groups.info(rows, group)
  info.memberCount--
  // Sort the members. Copies may order a bucket differently, but must all evict the same member.
  const neighbours = info.isLarge
    ? unpack(groups.bucket(rows, group, bucketOf(uid))).sort((a, b) => (a.uid < b.uid ? -1 : 1))
    : [...groups.shard(rows, group, shardOf(uid)).values()]
  const former = neighbours.filter(member => !isPresent(member))
  if (former.length <= (info.isLarge ? formerMembersPerBucket : formerMembersPerShard)) return
  const first = former.reduce((a, b) => (lastInterval(b).to < lastInterval(a).to ? b : a))
  groups.forget(rows, group, first.uid)
}

function changeMember(
  { groups, rows, group }: GroupRows,
  uid: string,
  change: Partial<Member>
): void {
  const member = groups.member(rows, group, uid)
  if (member !== undefined && isPresent(member)) groups.put(rows, group, { ...member, ...change })
}

/**
 * Returns the message bodies that restate a group after a break, since copies may have applied
 * events that the home has lost. For a large group, returns only the first body; see
 * `restatedPart`.
 */
export function rosterParts({ groups, rows, group }: GroupRows): Buffer[] {
  const info = groups.info(rows, group)
  if (info.isLarge) return [restatedPart({ groups, rows, group }, 0)]
  const parts: Buffer[] = []
  let members: Member[] = []
  let fromShard = 0
  for (let toShard = 0; toShard < shardCount; toShard++) {
    if (info.shards.includes(toShard)) members.push(...groups.shard(rows, group, toShard).values())
    const isLast = toShard === shardCount - 1
    if (!isLast && members.length < groupLimits.changeUsers) continue
    const writer = new ByteWriter(4_096)
    rosterPart.write(writer, { fromShard, toShard, members, info: isLast ? info : undefined })
    parts.push(writer.finish())
    members = []
    fromShard = toShard + 1
  }
  return parts
}

/** Returns the message body that restates a large group's roster, starting at bucket `from`. */
export function restatedPart({ groups, rows, group }: GroupRows, from: number): Buffer {
  const buckets: Buffer[] = []
  const end = Math.min(from + packedPartBuckets, bucketCount)
  for (let sizeBytes = 0; from + buckets.length < end && sizeBytes < packedPartBytes;) {
    buckets.push(groups.bucket(rows, group, from + buckets.length))
    sizeBytes += buckets.at(-1)!.length
  }
  return encodePackedPart({ groups, rows, group }, from, buckets)
}

export function encodePackedPart(at: GroupRows, from: number, buckets: Buffer[]): Buffer {
  const writer = new ByteWriter(buckets.reduce((sum, { length }) => sum + length + 3, 4_096))
  writer.u8(packedMark)
  const isLast = from + buckets.length === bucketCount
  const info = isLast ? at.groups.info(at.rows, at.group) : undefined
  packedPart.write(writer, { from, buckets, info })
  return writer.finish()
}

/** Decodes a large group's roster part. Returns undefined for a small group's part. */
export function decodePackedPart(body: Buffer | undefined): PackedPart | undefined {
  return body?.[0] === packedMark ? packedPart.read(new ByteReader(body, 1)) : undefined
}

/**
 * Replaces shards or buckets with the contents of a roster part.
 * @returns false if no member can have changed.
 */
export function applyRosterPart({ groups, rows, group }: GroupRows, body: Buffer): boolean {
  const part = decodePackedPart(body)
  groups.setLarge(rows, group, part !== undefined)
  if (part !== undefined) {
    const { from, buckets, info } = part
    if (info !== undefined) groups.infos.touch(Object.assign(groups.info(rows, group), info))
    const next = info === undefined ? from + buckets.length : undefined
    if (isGroup(group.session)) groups.restatements.set(rows, group, next)
    const changes = buckets.map((packed, i) => groups.replaceBucket(rows, group, from + i, packed))
    return changes.includes(true)
  }
  const { fromShard, toShard, members, info } = rosterPart.read(new ByteReader(body))
  const kept = new Set(members.map(({ uid }) => uid))
  for (const shard of groups.info(rows, group).shards) {
    if (shard < fromShard || shard > toShard) continue
    for (const uid of [...groups.shard(rows, group, shard).keys()]) {
      if (!kept.has(uid)) groups.forget(rows, group, uid)
    }
  }
  for (const member of members) groups.put(rows, group, member)
  if (info !== undefined) groups.infos.touch(Object.assign(groups.info(rows, group), info))
  return true
}
