import { isGroup, parseSession } from '@ringset/protocol'
import type { Rows } from '@ringset/raft'
import { type SlotSpace, slotOfKey } from '@ringset/routing-table'
import type { AppliedEntry } from '../commands/command.ts'
import type { CountersTable } from '../counters.ts'
import type { Ownership } from '../ownership.ts'
import type { MessageEffects } from '../rules.ts'
import type { SessionRow, Sessions } from './sessions.ts'
import type { UserIndex } from './user-index.ts'

interface Tables {
  readonly ownership: Ownership
  readonly sessions: Sessions
  readonly users: UserIndex
  readonly counters: CountersTable
  readonly rules: { readonly effects: Pick<MessageEffects, 'reordered' | 'userAdded'> }
}

/** Tracks which members of a direct session belong to this set and have it in their index. */
export class Members {
  readonly #tables: Tables

  constructor(tables: Tables) {
    this.#tables = tables
  }

  /**
   * Adds the session to the index of those `localMembers` that do not have it yet.
   * @returns false if it was already in all their indexes.
   */
  index(entry: AppliedEntry, row: SessionRow, localMembers: number): boolean {
    if ((localMembers & ~row.localMembers) === 0 || isGroup(row.session)) return false
    const { sessions, users, counters, rules } = this.#tables
    const { rows, space } = entry
    sessions.touch(row)
    rules.effects.reordered(row)
    const parts = parseSession(row.session)
    const members = parts.type === 'p2p' ? parts.members : []
    for (const [i, uid] of members.entries()) {
      const bit = 1 << i
      if ((localMembers & bit) === 0 || (row.localMembers & bit) !== 0) continue
      row.localMembers |= bit
      // A conversation with oneself has the same member twice.
      if (i > 0 && members[0] === uid && (row.localMembers & 1) !== 0) continue
      if (!users.add(rows, slotOfKey(uid, space), uid, row.session)) continue
      counters.add(rows, 'users', 1)
      rules.effects.userAdded(entry, uid)
    }
    return true
  }

  /**
   * Returns a bitmask of the members whose slots this set owns, and for whom its data is therefore
   * authoritative. The row may still name members whose move here was aborted.
   */
  owned(rows: Rows, session: string, space: SlotSpace): number {
    const parts = parseSession(session)
    let bits = 0
    if (parts.type !== 'p2p') return bits
    for (const [i, uid] of parts.members.entries()) {
      const state = this.#tables.ownership.state(rows, slotOfKey(uid, space))
      if (state === 'owned' || state === 'sealed') bits |= 1 << i
    }
    return bits
  }

  /** Whether one of these members is moving to another set, which has the member's data already. */
  sealed(rows: Rows, session: string, members: number, space: SlotSpace): boolean {
    const { ownership } = this.#tables
    if (members === 0 || ownership.count(rows, 'sealed') === 0) return false
    const parts = parseSession(session)
    if (parts.type !== 'p2p') return false
    return parts.members.some((uid, i) => {
      const sealed = ownership.state(rows, slotOfKey(uid, space)) === 'sealed'
      return sealed && (members & (1 << i)) !== 0
    })
  }

  /**
   * Whether the session is new to a member who is moving away, and whose index has therefore
   * already been copied.
   */
  leaving(rows: Rows, row: SessionRow, localMembers: number, space: SlotSpace): boolean {
    const arriving = localMembers & ~row.localMembers
    return arriving !== 0 && this.sealed(rows, row.session, arriving, space)
  }
}

/** Returns a bitmask in which bit i is set if member i of the session belongs to the slot. */
export function membersIn(session: string, slot: number, space: SlotSpace): number {
  const parts = parseSession(session)
  let bits = 0
  if (parts.type !== 'p2p') return bits
  for (const [i, uid] of parts.members.entries()) {
    if (slotOfKey(uid, space) === slot) bits |= 1 << i
  }
  return bits
}
