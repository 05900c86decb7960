import { type SlotSpace, slotFamily, slotOfKey } from '@ringset/routing-table'
import type { Host } from '#conversation/host.ts'
import { formerMembersPerBucket, formerMembersPerShard } from '../state/group-events.ts'
import type { GroupRef } from '../state/groups.ts'
import { isPresent } from '../state/member.ts'

/** The number of a large group's members read per call. Each row also costs `rowCost` members. */
const membersPerCall = 2_048
const rowCost = 4

/** The slots of the roster members that have been read so far. */
interface Count {
  readonly splitCount: number
  readonly slots: Set<number>
  /** The next roster bucket to read, or undefined once the whole roster has been read. */
  next: number | undefined
  /** Whether the roster may have evicted former members whose sets still have copies. */
  mayLackMembers: boolean
}

/**
 * Finds the slots whose sets need a group's messages. The group lists the slots that its members
 * had when they joined. After a split that list is no longer exact, so the roster is read instead.
 */
export class MemberSlots {
  readonly #host: Host
  /** Keyed by the group's cached row, so the row cache also bounds the size of this map. */
  readonly #counts = new WeakMap<object, Count>()

  constructor(host: Host) {
    this.#host = host
  }

  /** Returns the slots of all current and former members, and possibly others in their families. */
  of(group: GroupRef): Iterable<number> {
    const { env, machine, rows } = this.#host
    const table = env.table().table!
    const info = machine.groups.info(rows, group)
    if (table.splits === undefined) return info.slots
    let count = this.#counts.get(info)
    if (count?.splitCount !== table.splits.length) {
      count = { splitCount: table.splits.length, slots: new Set(), next: 0, mayLackMembers: false }
      this.#counts.set(info, count)
    }
    this.#continue(count, group, info.isLarge, table)
    if (count.next === undefined && !count.mayLackMembers) return count.slots
    return new Set(info.slots.flatMap(slot => slotFamily(slot, table)))
  }

  /** Records that `uids` joined or left. Undefined means that any member may have changed. */
  membersChanged(group: GroupRef, uids: readonly string[] | undefined): void {
    const { env, machine, rows } = this.#host
    const { table } = env.table()
    if (table?.splits === undefined) return
    const info = machine.groups.info(rows, group)
    if (uids === undefined) this.#counts.delete(info)
    else for (const uid of uids) this.#counts.get(info)?.slots.add(slotOfKey(uid, table))
  }

  #continue(count: Count, group: GroupRef, isLarge: boolean, space: SlotSpace): void {
    const { machine, rows } = this.#host
    const formerMax = isLarge ? formerMembersPerBucket : formerMembersPerShard
    for (let work = 0; count.next !== undefined && (!isLarge || work < membersPerCall);) {
      const { members, next } = machine.groups.page(rows, group, count.next)
      for (const { uid } of members) count.slots.add(slotOfKey(uid, space))
      // Check against half the limit. Rejoins lower the former-member count, so a row below the
      // limit may still have evicted former members.
      count.mayLackMembers ||= 2 * members.filter(one => !isPresent(one)).length >= formerMax
      count.next = next
      work += rowCost + members.length
    }
  }
}
