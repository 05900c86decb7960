/* Turns the keys in a slot's write log into responses for its new set. See `SlotSource`. */

import { isGroup } from '@ringset/protocol'
import type { WriteLogCursor } from '@ringset/protocol/packets'
import type { KernelHost } from '../leader/host.ts'
import type { WriteLogHead } from '../state/moves/write-log.ts'
import { slotRowName } from '../state/rows/row-keys.ts'
import { membersIn } from '../state/sessions/members.ts'
import type { Answer } from './move-term.ts'

/** Each key costs a point read in this turn of the event loop. */
const pageKeys = 512
/** A slot is not sealed while more changes than this remain to be copied. */
const sealBacklogMax = 1_024
/** The approximate size of a session's state, without its name. */
export const sessionStateBytes = 48

/** Whether a reader can continue at this cursor, or must copy the whole slot. */
export function canContinue(head: WriteLogHead, { log, position }: WriteLogCursor): boolean {
  return log === head.id && head.count - position <= head.capacity
}

/** Whether so few changes remain that the slot may be sealed. */
export function isNearEnd(head: WriteLogHead | undefined, cursor: WriteLogCursor): boolean {
  if (head?.id !== cursor.log) return false
  return head.end - cursor.position <= Math.min(sealBacklogMax, head.capacity / 4)
}

/**
 * Reads the current values for a page of keys. A deleted row has an empty value.
 * @returns the rows, the names of the sessions, and the position after the page.
 */
export function readChanges(
  host: KernelHost,
  slot: number,
  range: { readonly from: number; readonly to: number; readonly maxBytes: number }
): { rows: Answer['rows']; sessions: string[]; position: number } {
  const { machine } = host
  const page = { rows: [] as Answer['rows'], sessions: [] as string[], position: range.from }
  const seen = new Set<string>()
  let sizeBytes = 0
  for (const key of machine.writeLog.keys(host.rows, slot, range.from, range.to)) {
    if (!seen.has(key) && (seen.size === pageKeys || sizeBytes >= range.maxBytes)) break
    page.position++
    if (seen.size === seen.add(key).size) continue
    const { kind, id } = slotRowName(key)
    if (machine.catalog.slotRows(kind).kind.move === 'session') {
      if (movesWith(host, slot, id)) page.sessions.push(id)
      sizeBytes += id.length + sessionStateBytes
    } else {
      const value = host.rows.get(key) ?? Buffer.alloc(0)
      page.rows.push({ key, value })
      sizeBytes += key.length + value.length
    }
  }
  return page
}

/** Whether the slot is the session's home, or has it in the index of one of its users. */
function movesWith({ machine, rows }: KernelHost, slot: number, session: string): boolean {
  const row = machine.sessions.at(rows, session)
  if (row.slot === slot) return row.latest > 0 || row.localMembers !== 0
  if (isGroup(session)) return machine.copies.isNeededBy(rows, slot, session)
  return (row.localMembers & membersIn(session, slot, machine.ownership.space(rows))) !== 0
}
