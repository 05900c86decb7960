import type { Summary } from '@ringset/protocol/content'
import { groupLimits, memberCountChange } from '@ringset/protocol/packets'
import type { Group, GroupEvent, GroupInfo, GroupMember, MemberQuery } from '../groups/group-api.ts'
import { infoAfter, membersAfter, sortedMembers } from '../groups/group-info.ts'
import { changesMembership, withFacts } from '../groups/group-state.ts'
import type { CallOptions } from '../message-api.ts'
import { LiveReceipts } from './live-receipts.ts'
import { RepeatedRead } from './repeated-read.ts'

/** The number of recent events kept, so that they can be reapplied on top of an older response. */
const keptEvents = 200

/** Tracks an open conversation's group, and optionally its members, by applying group events. */
export class LiveGroup {
  info: GroupInfo | undefined
  members: readonly GroupMember[] | undefined
  readonly read: RepeatedRead
  readonly receipts: LiveReceipts
  readonly #group: Group
  readonly #signal: AbortSignal
  readonly #onChange: () => void
  #events: readonly GroupEvent[] = []
  #uid = ''
  #followsMembers = false
  /** The cursor of the next member page for `loadMore`. */
  #next: number | undefined
  /** Counts the user's joins and leaves. A read is outdated if the count changes meanwhile. */
  #membershipChanges = 0

  constructor(group: Group, signal: AbortSignal, onChange: () => void) {
    this.#group = group
    this.#signal = signal
    this.#onChange = onChange
    this.read = new RepeatedRead(signal, onChange)
    this.receipts = new LiveReceipts(group, signal, onChange)
  }

  refresh(): Promise<void> {
    return this.read.run(async () => {
      const changes = this.#membershipChanges
      const info = await this.#group.info({ signal: this.#signal }).catch(error => {
        // The group may have been closed while the user was viewing it as a non-member.
        if (error.code === 'NOT_MEMBER' && this.info?.state === 'none') this.info = undefined
        throw error
      })
      // If the membership changed meanwhile, another read is already queued.
      if (changes !== this.#membershipChanges) return
      // A user outside the group gets no version, and the response is newer than all events.
      const events = info.version === 0 ? [] : this.#events
      this.info = events.reduce((last, event) => infoAfter(last, event, this.#uid), info)
      this.receipts.refresh(this.info)
      const lacksMembers = this.#followsMembers && !this.members && this.info.state === 'member'
      if (lacksMembers) await this.#readMembers({ signal: this.#signal })
    })
  }

  async loadMembers(options: CallOptions): Promise<void> {
    this.#followsMembers = true
    try {
      await this.#readMembers(options)
    } catch (error) {
      // `refresh` retries the read until the cluster answers.
      if (!options.signal?.aborted) void this.refresh()
      throw error
    }
  }

  /** Adds matching members to a large group's list or, without a filter, the next page. */
  async loadMore(query: MemberQuery): Promise<void> {
    const isSearch = query.prefix !== undefined || query.uids !== undefined
    if (this.members === undefined || (!isSearch && this.#next === undefined)) return
    await this.#read({ signal: this.#signal }, async () => {
      const found = isSearch
        ? await this.#group.members({ ...query, limit: groupLimits.changeUsers })
        : await this.#page(this.#next, query)
      return [...found, ...(this.members ?? [])]
    })
  }

  /** For a large group, reads only the admins and the first page. */
  #readMembers(options: CallOptions): Promise<void> {
    const { listedMembers, pageMembers } = groupLimits
    return this.#read(options, async () => {
      const isLarge = (this.info?.memberCount ?? 0) > listedMembers
      this.#next = 0
      const some = isLarge
        ? await this.#page(0, options)
        : await this.#group.members({ ...options, limit: listedMembers })
      if (!isLarge && some.length < listedMembers) {
        this.#next = undefined
        return some
      }
      const admins = await this.#group.members({ ...options, only: 'admins', limit: pageMembers })
      return [...admins, ...some]
    })
  }

  async #page(after: number | undefined, options: CallOptions): Promise<readonly GroupMember[]> {
    const { members, next } = await this.#group.memberPage({ ...options, after })
    this.#next = next
    return members
  }

  /** @param read fetches members. Earlier entries win when deduplicating and truncating. */
  async #read(options: CallOptions, read: () => Promise<readonly GroupMember[]>): Promise<void> {
    const after = this.#events.at(-1)?.msgid ?? 0
    const changes = this.#membershipChanges
    const byUid = new Map<string, GroupMember>()
    for (const member of await read()) {
      if (byUid.size < groupLimits.listedMembers && !byUid.has(member.uid))
        byUid.set(member.uid, member)
    }
    if (changes !== this.#membershipChanges) return await this.#readMembers(options)
    this.members = this.#events
      .filter(({ msgid }) => msgid > after)
      .reduce(membersAfter, sortedMembers(byUid.values()))
    this.#onChange()
  }

  summarized(msgid: number, { covers, group }: Summary, uid: string): void {
    const { info } = this
    if (info === undefined || group === undefined || msgid <= info.version) return
    this.info = { ...withFacts(info, group, uid), owner: group.owner }
    this.#onChange()
    if (covers === 'unlisted' || info.role !== this.info.role) void this.refresh()
  }

  received(event: GroupEvent, uid: string): void {
    const { info, members } = this
    this.#uid = uid
    this.#events = [...this.#events.slice(1 - keptEvents), event]
    this.info = info && infoAfter(info, event, uid)
    this.members = members && membersAfter(members, event).slice(0, groupLimits.listedMembers)
    if (memberCountChange(event) < 0) this.receipts.remove(event.uids)
    if (info?.memberCount !== this.info?.memberCount) this.receipts.refresh(this.info)
    // Drop the member list, because the user missed the events that occurred while they were not a
    // member.
    if (changesMembership(event, uid)) {
      this.members = undefined
      this.#membershipChanges++
    } else if (info?.role === this.info?.role && event.settings.adding === undefined) return
    // Refresh, because join requests and the invitation are visible only to some roles.
    void this.refresh()
  }
}
