import { getOrInsert } from '@ringset/base/collections'
import {
  bool,
  crc32OfString,
  list,
  platformBytes,
  struct,
  u8,
  u16,
  uint,
  type ValueOf
} from '@ringset/base/encoding'
import { defaultGroupSettings, isDeleted, isGroup } from '@ringset/protocol'
import {
  groupLimits,
  groupSettings,
  inviteCode,
  type MemberFilter,
  uid
} from '@ringset/protocol/packets'
import { allMembers, Threads } from '#conversation/threads/state/threads.ts'
import { type Row, type RowCatalog, storedAs } from '#kernel/state/rows/row-kind.ts'
import { rowOwners } from '#kernel/state/rows/row-owners.ts'
import { type RowReader, SlotTable } from '#kernel/state/rows/row-table.ts'
import type { SessionRef } from '#kernel/state/sessions/timelines.ts'
import { type Member, memberList } from './member.ts'
import { findPacked, noMembers, pack, replacePacked, unpack } from './packed-members.ts'
import { ReplacedBuckets, type Replacement } from './replaced-buckets.ts'
import { Restatements } from './restatements.ts'

/** A group's session and its home slot. */
export type GroupRef = SessionRef

/** The numbers of shards and buckets are part of the storage format. */
export const shardCount = 64
export const bucketsPerShard = 16
export const bucketCount = shardCount * bucketsPerShard
export const groupInfoRows = 'group-info'

export const infoFields = struct({
  /** The msgid of the newest event; 0 if the group does not exist. */
  version: uint(),
  settings: groupSettings,
  owner: uid,
  memberCount: uint(),
  createdAtMs: uint(),
  dissolved: bool(),
  /** The users whose join requests are awaiting approval. */
  requests: list(uid),
  /** Slots that have ever had a member. */
  slots: list(u16())
})
export type InfoFields = ValueOf<typeof infoFields>

export const blankInfo = (): InfoFields => ({
  version: 0,
  settings: defaultGroupSettings,
  owner: '',
  memberCount: 0,
  createdAtMs: 0,
  dissolved: false,
  requests: [],
  slots: []
})

/** Whether the group was created, and has not been deleted. */
export const exists = ({ version, settings }: InfoFields): boolean =>
  version > 0 && !isDeleted(settings)

export interface InfoRow extends Row, InfoFields {
  /** The shards of the roster that may have members, ascending. */
  shards: number[]
  /** Whether the roster is stored in buckets instead of shards. Bucket keys include `area`. */
  isLarge: boolean
  area: number
}

/**
 * The buckets received so far from a base's pieces. They are kept in a separate area, and replace
 * the current roster when the last piece arrives.
 */
interface StagedRow extends Row {
  /** The `first` of the base that the buckets belong to; 0 if nothing is staged. */
  first: number
  next: number
  area: number
  /** The wall-clock time at which the latest piece arrived. */
  atMs: number
}

interface BucketRow extends Row {
  packed: Buffer
}

/** The current and former members in one row of a roster. */
export interface RosterPage {
  readonly members: Member[]
  /** The bucket at which the next page begins; undefined after the last page. */
  readonly next: number | undefined
}

interface ShardRow extends Row {
  readonly members: Map<string, Member>
}

/** Per-member state derived from a group's messages. */
export interface ActivityRow extends Row {
  /** The member's newest content message that is not deferred. */
  sentTo: number
  /** The newest messages after `sentTo` that mention the member, ascending. */
  mentions: number[]
  /**
   * The member's newest deferred messages after `sentTo`, ascending. They do not count as unread.
   */
  deferred: number[]
  /** The time of the member's newest content message in slow mode, or 0 if there is none. */
  pacedAtMs: number
}

/** The group data that only the home set stores. */
export interface HomeRow extends Row {
  invite: string
  inviteUntilMs: number
  /** The table epoch of the last introduction. It covers all slots that have not moved since. */
  introducedEpoch: number
}

/** What the home remembers about a user who is not a member. */
export interface OutsiderRow extends Row {
  /**
   * Until this wall-clock time, only an admin can make the user a member. It is `endless` after a
   * removal.
   */
  excludedUntilMs: number
  /** The wall-clock time of the user's last join request. */
  requestedAtMs: number
}

const outsiderFields = struct({ excludedUntilMs: uint(), requestedAtMs: uint() })
const shardList = list(u8())
const activityFields = struct({ sentTo: uint(), mentions: list(uint()) })
const msgidList = list(uint())
const noActivity = () => ({ sentTo: 0, mentions: [], deferred: [], pacedAtMs: 0 })
const noRoster = () => ({ shards: [], isLarge: false, area: 0 })
const stagedFields = struct({ first: uint(), next: uint(), area: uint(), atMs: uint() })
const nothingStaged = { first: 0, next: 0, area: 0, atMs: 0 }
const noRows: RowReader = { get: () => undefined }

export const shardOf = (uid: string): number => crc32OfString(uid) % shardCount

/**
 * The bucket of a user. The 16 buckets of a shard are neighbours, so a reader who pages through the
 * roster can continue when the group becomes large.
 */
export function bucketOf(uid: string): number {
  const hash = crc32OfString(uid) % bucketCount
  return (hash % shardCount) * bucketsPerShard + Math.floor(hash / shardCount)
}

/**
 * Stores group settings and rosters. Each copy derives them from its timeline, so they always match
 * its newest message. The roster is divided by a hash of the uid, so that a change writes a small
 * row and a command can compute its key. A small group uses shards. A large group uses buckets,
 * which stay encoded in memory. See docs/internals/large-groups.md.
 */
export class Groups {
  readonly infos: SlotTable<InfoRow>
  readonly activities: SlotTable<ActivityRow>
  readonly homes: SlotTable<HomeRow>
  readonly outsiders: SlotTable<OutsiderRow>
  readonly threads: Threads
  readonly replaced: ReplacedBuckets
  readonly restatements: Restatements
  readonly #staged: SlotTable<StagedRow>
  readonly #shards: SlotTable<ShardRow>
  readonly #buckets: SlotTable<BucketRow>

  constructor(catalog: RowCatalog) {
    this.threads = new Threads(catalog)
    this.replaced = new ReplacedBuckets(catalog)
    this.restatements = new Restatements(catalog)
    this.#buckets = bucketTable(catalog)
    this.#staged = stagedTable(catalog)
    this.infos = new SlotTable<InfoRow>(catalog, {
      name: groupInfoRows,
      version: 1,
      holds: 'content',
      grantsAccess: true,
      move: 'derived',
      of: rowOwners.session,
      extraBytes: ({ settings, slots, requests }) =>
        (settings.data ? 3_000 : 1_000) +
        settings.description.length +
        8 * slots.length +
        80 * requests.length,
      blank: key => ({ key, dirty: false, ...blankInfo(), ...noRoster() }),
      read: (row, reader) => {
        Object.assign(row, infoFields.read(reader), { shards: shardList.read(reader) })
        row.isLarge = reader.remaining > 0
        if (row.isLarge) row.area = reader.varint()
      },
      write: (row, writer) => {
        if (row.version === 0 && row.shards.length === 0 && !row.isLarge) return
        infoFields.write(writer, row)
        shardList.write(writer, row.shards)
        if (row.isLarge) writer.varint(row.area)
      }
    })
    this.#shards = new SlotTable<ShardRow>(catalog, {
      name: 'group-roster',
      version: 1,
      holds: 'content',
      grantsAccess: true,
      move: 'derived',
      of: rowOwners.session,
      extraBytes: row => 200 + 320 * row.members.size,
      blank: key => ({ key, dirty: false, members: new Map() }),
      read: ({ members }, reader) => {
        for (const member of memberList.read(reader)) members.set(member.uid, member)
      },
      write: ({ members }, writer) => {
        if (members.size > 0) memberList.write(writer, [...members.values()])
      }
    })
    this.activities = new SlotTable<ActivityRow>(catalog, {
      name: 'group-activity',
      version: 1,
      holds: 'content',
      grantsAccess: false,
      move: 'derived',
      of: rowOwners.session,
      extraBytes: row => 8 * (row.mentions.length + row.deferred.length),
      blank: key => ({ key, dirty: false, ...noActivity() }),
      read: (row, reader) => {
        Object.assign(row, activityFields.read(reader))
        if (reader.remaining > 0) row.pacedAtMs = reader.varint()
        if (reader.remaining > 0) row.deferred = msgidList.read(reader)
      },
      write: (row, writer) => {
        const hasMore = row.pacedAtMs + row.deferred.length > 0
        if (hasMore || row.sentTo + row.mentions.length > 0) activityFields.write(writer, row)
        if (hasMore) writer.varint(row.pacedAtMs)
        if (row.deferred.length > 0) msgidList.write(writer, row.deferred)
      }
    })
    this.homes = new SlotTable<HomeRow>(catalog, {
      name: 'group-home',
      version: 1,
      holds: 'content',
      grantsAccess: true,
      move: 'copied',
      of: rowOwners.session,
      blank: key => ({ key, dirty: false, invite: '', inviteUntilMs: 0, introducedEpoch: 0 }),
      ...storedAs(struct({ invite: inviteCode, inviteUntilMs: uint(), introducedEpoch: uint() }))
    })
    this.outsiders = new SlotTable<OutsiderRow>(catalog, {
      name: 'group-outsider',
      version: 1,
      holds: 'numbers',
      grantsAccess: true,
      move: 'copied',
      of: rowOwners.session,
      blank: key => ({ key, dirty: false, excludedUntilMs: 0, requestedAtMs: 0 }),
      read: (row, reader) => Object.assign(row, outsiderFields.read(reader)),
      write: (row, writer) => {
        if (row.excludedUntilMs > 0 || row.requestedAtMs > 0) outsiderFields.write(writer, row)
      }
    })
  }

  info(rows: RowReader, { slot, session }: GroupRef): InfoRow {
    return this.infos.ofSlot(rows, slot, session)
  }

  /** The msgid of the event that has deleted a group; 0 for any other session. */
  deletedAt(rows: RowReader, at: GroupRef): number {
    const info = isGroup(at.session) ? this.info(rows, at) : undefined
    return info !== undefined && isDeleted(info.settings) ? info.version : 0
  }

  home(rows: RowReader, { slot, session }: GroupRef): HomeRow {
    return this.homes.ofSlot(rows, slot, session)
  }

  activity(rows: RowReader, { slot, session }: GroupRef, uid: string): ActivityRow {
    return this.activities.ofSlot(rows, slot, `${session}/${uid}`)
  }

  outsider(rows: RowReader, { slot, session }: GroupRef, uid: string): OutsiderRow {
    return this.outsiders.ofSlot(rows, slot, `${session}/${uid}`)
  }

  /**
   * Returns a user's roster entry, or undefined for a user who has never been a member, or whose
   * entry was evicted.
   */
  member(rows: RowReader, group: GroupRef, uid: string): Member | undefined {
    return this.info(rows, group).isLarge
      ? findPacked(this.bucket(rows, group, bucketOf(uid)), uid)
      : this.shard(rows, group, shardOf(uid)).get(uid)
  }

  /** The current and former members in one shard. Empty for a large group. */
  shard(rows: RowReader, group: GroupRef, shard: number): ReadonlyMap<string, Member> {
    return this.#shardRow(rows, group, shard).members
  }

  /**
   * The current and former members in one bucket, packed. It is empty unless the group is large.
   */
  bucket(rows: RowReader, group: GroupRef, bucket: number): Buffer {
    return this.#bucketRow(rows, group, this.info(rows, group).area, bucket).packed
  }

  /**
   * Returns the first roster row at or after bucket `from`. Entries may be applied between pages.
   * @param hint an optional filter. Members who do not match it may be omitted.
   */
  page(rows: RowReader, group: GroupRef, from: number, hint?: MemberFilter): RosterPage {
    const { isLarge, shards } = this.info(rows, group)
    if (isLarge) {
      const members = unpack(this.bucket(rows, group, from), hint)
      return { members, next: from + 1 < bucketCount ? from + 1 : undefined }
    }
    const [shard, following] = shards.filter(shard => shard * bucketsPerShard >= from)
    const members = shard === undefined ? [] : [...this.shard(rows, group, shard).values()]
    return { members, next: following && following * bucketsPerShard }
  }

  /** Yields all current and former members. For a large group, this is too slow for one turn. */
  *members(rows: RowReader, group: GroupRef): Generator<Member, void> {
    for (let next: number | undefined = 0; next !== undefined;) {
      const page = this.page(rows, group, next)
      yield* page.members
      next = page.next
    }
  }

  put(rows: RowReader, group: GroupRef, member: Member): void {
    const info = this.info(rows, group)
    if (info.isLarge) {
      this.#putPacked(rows, group, member.uid, member)
      return
    }
    const shard = shardOf(member.uid)
    const row = this.#shardRow(rows, group, shard)
    row.members.set(member.uid, member)
    this.#shards.touch(row)
    if (info.shards.includes(shard)) return
    info.shards = [...info.shards, shard].sort((a, b) => a - b)
    this.infos.touch(info)
  }

  /** Moves the roster into buckets, or back into shards. */
  setLarge(rows: RowReader, group: GroupRef, isLarge: boolean): void {
    const info = this.info(rows, group)
    if (info.isLarge === isLarge) return
    // Only a restatement makes a large roster small again. It then replaces all members, so a
    // roster that is too large to convert in one entry is dropped.
    const isTooLarge = !isLarge && info.memberCount > 2 * groupLimits.listedMembers
    const members = isTooLarge ? [] : [...this.members(rows, group)]
    if (!isLarge) {
      this.#retire(rows, group, info.area)
      this.restatements.set(rows, group, undefined)
      this.infos.touch(Object.assign(info, noRoster()))
      for (const member of members) this.put(rows, group, member)
      return
    }
    for (const shard of info.shards) {
      const row = this.#shardRow(rows, group, shard)
      row.members.clear()
      this.#shards.touch(row)
    }
    const area = this.replaced.newArea(rows)
    this.infos.touch(Object.assign(info, { shards: [], isLarge, area }))
    const buckets = new Map<number, Member[]>()
    for (const member of members) getOrInsert(buckets, bucketOf(member.uid), () => []).push(member)
    for (const [bucket, some] of buckets) this.#setBucket(rows, group, area, bucket, pack(some))
  }

  staged(rows: RowReader, group: GroupRef): Readonly<StagedRow> {
    return this.#stagedRow(rows, group)
  }

  /**
   * Stores the next base piece's buckets in the staging area, where readers cannot see them yet.
   */
  stage(
    rows: RowReader,
    group: GroupRef,
    piece: Pick<StagedRow, 'first' | 'atMs'>,
    buckets: readonly Buffer[]
  ): void {
    const row = Object.assign(this.#stagedRow(rows, group), piece)
    row.area ||= this.replaced.newArea(rows)
    this.#staged.touch(row)
    for (const packed of buckets) {
      this.#setBucket(rows, group, row.area, row.next++, packed)
    }
  }

  /**
   * Makes the staged area the group's roster. Only the number of the area changes, so the cost does
   * not depend on the number of members.
   */
  installStaged(rows: RowReader, group: GroupRef, fields: InfoFields): void {
    const info = this.info(rows, group)
    // A small roster has no area to delete. The empty area 0 is queued anyway, because the queue
    // also adds the new members to the indexes.
    if (!info.isLarge && isGroup(group.session)) this.#retire(rows, group, 0)
    this.clear(rows, group)
    const staged = this.#stagedRow(rows, group)
    const slots = [...fields.slots]
    this.infos.touch(Object.assign(info, fields, { slots, isLarge: true, area: staged.area }))
    this.#staged.touch(Object.assign(staged, nothingStaged))
  }

  discardStaged(rows: RowReader, group: GroupRef): void {
    const staged = this.#stagedRow(rows, group)
    if (staged.first === 0) return
    this.#retire(rows, group, staged.area)
    this.#staged.touch(Object.assign(staged, nothingStaged))
  }

  /** Takes the next bucket from the queue `replaced`, and deletes its row in the former area. */
  takeReplaced(rows: RowReader): Replacement | undefined {
    const item = this.replaced.take(rows)
    if (!item?.area) return item
    const before = this.#bucketRow(rows, item, item.area, item.bucket).packed
    this.#setBucket(rows, item, item.area, item.bucket, noMembers)
    return { ...item, before }
  }

  /**
   * Replaces one bucket. Its members' other rows are updated later; see `replaced`.
   * @returns false if the bucket is unchanged.
   */
  replaceBucket(rows: RowReader, group: GroupRef, bucket: number, packed: Buffer): boolean {
    const { slot, session } = group
    const before = this.bucket(rows, group, bucket)
    if (before.equals(packed)) return false
    this.#setBucket(rows, group, this.info(rows, group).area, bucket, packed)
    // A base's members are not indexed, so its previously empty buckets need no correction.
    if (before.length > 0 || isGroup(session))
      this.replaced.add(rows, { slot, session, bucket, before })
    return true
  }

  /** Deletes all data about a user. */
  forget(rows: RowReader, group: GroupRef, uid: string): void {
    if (this.info(rows, group).isLarge) this.#putPacked(rows, group, uid, undefined)
    else {
      const row = this.#shardRow(rows, group, shardOf(uid))
      row.members.delete(uid)
      this.#shards.touch(row)
    }
    this.forgetActivity(rows, group, uid)
  }

  /** Deletes a user's data, except for the roster entry. */
  forgetActivity(rows: RowReader, group: GroupRef, uid: string): void {
    const { area } = this.#stagedRow(rows, group)
    // If the user is in a staged bucket, the same base piece also delivered the user's activity and
    // threads. Keep these rows, because they belong to the new roster.
    if (area > 0 && findPacked(this.#bucketRow(rows, group, area, bucketOf(uid)).packed, uid))
      return
    this.threads.forget(rows, group, uid)
    const activity = this.activity(noRows, group, uid)
    this.activities.touch(Object.assign(activity, noActivity()))
  }

  /** Deletes all derived rows. A large roster's rows are deleted later; see `replaced`. */
  clear(rows: RowReader, group: GroupRef): void {
    const { isLarge, area } = this.info(rows, group)
    if (isLarge) this.#retire(rows, group, area)
    else for (const { uid } of [...this.members(rows, group)]) this.forget(rows, group, uid)
    this.restatements.set(rows, group, undefined)
    this.threads.forget(rows, group, allMembers)
    this.infos.touch(Object.assign(this.info(rows, group), blankInfo(), noRoster()))
  }

  #putPacked(rows: RowReader, group: GroupRef, uid: string, member: Member | undefined): void {
    const bucket = bucketOf(uid)
    const packed = replacePacked(this.bucket(rows, group, bucket), uid, member)
    this.#setBucket(rows, group, this.info(rows, group).area, bucket, packed)
  }

  #retire(rows: RowReader, { slot, session }: GroupRef, area: number): void {
    this.replaced.add(rows, { slot, session, bucket: bucketCount - 1, before: noMembers, area })
  }

  #setBucket(rows: RowReader, group: GroupRef, area: number, bucket: number, packed: Buffer): void {
    const row = this.#bucketRow(rows, group, area, bucket)
    if (row.packed.length + packed.length === 0) return
    this.#buckets.touch(Object.assign(row, { packed: platformBytes.own(packed) }))
  }

  #stagedRow(rows: RowReader, { slot, session }: GroupRef): StagedRow {
    return this.#staged.ofSlot(rows, slot, session)
  }

  #shardRow(rows: RowReader, { slot, session }: GroupRef, shard: number): ShardRow {
    return this.#shards.ofSlot(rows, slot, `${session}/${shard}`)
  }

  #bucketRow(
    rows: RowReader,
    { slot, session }: GroupRef,
    area: number,
    bucket: number
  ): BucketRow {
    return this.#buckets.ofSlot(rows, slot, `${session}/${area}/${bucket}`)
  }
}

function bucketTable(catalog: RowCatalog): SlotTable<BucketRow> {
  return new SlotTable<BucketRow>(catalog, {
    name: 'group-bucket',
    version: 1,
    holds: 'copies',
    grantsAccess: true,
    move: 'derived',
    of: rowOwners.session,
    extraBytes: row => 100 + row.packed.length,
    blank: key => ({ key, dirty: false, packed: noMembers }),
    read: (row, reader) => {
      row.packed = Buffer.from(reader.raw(reader.remaining))
    },
    write: ({ packed }, writer) => writer.raw(packed)
  })
}

function stagedTable(catalog: RowCatalog): SlotTable<StagedRow> {
  return new SlotTable<StagedRow>(catalog, {
    name: 'group-staged',
    version: 1,
    holds: 'copies',
    grantsAccess: false,
    move: 'derived',
    of: rowOwners.session,
    blank: key => ({ key, dirty: false, ...nothingStaged }),
    read: (row, reader) => Object.assign(row, stagedFields.read(reader)),
    write: (row, writer) => {
      if (row.first > 0) stagedFields.write(writer, row)
    }
  })
}
