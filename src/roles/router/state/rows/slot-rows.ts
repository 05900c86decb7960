import { ByteReader } from '../../../../base/bytes.ts'
import { assert } from '../../../../base/errors.ts'
import type { ValueOf } from '../../../../base/fields.ts'
import { breakMessage, eraMessages } from '../../../../protocol/eras.ts'
import type { SlotSpace } from '../../../../protocol/table/slot-of.ts'
import type { Rows } from '../../../../raft/replica/state-machine.ts'
import { layouts } from '../commands.ts'
import type { MachineListener } from '../machine-listener.ts'
import type { RouterMachine } from '../router-machine.ts'
import { membersIn } from '../sessions/members.ts'
import { stateMessage, takeCounts, takeMembers } from '../sessions/session-state.ts'
import type { SessionRow } from '../sessions/sessions.ts'
import { encodeMessage, firstMessage, getMessage, putMessage } from '../sessions/timelines.ts'
import { slotPrefix } from './row-keys.ts'

/** Kinds of rows of a slot, in the order of their keys. */
export type SlotRowKind =
  | 'access'
  | 'dedup'
  | 'era'
  | 'presence'
  | 'sequence'
  | 'session'
  | 'timeline'
  | 'user'
  | 'user-page'

/** A slot that comes to this set, and the epoch of its move. */
export interface ArrivingSlot {
  readonly slot: number
  readonly move: number
}

/** A session as known to the set that a slot leaves. */
export type MovedSession = ValueOf<typeof layouts.importSessions>['sessions'][number]

export interface SlotRowName {
  readonly slot: number
  readonly kind: SlotRowKind
  /** The part of the key after the kind. */
  readonly id: string
}

/** Splits the key of a slot's row. */
export function slotRowName(key: string): SlotRowName {
  const at = key.indexOf('/', 5)
  const slot = Number.parseInt(key.slice(0, 4), 16)
  return { slot, kind: key.slice(5, at) as SlotRowKind, id: key.slice(at + 1) }
}

/** How often the slot was recovered from a lost set, as a varint; missing if never. */
export const eraKey = (slot: number): string => `${slotPrefix(slot)}/era/count`

export const sessionKey = (slot: number, session: string): string =>
  `${slotPrefix(slot)}/session/${session}`

/** The changes that log entries make to rows of moving slots. */
export class SlotRows {
  readonly #machine: RouterMachine
  readonly #listener: MachineListener

  constructor(machine: RouterMachine, listener: MachineListener) {
    this.#machine = machine
    this.#listener = listener
  }

  step(reader: ByteReader, rows: Rows, slotCount: number): { done: boolean } {
    const { step, slot, move, epoch } = layouts.slotStep.read(reader)
    const done = this.#machine.ownership.step(rows, slotCount, slot, step, move, epoch)
    // A lost set may have announced messages that were lost with it.
    if (done && step === 'take') this.#machine.gaps.closeHome(rows, slot)
    return { done }
  }

  /** Messages are imported before their session. They are invisible until then. */
  importMessages(reader: ByteReader, rows: Rows): { done: boolean } {
    const command = layouts.importMessages.read(reader)
    const done = this.#arriving(rows, command)
    if (!done) return { done }
    for (const { slot, session, msgid, message } of command.messages) {
      if (msgid <= this.#machine.sessions.get(rows, slot, session).latest) continue
      putMessage(rows, slot, session, msgid, Buffer.from(message))
    }
    return { done }
  }

  /**
   * Imports sessions of the slot, and copies of its users. An existing copy is extended; for a
   * session whose home is here only the new member is added.
   */
  importSessions(reader: ByteReader, rows: Rows, space: SlotSpace): { done: boolean } {
    const command = layouts.importSessions.read(reader)
    const done = this.#arriving(rows, command)
    if (!done) return { done }
    for (const moved of command.sessions) {
      const row = this.#machine.sessions.get(rows, moved.slot, moved.session)
      const state = this.#machine.ownership.state(rows, moved.slot)
      if (state !== 'owned' && state !== 'sealed') this.#extend(rows, row, moved)
      const arriving = membersIn(row.session, command.slot, space)
      const { localMembers } = row
      row.localMembers |= arriving
      const owned = this.#machine.members.owned(rows, row.session, space)
      if (takeMembers(row, moved.state, arriving, owned)) {
        this.#machine.changed(row, localMembers)
      }
      this.#machine.sessions.touch(row)
    }
    return { done }
  }

  /** Users wait for this, so only messages that are new to a member here are read. */
  #extend(rows: Rows, row: SessionRow, { latest, state }: MovedSession): void {
    const { slot, session } = row
    if (latest <= row.latest) return
    if (row.latest === 0) {
      row.first = 1
      this.#count(rows, 0, 1)
    }
    if (row.localMembers === 0) {
      const there = getMessage(rows, slot, session, latest) !== undefined
      assert(there, 'messages are imported before their session', { latest })
      row.latest = latest
      takeCounts(row, state)
    }
    while (row.latest < latest) {
      const next = firstMessage(rows, slot, session, row.latest + 1, latest)
      assert(next !== undefined, 'messages are imported before their session', {
        latest: row.latest
      })
      row.latest = next.msgid
      this.#machine.count(row, next.row)
      this.#listener.appended(row, next.msgid, next.row)
    }
    this.#machine.gaps.filled(rows, session, latest)
  }

  /**
   * The sessions of a slot that comes from a lost set continue in a new era, and all their members
   * get a break message.
   */
  breakSessions(reader: ByteReader, rows: Rows, wallMs: number): { done: boolean } {
    const { era, sessions, ...arriving } = layouts.breakSessions.read(reader)
    const done = this.#arriving(rows, arriving)
    for (const { session, targetSets } of sessions) {
      const row = this.#machine.sessions.get(rows, arriving.slot, session)
      // It was imported earlier, by a previous leader.
      if (!done || row.latest === 0 || row.latest >= era * eraMessages) continue
      this.#break(rows, row, era, targetSets, wallMs)
    }
    return { done }
  }

  /**
   * In a recovered slot, a session without a message may have lost some: it does not start with
   * msgid 1 again.
   */
  beginEra(rows: Rows, row: SessionRow, targetSets: readonly string[], wallMs: number): void {
    const era = this.era(rows, row.slot)
    if (era === 0) return
    row.first = era * eraMessages
    this.#count(rows, 0, 1)
    this.#break(rows, row, era, targetSets, wallMs)
  }

  /** How often the slot was recovered from a lost set. */
  era(rows: Rows, slot: number): number {
    const row = rows.get(eraKey(slot))
    return row === undefined ? 0 : new ByteReader(row).varint()
  }

  #break(
    rows: Rows,
    row: SessionRow,
    era: number,
    targetSets: readonly string[],
    wallMs: number
  ): void {
    const made = breakMessage(era, row.latest, wallMs)
    const message = encodeMessage(made)
    const { msgid } = made
    row.latest = msgid
    this.#machine.count(row, message)
    putMessage(rows, row.slot, row.session, msgid, message)
    this.#machine.sessions.touch(row)
    if (row.localMembers !== 0) this.#listener.appended(row, msgid, message)
    this.#machine.queue(rows, row, msgid, message, targetSets)
  }

  /** Imports all other rows of a slot unchanged. A row without a value is deleted. */
  importRows(reader: ByteReader, rows: Rows): { done: boolean } {
    const command = layouts.importRows.read(reader)
    const { slot } = command
    const done = this.#arriving(rows, command)
    if (!done) return { done }
    for (const { key, value } of command.rows) {
      const name = slotRowName(key)
      assert(name.slot === slot, 'an imported row belongs to the arriving slot', { slot })
      if (name.kind === 'user' && rows.get(key) === undefined) this.#count(rows, 1, 0)
      this.#forget(name)
      if (value.length === 0) rows.delete(key)
      else rows.put(key, Buffer.from(value))
    }
    return { done }
  }

  /** Sends a message once more, to the sets where its members live now. */
  redirect(reader: ByteReader, rows: Rows, space: SlotSpace): { done: boolean } {
    const { slot, session, msgid, localMembers, targetSets } = layouts.redirect.read(reader)
    const { sessions, members } = this.#machine
    const row = sessions.get(rows, slot, session)
    const message = msgid === 0 ? stateMessage(row) : getMessage(rows, slot, session, msgid)
    if (message === undefined || members.leaving(rows, row, localMembers, space)) {
      return { done: false }
    }
    this.introduce(rows, row, localMembers, space)
    this.#machine.queue(rows, row, msgid, message, targetSets)
    return { done: true }
  }

  /**
   * Adds a session with messages to the index of members that do not have it yet. They get the
   * newest message, and request the earlier ones.
   */
  introduce(rows: Rows, row: SessionRow, localMembers: number, space: SlotSpace): void {
    if (!this.#machine.members.index(rows, row, localMembers, space)) return
    const { slot, session, latest } = row
    const message = getMessage(rows, slot, session, latest)
    if (message !== undefined) this.#listener.appended(row, latest, message)
  }

  /** Deletes rows of a slot that left, except those that another member here still needs. */
  dropRows(reader: ByteReader, rows: Rows, space: SlotSpace): { done: boolean } {
    const { slot, epoch, keys } = layouts.dropRows.read(reader)
    const { ownership } = this.#machine
    const arriving = ownership.count(rows, 'importing') + ownership.count(rows, 'imported')
    const left = ownership.state(rows, slot) === 'gone' && ownership.slotEpoch(rows, slot) === epoch
    const done = left && arriving === 0
    if (done) for (const key of keys) this.#drop(rows, slot, key, space)
    return { done }
  }

  #drop(rows: Rows, slot: number, key: string, space: SlotSpace): void {
    const name = slotRowName(key)
    if (name.kind === 'session') {
      this.#dropSession(rows, slot, name, space)
      return
    }
    if (name.kind === 'timeline') {
      const session = name.id.slice(0, name.id.lastIndexOf('/'))
      if (this.#machine.sessions.get(rows, name.slot, session).latest === 0) rows.delete(key)
      return
    }
    if (name.slot !== slot) return
    if (name.kind === 'user' && rows.get(key) !== undefined) this.#count(rows, -1, 0)
    this.#forget(name)
    rows.delete(key)
  }

  #dropSession(
    rows: Rows,
    slot: number,
    { slot: homeSlot, id: session }: SlotRowName,
    space: SlotSpace
  ): void {
    const row = this.#machine.sessions.get(rows, homeSlot, session)
    const state = this.#machine.ownership.state(rows, homeSlot)
    row.localMembers &= ~membersIn(session, slot, space)
    if (row.localMembers !== 0 || state === 'owned' || state === 'sealed') {
      this.#machine.sessions.touch(row)
      return
    }
    if (row.latest > 0) this.#count(rows, 0, -1)
    this.#machine.gaps.close(rows, session)
    this.#machine.sessions.clear(row)
  }

  #arriving(rows: Rows, { slot, move }: ArrivingSlot): boolean {
    const { ownership } = this.#machine
    return ownership.state(rows, slot) === 'importing' && ownership.move(rows, slot) === move
  }

  #forget({ kind, id }: SlotRowName): void {
    const { access, dedup, presence, sequences, users } = this.#machine
    if (kind === 'access') access.forget(id)
    else if (kind === 'dedup') dedup.forget(id)
    else if (kind === 'presence') presence.forget(id)
    else if (kind === 'sequence') sequences.forget(id)
    else if (kind !== 'era') users.forget(kind === 'user', id)
  }

  #count(rows: Rows, users: number, sessions: number): void {
    const counters = this.#machine.counters.get(rows)
    counters.users += users
    counters.sessions += sessions
    this.#machine.counters.touch(counters)
  }
}
