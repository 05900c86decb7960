import { ByteReader } from '../../../../base/bytes.ts'
import { isNext } from '../../../../protocol/eras.ts'
import { hardLimits } from '../../../../protocol/packets/layouts.ts'
import type { SlotSpace } from '../../../../protocol/table/slot-of.ts'
import type { Rows } from '../../../../raft/replica/state-machine.ts'
import { layouts, readSized } from '../commands.ts'
import type { MachineListener } from '../machine-listener.ts'
import type { RouterMachine } from '../router-machine.ts'
import type { SlotRows } from '../rows/slot-rows.ts'
import { isState, knowsMore, stateIn, stateMessage, takeMembers } from './session-state.ts'
import type { SessionRow } from './sessions.ts'
import { decodeMessage, putMessage } from './timelines.ts'

export interface ImportResult {
  /** Everything up to this position of the source's channel is applied. */
  readonly applied: number
}

export interface FillResult {
  readonly latest: number
}

/** A session, and bit i = member i lives in this set. */
interface Place {
  readonly slot: number
  readonly session: string
  readonly localMembers: number
}

/** Adds messages to timelines, in particular those that other sets send for copies. */
export class TimelineWriter {
  readonly #machine: RouterMachine
  readonly #slotRows: SlotRows
  readonly #listener: MachineListener

  constructor(machine: RouterMachine, slotRows: SlotRows, listener: MachineListener) {
    this.#machine = machine
    this.#slotRows = slotRows
    this.#listener = listener
  }

  /** Appends `message` to a timeline. */
  extend(
    rows: Rows,
    row: SessionRow,
    localMembers: number,
    msgid: number,
    message: Buffer,
    space: SlotSpace
  ): void {
    const { counters, members, sessions } = this.#machine
    if (row.latest === 0) {
      row.first = 1
      const counted = counters.get(rows)
      counted.sessions++
      counters.touch(counted)
    }
    row.latest = msgid
    putMessage(rows, row.slot, row.session, msgid, message)
    members.index(rows, row, localMembers, space)
    sessions.touch(row)
    this.#machine.count(row, message)
    this.#listener.appended(row, msgid, message)
  }

  /** Executes a batch of a channel. */
  import(reader: ByteReader, rows: Rows, space: SlotSpace): ImportResult {
    const { channels } = this.#machine
    const sourceSet = reader.string(hardLimits.nameBytes)
    const firstPosition = reader.varint()
    const count = reader.varint()
    const before = channels.applied(rows, sourceSet)
    let applied = before
    for (let i = 0; i < count; i++) {
      const slot = reader.u16()
      const localMembers = reader.varint()
      const session = reader.string(hardLimits.sessionBytes)
      const message = readSized(reader)
      if (firstPosition + i !== applied + 1) continue
      const place = { slot, session, localMembers }
      const placed = isState(message)
        ? this.#takeState(rows, place, message, sourceSet, space)
        : this.#place(rows, place, message, space)
      if (placed === 'full') continue
      applied++
    }
    if (applied > before) channels.setApplied(rows, sourceSet, applied)
    return { applied }
  }

  /** Executes a command with messages that a copy lacks. */
  fill(reader: ByteReader, rows: Rows, space: SlotSpace): FillResult {
    const { messages, ...place } = layouts.fill.read(reader)
    const { slot, session } = place
    for (const message of messages) this.#place(rows, place, message, space)
    return { latest: this.#machine.sessions.get(rows, slot, session).latest }
  }

  /** Adds the next message to a copy. A later one leaves a gap; `full`: it has to wait. */
  #place(
    rows: Rows,
    { slot, session, localMembers }: Place,
    message: Buffer,
    space: SlotSpace
  ): 'done' | 'full' {
    const { gaps, members, ownership, sessions } = this.#machine
    // The member has left in the meantime: its new set pulls the message from the home set.
    if (localMembers === 0) {
      gaps.close(rows, session)
      return 'done'
    }
    const row = sessions.get(rows, slot, session)
    const msgid = new ByteReader(message).varint()
    const state = ownership.state(rows, slot)
    if (members.leaving(rows, row, localMembers, space)) return 'full'
    if (state === 'owned' || msgid <= row.latest) {
      // A slot move may have copied the session before its member here received a message.
      if (row.latest > 0) this.#slotRows.introduce(rows, row, localMembers, space)
      return 'done'
    }
    // The session has a new home, but this set does not know it yet.
    if (state === 'sealed') return 'full'
    const next = msgid === row.latest + 1 || isNext(decodeMessage(message), row.latest)
    if (!next) {
      if (!gaps.open(rows, slot, session, msgid, localMembers)) return 'full'
      // The session must be in the index of its members if their slot moves, or if the session's
      // home arrives here, before the gap is filled.
      members.index(rows, row, localMembers, space)
      return 'done'
    }
    this.extend(rows, row, localMembers, msgid, Buffer.from(message), space)
    gaps.filled(rows, session, msgid)
    return 'done'
  }

  /**
   * The set of the other member sends the positions of both members. If those of the member here
   * are outdated, this set replies with the current ones.
   */
  #takeState(
    rows: Rows,
    { slot, session, localMembers }: Place,
    message: Buffer,
    sourceSet: string,
    space: SlotSpace
  ): 'done' | 'full' {
    if (localMembers === 0) return 'done'
    if (this.#machine.members.sealed(rows, session, localMembers, space)) return 'full'
    const row = this.#machine.sessions.get(rows, slot, session)
    if (row.latest === 0) return 'done'
    const state = stateIn(message)
    const owned = this.#machine.members.owned(rows, session, space)
    if (takeMembers(row, state, 0, owned)) this.#machine.changed(row, localMembers)
    if (knowsMore(row, state)) {
      this.#machine.queue(rows, row, 0, stateMessage(row), [sourceSet])
    }
    return 'done'
  }
}
