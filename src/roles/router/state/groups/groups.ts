import { crc32OfString } from '../../../../base/crc32.ts'
import { bool, list, struct, u8, u16, uint, type ValueOf } from '../../../../base/fields.ts'
import { defaultGroupSettings } from '../../../../protocol/group-settings.ts'
import { groupSettings, inviteCode } from '../../../../protocol/packets/group-layouts.ts'
import { uid } from '../../../../protocol/packets/layouts.ts'
import { type Row, type RowCatalog, storedAs } from '../rows/row-kind.ts'
import { type RowReader, SlotTable } from '../rows/row-table.ts'
import type { SessionRef } from '../sessions/timelines.ts'
import { allMembers, Threads } from '../threads/threads.ts'
import { type Member, memberList } from './member.ts'

/** A group: its session, and the home slot of that. */
export type GroupRef = SessionRef

/** Part of the storage format. */
export const shardCount = 64
export const groupInfoRows = 'group-info'

export const infoFields = struct({
  /** The msgid of the newest event; 0 = the group does not exist. */
  version: uint(),
  settings: groupSettings,
  owner: uid,
  memberCount: uint(),
  createdAtMs: uint(),
  dissolved: bool(),
  /** Users who wait for approval. */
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

export interface InfoRow extends Row, InfoFields {
  /** The shards of the roster that may have members, ascending. */
  shards: number[]
}

interface ShardRow extends Row {
  readonly members: Map<string, Member>
}

/** What the messages of a group say about one member. */
export interface ActivityRow extends Row {
  /** The member's newest content message. */
  sentTo: number
  /** The newest messages after it that mention the member, ascending. */
  mentions: number[]
}

/** The data of a group that only its home has. */
export interface HomeRow extends Row {
  invite: string
  inviteUntilMs: number
  /** The members of all slots that have not moved since this table epoch were introduced. */
  introducedEpoch: number
}

/** What the home remembers about a user who is not a member. */
export interface OutsiderRow extends Row {
  /** Wall clock. Until then only an admin can make the user a member; `endless` after a removal. */
  excludedUntilMs: number
  /** Wall clock of the last request to join. */
  requestedAtMs: number
}

const outsiderFields = struct({ excludedUntilMs: uint(), requestedAtMs: uint() })
const shardList = list(u8())
const activityFields = struct({ sentTo: uint(), mentions: list(uint()) })
const noRows: RowReader = { get: () => undefined }

export const shardOf = (uid: string): number => crc32OfString(uid) % shardCount

/**
 * The settings and the roster of groups. Each copy derives them from its timeline, so they always
 * match its newest message (ADR 82). The roster is divided by a hash of the uid, so that a change
 * writes a small row and a command can compute its key.
 */
export class Groups {
  readonly infos: SlotTable<InfoRow>
  readonly activities: SlotTable<ActivityRow>
  readonly homes: SlotTable<HomeRow>
  readonly outsiders: SlotTable<OutsiderRow>
  readonly threads: Threads
  readonly #shards: SlotTable<ShardRow>

  constructor(catalog: RowCatalog) {
    this.threads = new Threads(catalog)
    this.infos = new SlotTable<InfoRow>(catalog, {
      name: groupInfoRows,
      version: 1,
      move: 'derived',
      extraBytes: ({ settings, slots, requests }) =>
        1_000 + settings.description.length + 8 * slots.length + 80 * requests.length,
      blank: key => ({ key, dirty: false, ...blankInfo(), shards: [] }),
      read: (row, reader) => {
        Object.assign(row, infoFields.read(reader), { shards: shardList.read(reader) })
      },
      write: (row, writer) => {
        if (row.version === 0 && row.shards.length === 0) return
        infoFields.write(writer, row)
        shardList.write(writer, row.shards)
      }
    })
    this.#shards = new SlotTable<ShardRow>(catalog, {
      name: 'group-roster',
      version: 1,
      move: 'derived',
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
      move: 'derived',
      extraBytes: row => 8 * row.mentions.length,
      blank: key => ({ key, dirty: false, sentTo: 0, mentions: [] }),
      read: (row, reader) => Object.assign(row, activityFields.read(reader)),
      write: (row, writer) => {
        if (row.sentTo > 0 || row.mentions.length > 0) activityFields.write(writer, row)
      }
    })
    this.homes = new SlotTable<HomeRow>(catalog, {
      name: 'group-home',
      version: 1,
      move: 'copied',
      blank: key => ({ key, dirty: false, invite: '', inviteUntilMs: 0, introducedEpoch: 0 }),
      ...storedAs(struct({ invite: inviteCode, inviteUntilMs: uint(), introducedEpoch: uint() }))
    })
    this.outsiders = new SlotTable<OutsiderRow>(catalog, {
      name: 'group-outsider',
      version: 1,
      move: 'copied',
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

  home(rows: RowReader, { slot, session }: GroupRef): HomeRow {
    return this.homes.ofSlot(rows, slot, session)
  }

  activity(rows: RowReader, { slot, session }: GroupRef, uid: string): ActivityRow {
    return this.activities.ofSlot(rows, slot, `${session}/${uid}`)
  }

  outsider(rows: RowReader, { slot, session }: GroupRef, uid: string): OutsiderRow {
    return this.outsiders.ofSlot(rows, slot, `${session}/${uid}`)
  }

  /** Undefined for a user who has never been a member, or who is forgotten. */
  member(rows: RowReader, group: GroupRef, uid: string): Member | undefined {
    return this.shard(rows, group, shardOf(uid)).get(uid)
  }

  /** The present and former members in one shard. */
  shard(rows: RowReader, group: GroupRef, shard: number): ReadonlyMap<string, Member> {
    return this.#shardRow(rows, group, shard).members
  }

  /** All present and former members. */
  *members(rows: RowReader, group: GroupRef): Generator<Member, void> {
    for (const shard of this.info(rows, group).shards) {
      yield* this.shard(rows, group, shard).values()
    }
  }

  put(rows: RowReader, group: GroupRef, member: Member): void {
    const shard = shardOf(member.uid)
    const row = this.#shardRow(rows, group, shard)
    row.members.set(member.uid, member)
    this.#shards.touch(row)
    const info = this.info(rows, group)
    if (info.shards.includes(shard)) return
    info.shards = [...info.shards, shard].sort((a, b) => a - b)
    this.infos.touch(info)
  }

  /** Deletes all data about a user. */
  forget(rows: RowReader, group: GroupRef, uid: string): void {
    const row = this.#shardRow(rows, group, shardOf(uid))
    row.members.delete(uid)
    this.#shards.touch(row)
    this.threads.forget(rows, group, uid)
    const activity = this.activity(noRows, group, uid)
    this.activities.touch(Object.assign(activity, { sentTo: 0, mentions: [] }))
  }

  /** Deletes all derived rows. */
  clear(rows: RowReader, group: GroupRef): void {
    for (const { uid } of [...this.members(rows, group)]) this.forget(rows, group, uid)
    this.threads.forget(rows, group, allMembers)
    this.infos.touch(Object.assign(this.info(rows, group), blankInfo(), { shards: [] }))
  }

  #shardRow(rows: RowReader, { slot, session }: GroupRef, shard: number): ShardRow {
    return this.#shards.ofSlot(rows, slot, `${session}/${shard}`)
  }
}
