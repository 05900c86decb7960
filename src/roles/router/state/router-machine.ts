import { ByteReader } from '../../../base/bytes.ts'
import { RingsetError } from '../../../base/errors.ts'
import { isBreak } from '../../../protocol/eras.ts'
import { firstKeyId } from '../../../protocol/message-key.ts'
import { hardLimits } from '../../../protocol/packets/layouts.ts'
import type { SlotSpace } from '../../../protocol/table/slot-of.ts'
import type { Rows, StateMachine } from '../../../raft/replica/state-machine.ts'
import { Channels } from './channels.ts'
import {
  type CommandError,
  commandError,
  commandKinds,
  layouts,
  readEntryHeader
} from './commands.ts'
import { CountersTable } from './counters.ts'
import type { MachineListener } from './machine-listener.ts'
import { Ownership } from './ownership.ts'
import { SlotRows } from './rows/slot-rows.ts'
import { Sequences } from './sequences.ts'
import { Dedup } from './sessions/dedup.ts'
import { Gaps } from './sessions/gaps.ts'
import { Members } from './sessions/members.ts'
import { read, receive } from './sessions/read-cursors.ts'
import { countMessage } from './sessions/session-state.ts'
import { type SessionRow, Sessions } from './sessions/sessions.ts'
import { TimelineWriter } from './sessions/timeline-writer.ts'
import { decodeMessage, getMessage, layMessage } from './sessions/timelines.ts'
import { Access } from './users/access.ts'
import { Presence, type Registration } from './users/presence.ts'
import { Transfers } from './users/transfers.ts'
import { UserIndex } from './users/user-index.ts'

export interface AppendResult {
  readonly msgid: number
  readonly duplicate: boolean
  readonly atMs: number
}

export interface SequenceRange {
  readonly first: number
  readonly last: number
}

/** Decoded rows that are cached per table; the actual maximum is twice as high. */
export interface CacheSizes {
  readonly sessions: number
  readonly dedup: number
  readonly presence: number
  readonly users: number
}

export const defaultCacheSizes: CacheSizes = {
  sessions: 32_768,
  dedup: 16_384,
  presence: 32_768,
  users: 8_192
}

/**
 * The replicated state of a set: see docs/architecture.md. One result per command, a plain object
 * or a `CommandError`.
 */
export class RouterMachine implements StateMachine {
  readonly ownership = new Ownership()
  readonly sessions: Sessions
  readonly dedup: Dedup
  readonly transfers = new Transfers()
  readonly presence: Presence
  readonly users: UserIndex
  readonly channels = new Channels()
  readonly gaps = new Gaps()
  readonly sequences: Sequences
  readonly counters = new CountersTable()
  readonly members = new Members(this)
  readonly access: Access
  readonly #slotRows: SlotRows
  readonly #timelines: TimelineWriter

  readonly #listener: MachineListener
  #space: SlotSpace = { slotCount: 0, tenants: [] }
  #wallMs = 0
  #index = 0

  constructor(listener: MachineListener, sizes: CacheSizes = defaultCacheSizes) {
    this.#listener = listener
    this.#slotRows = new SlotRows(this, listener)
    this.#timelines = new TimelineWriter(this, this.#slotRows, listener)
    this.sessions = new Sessions(sizes.sessions)
    this.dedup = new Dedup(sizes.dedup)
    this.presence = new Presence(this.transfers, sizes.presence)
    this.access = new Access(this, listener, sizes.presence)
    this.users = new UserIndex(sizes.users)
    this.sequences = new Sequences(sizes.users)
  }

  apply(index: number, data: Buffer, rows: Rows): unknown[] {
    this.#index = index
    const reader = new ByteReader(data)
    const { wallMs, slotCount, count, tenants } = readEntryHeader(reader)
    this.#wallMs = wallMs
    this.#space = this.ownership.space(rows, slotCount, tenants)
    const results: unknown[] = []
    for (let i = 0; i < count; i++) results.push(this.#command(reader, data, rows))
    reader.end()
    this.#flush(rows)
    return results
  }

  /** Index of the entry that is being applied, or that was applied last; 0 after a start. */
  get index(): number {
    return this.#index
  }

  /**
   * The current entry has changed positions of members of a session.
   * @param members bit i = member i sees the change.
   */
  changed(row: SessionRow, members: number): void {
    row.changedAt = this.#index
    this.sessions.touch(row)
    this.#listener.changed(row, members)
  }

  /** Counts a message that was added to the timeline. @param message in its stored form. */
  count(row: SessionRow, message: Buffer): void {
    const informed = countMessage(row, message) & row.localMembers
    if (informed !== 0) this.changed(row, informed)
  }

  /** Adds a message to the outboxes for these sets. @param msgid 0 for `stateMessage`. */
  queue(
    rows: Rows,
    { slot, session }: SessionRow,
    msgid: number,
    message: Buffer,
    targetSets: readonly string[]
  ): void {
    for (const targetSet of targetSets) {
      const position = this.channels.push(rows, targetSet, { slot, session, msgid })
      this.#listener.queued(targetSet, position, session, message)
    }
  }

  reset(): void {
    this.ownership.reset()
    this.sessions.reset()
    this.dedup.reset()
    this.transfers.reset()
    this.presence.reset()
    this.access.reset()
    this.users.reset()
    this.channels.reset()
    this.gaps.reset()
    this.sequences.reset()
    this.counters.reset()
  }

  /** Limits the rows that reads between entries added to the caches. */
  trim(): void {
    this.sessions.trim()
    this.presence.trim()
    this.access.trim()
    this.users.trim()
  }

  #command(reader: ByteReader, data: Buffer, rows: Rows): unknown {
    const kind = reader.u8()
    switch (kind) {
      case commandKinds.append:
        return this.#append(reader, data, rows)
      case commandKinds.read:
        return read(this, reader, rows, this.#space)
      case commandKinds.receipt:
        return receive(this, reader, rows, this.#space)
      case commandKinds.register:
        return this.#register(reader, rows)
      case commandKinds.unregister:
        return this.#unregister(reader, rows)
      case commandKinds.userChange:
        return this.access.change(reader, rows, this.#wallMs)
      case commandKinds.visibility:
        return this.access.setVisibility(reader, rows)
      case commandKinds.expireTransfer: {
        const { transferId, transferBootId } = layouts.expireTransfer.read(reader)
        return { expired: this.transfers.expire(rows, transferId, transferBootId) }
      }
      case commandKinds.import:
        return this.#timelines.import(reader, rows, this.#space)
      case commandKinds.fill:
        return this.#timelines.fill(reader, rows, this.#space)
      case commandKinds.channelAcked: {
        const { targetSet, position } = layouts.channelAcked.read(reader)
        this.channels.acknowledge(rows, targetSet, position)
        return { acked: this.channels.outbox(rows, targetSet).acked }
      }
      case commandKinds.raiseSequence:
        return this.#raiseSequence(reader, rows)
      case commandKinds.own:
        return {
          taken: this.ownership.own(rows, this.#space.slotCount, layouts.own.read(reader).runs)
        }
      case commandKinds.slotStep:
        return this.#slotRows.step(reader, rows, this.#space.slotCount)
      case commandKinds.routeEpoch:
        this.ownership.raiseRouteEpoch(rows, layouts.routeEpoch.read(reader).epoch)
        return { done: true }
      case commandKinds.importMessages:
        return this.#slotRows.importMessages(reader, rows)
      case commandKinds.importSessions:
        return this.#slotRows.importSessions(reader, rows, this.#space)
      case commandKinds.breakSessions:
        return this.#slotRows.breakSessions(reader, rows, this.#wallMs)
      case commandKinds.importRows:
        return this.#slotRows.importRows(reader, rows)
      case commandKinds.redirect:
        return this.#slotRows.redirect(reader, rows, this.#space)
      case commandKinds.dropRows:
        return this.#slotRows.dropRows(reader, rows, this.#space)
      default:
        throw new RingsetError('INTERNAL', 'an entry holds an unknown command', { kind })
    }
  }

  #append(reader: ByteReader, data: Buffer, rows: Rows): AppendResult | CommandError {
    const slot = reader.u16()
    const slotEpoch = reader.varint()
    const localMembers = reader.varint()
    const targetCount = reader.u8()
    const targetSets: string[] = []
    for (let i = 0; i < targetCount; i++) targetSets.push(reader.string(hardLimits.nameBytes))
    const senderStart = reader.position
    const session = reader.string(hardLimits.sessionBytes)
    const fromStart = reader.position
    reader.skip(reader.varint())
    const uidEnd = reader.position
    reader.skip(reader.varint())
    const deviceEnd = reader.position
    const clientMsgId = reader.varint()
    reader.skip(1)
    const typeEnd = reader.position
    const bodyBytes = reader.varint()
    const bodyStart = reader.position
    reader.skip(bodyBytes)

    const refusal = this.ownership.refusal(rows, slot, slotEpoch)
    if (refusal !== undefined) return commandError(refusal)

    const sender =
      clientMsgId < firstKeyId
        ? data.toString('latin1', senderStart, deviceEnd)
        : `${data.toString('latin1', senderStart, uidEnd)}\0`
    const seen = this.dedup.get(rows, slot, sender)
    const before = this.dedup.find(seen, clientMsgId)
    if (before < 0) return commandError('DUPLICATE_EXPIRED')
    if (before > 0) {
      const body = data.subarray(bodyStart, bodyStart + bodyBytes)
      return this.#duplicate(rows, slot, session, before, data[typeEnd - 1]!, body)
    }

    const row = this.sessions.get(rows, slot, session)
    if (this.members.leaving(rows, row, localMembers, this.#space))
      return commandError('SLOT_SEALED')
    if (row.latest === 0) this.#slotRows.beginEra(rows, row, targetSets, this.#wallMs)
    const msgid = row.latest + 1
    const message = layMessage(msgid, this.#wallMs, data, fromStart, typeEnd, bodyStart + bodyBytes)
    this.#timelines.extend(rows, row, localMembers, msgid, message, this.#space)
    if (targetCount !== row.targetSets.length || !sameNames(targetSets, row.targetSets)) {
      row.targetSets = targetSets
    }
    this.dedup.add(seen, clientMsgId, msgid)
    this.queue(rows, row, msgid, message, targetSets)
    return { msgid, duplicate: false, atMs: this.#wallMs }
  }

  /** The same id again: returns the first result, unless the content differs. */
  #duplicate(
    rows: Rows,
    slot: number,
    session: string,
    msgid: number,
    type: number,
    body: Buffer
  ): AppendResult | CommandError {
    const kept = getMessage(rows, slot, session, msgid)
    if (kept === undefined) return { msgid, duplicate: true, atMs: 0 }
    const first = decodeMessage(kept)
    // Damage has destroyed the message, so its content is unknown.
    if (isBreak(first)) return { msgid, duplicate: true, atMs: 0 }
    if (first.type !== type || !first.body.equals(body)) return commandError('MESSAGE_ID_REUSED')
    return { msgid, duplicate: true, atMs: first.atMs }
  }

  #register(reader: ByteReader, rows: Rows): Registration | CommandError {
    const { slot, slotEpoch, uid, route, devicesMax } = layouts.register.read(reader)
    const refusal = this.ownership.refusal(rows, slot, slotEpoch)
    if (refusal !== undefined) return commandError(refusal)
    if (this.access.blockedSinceMs(rows, slot, uid) > 0) return commandError('BLOCKED')
    const registration = this.presence.register(rows, slot, uid, route, devicesMax)
    if ('replaced' in registration) this.#listener.registered(route, registration.replaced)
    return registration
  }

  #unregister(reader: ByteReader, rows: Rows): { removed: boolean } | CommandError {
    const { slot, slotEpoch, uid, route } = layouts.unregister.read(reader)
    const refusal = this.ownership.refusal(rows, slot, slotEpoch)
    if (refusal !== undefined) return commandError(refusal)
    this.#listener.unregistered(route)
    return { removed: this.presence.unregister(rows, slot, uid, route) }
  }

  #raiseSequence(reader: ByteReader, rows: Rows): SequenceRange | CommandError {
    const { slot, slotEpoch, name, step } = layouts.raiseSequence.read(reader)
    const refusal = this.ownership.refusal(rows, slot, slotEpoch)
    if (refusal !== undefined) return commandError(refusal)
    return this.sequences.raise(rows, slot, name, step, this.#slotRows.era(rows, slot))
  }

  #flush(rows: Rows): void {
    this.ownership.flush(rows)
    this.sessions.flush(rows)
    this.dedup.flush(rows)
    this.transfers.flush(rows)
    this.presence.flush(rows)
    this.access.flush(rows)
    this.users.flush(rows)
    this.channels.flush(rows)
    this.gaps.flush(rows)
    this.sequences.flush(rows)
    this.counters.flush(rows)
  }
}

function sameNames(a: readonly string[], b: readonly string[]): boolean {
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false
  return true
}
