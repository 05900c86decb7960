import { isGroup } from '@ringset/protocol'
import {
  getMessage,
  groupPrefix,
  isCopied,
  membersIn,
  msgidsOf,
  type RouterState,
  type RowReader,
  slotRowName
} from '@ringset/router/rows'
import { type SlotSpace, slotOfKey } from '@ringset/routing-table'
import { freshState } from './router-rows.ts'

/** All rows of a group, by their stored keys. */
export type GroupRows = ReadonlyMap<string, Buffer>

interface Side {
  readonly state: RouterState
  readonly rows: RowReader
}

function sideOf(stored: GroupRows): Side {
  const state = freshState()
  return { state, rows: { get: key => stored.get(state.keys.of(key)) } }
}

/**
 * Compares what the old set had of some slots at their seal with what the new set has when it
 * declares them imported. Rows that are copied must be equal. Each session that moves must have
 * arrived with all its messages and the read state of the slots' users.
 * @returns the first difference, if there is one.
 */
export function handoverFault(
  slots: readonly number[],
  sealed: GroupRows,
  imported: GroupRows
): string | undefined {
  const [from, to] = [sideOf(sealed), sideOf(imported)]
  const space = from.state.ownership.space(from.rows)
  for (const key of new Set([...sealed.keys(), ...imported.keys()])) {
    if (key >= groupPrefix) continue
    const { slot: prefix, kind, id } = slotRowName(key)
    const { of, move } = from.state.catalog.slotRows(kind).kind
    if (move === 'session' && sealed.has(key)) {
      for (const slot of slots) {
        const fault = sessionFault(from, to, { slot, session: id, space })
        if (fault !== undefined) return `${id} of slot ${slot} ${fault}`
      }
    }
    if (!isCopied(move)) continue
    const slot = of === 'slot' ? prefix : slotOfKey(of.nameOf(id), space)
    const fault = slots.includes(slot) && rowFault(sealed.get(key), imported.get(key))
    if (fault) return `${JSON.stringify(key)} of slot ${slot} ${fault}`
  }
  return undefined
}

function rowFault(sealed: Buffer | undefined, imported: Buffer | undefined): string | undefined {
  if (sealed === undefined) return 'is not in the old set'
  if (imported === undefined) return 'is missing'
  return sealed.equals(imported) ? undefined : 'has another value'
}

function sessionFault(
  from: Side,
  to: Side,
  { slot, session, space }: { slot: number; session: string; space: SlotSpace }
): string | undefined {
  const old = from.state.sessions.at(from.rows, session)
  const members = old.localMembers & membersIn(session, slot, space)
  const isHome = old.slot === slot
  const isNeeded = isGroup(session) && from.state.copies.isNeededBy(from.rows, slot, session)
  if (!isHome && !isNeeded && members === 0) return undefined
  const row = to.state.sessions.get(to.rows, old.slot, session)
  // The new set does not extend a session whose home it has just handed over itself.
  const isFrozen = to.state.ownership.state(to.rows, old.slot) === 'sealed'
  if (isHome ? row.latest !== old.latest : row.latest < old.latest && !isFrozen)
    return `ends at ${row.latest}, not at ${old.latest}`
  if (isHome && row.senders !== old.senders) return 'has other deduplication data'
  if ((row.localMembers & members) !== members) return 'lacks its member'
  const last = Math.min(old.latest, row.latest)
  for (const msgid of msgidsOf(
    from.rows,
    old.slot,
    session,
    last,
    Math.max(old.first, row.first)
  )) {
    if (getMessage(to.rows, old.slot, session, msgid) === undefined) return `lacks message ${msgid}`
  }
  for (const [i, { readTo, seen, deliveredTo }] of old.state.members.entries()) {
    const member = row.state.members[i]!
    const isBehind =
      member.readTo < readTo || member.seen < seen || member.deliveredTo < deliveredTo
    if ((members & (1 << i)) !== 0 && isBehind) return `has an older read state of member ${i}`
  }
  return undefined
}
