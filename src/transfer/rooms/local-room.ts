import { type ErrorCode, errorCodes } from '@ringset/base'
import { type ClientLinks, newestWithin, type RoleEnv, sizeBytesOf } from '@ringset/protocol'
import {
  answer,
  type Packet,
  type PayloadOf,
  packet,
  priorities,
  type RoomMessage,
  roomLimits
} from '@ringset/protocol/packets'
import type { Connection, JoinedRoom } from '../connections/connection.ts'
import type { FanOut, FanOutSource, Write } from '../delivery/fan-out.ts'

/** If the messages waiting for the next round exceed this size, the oldest are dropped. */
const pendingBytes = 256 * 1024
/**
 * The delay, per local listener, before a round is sent for a listener count change alone. It keeps
 * the cost of N joins at O(N) packets.
 */
const recountMsPerListener = 1

export interface LocalRoomPorts {
  readonly env: RoleEnv
  readonly links: ClientLinks
  readonly fanOut: FanOut
  /**
   * @param change the change in the room's number of connections; 0 if only the total has changed.
   */
  onCount(room: LocalRoom, change: number): void
  refuse(connection: Connection, request: Packet, code: ErrorCode): void
}

interface Join {
  readonly connection: Connection
  readonly request: Packet<'ROOM_JOIN'>
}

/** One packet being sent to all listeners. */
interface Round {
  readonly push: Packet<'ROOM_PUSH'>
  readonly sizeBytes: number
  readonly receivers: Connection[]
}

/** A room's state on one gateway: its local listeners, and the messages queued for them. */
export class LocalRoom implements JoinedRoom, FanOutSource {
  readonly name: string
  /** The newest message id and the settings id that a lease response has confirmed. */
  readonly confirmed = { after: 0, settingsId: 0 }
  /** Whether the home set is sending the room's messages to this gateway. */
  isSubscribed = false
  /** The number of local listeners included in the home set's total. */
  reported = 0
  readonly #ports: LocalRoomPorts
  /** All connections in the room, and the subset whose join has been answered. */
  readonly #members = new Set<Connection>()
  readonly #listeners = new Set<Connection>()
  /** The queued joins. `#answering` holds the older joins, in reverse order. */
  #joins: Join[] = []
  #answering: Join[] = []
  /** The reason why the room was closed at this gateway. */
  #endCode: ErrorCode | undefined
  #total = 0
  #keep = 0
  #readOnly = false
  #banned = new Set<string>()
  #kept: RoomMessage[] = []
  #pending: RoomMessage[] = []
  #newestId = 0
  #round: Round | undefined
  /** The room state that the last round sent to listeners. */
  #shown = { listeners: 0, readOnly: false, atMs: 0 }
  #needsRound = false

  constructor(name: string, ports: LocalRoomPorts) {
    this.name = name
    this.#ports = ports
  }

  get size(): number {
    return this.#members.size
  }

  get #count(): number {
    return Math.max(0, this.#total - this.reported) + this.size
  }

  /** Adds the connection immediately, but responds only once the room is subscribed. */
  join(connection: Connection, request: Packet<'ROOM_JOIN'>): void {
    this.#joins.push({ connection, request })
    this.#ports.fanOut.add(this)
    if (this.#members.has(connection)) return
    this.#members.add(connection)
    connection.rooms ??= new Set()
    connection.rooms.add(this)
    this.#ports.onCount(this, 1)
  }

  leave(connection: Connection): void {
    if (!this.#members.delete(connection)) return
    this.#listeners.delete(connection)
    connection.rooms?.delete(this)
    this.#ports.onCount(this, -1)
  }

  /** Ends the room because its home is unreachable. Later turns notify all members. */
  end(code: ErrorCode): void {
    this.#endCode = code
    this.#round = undefined
    this.#ports.fanOut.add(this)
  }

  /**
   * Handles the home set's lease response.
   * @param reported the listener count that was sent in the lease request.
   */
  onLease(reported: number, lease: PayloadOf<'ROOM_LEASE_OK'>): void {
    const { settings, messages } = lease
    const { confirmed } = this
    this.isSubscribed = reported > 0
    this.reported = reported
    if (settings !== undefined) {
      this.#keep = settings.keep
      this.#readOnly = settings.readOnly
      this.#ban(settings.banned)
      Object.assign(confirmed, { after: 0, settingsId: settings.id })
    }
    // The response replaces the messages retained from broadcasts, which may have gaps.
    const older = this.#kept.filter(({ id }) => id <= confirmed.after)
    confirmed.after = messages.at(-1)?.id ?? confirmed.after
    const newer = this.#keep === 0 ? [] : this.#kept.filter(({ id }) => id > confirmed.after)
    this.#setKept([...older, ...messages, ...newer])
    this.#accept(messages, lease.listeners)
  }

  onBroadcast({ messages, listeners, banned }: PayloadOf<'ROOM_BROADCAST'>): void {
    if (!this.isSubscribed) return
    if (banned.length > 0) this.#ban(banned)
    const accepted = this.#accept(messages, listeners)
    if (this.#keep > 0 && accepted.length > 0) this.#setKept([...this.#kept, ...accepted])
  }

  /** Schedules a round to send a changed listener count. Returns false if it is too early. */
  showCount(nowMs: number): boolean {
    if (this.#count === this.#shown.listeners) return true
    if (nowMs < this.#shown.atMs + this.size * recountMsPerListener) return false
    this.#needsRound = true
    this.#ports.fanOut.add(this)
    return true
  }

  beginRound(): boolean {
    if (this.#round !== undefined || this.#endCode !== undefined || !this.#needsRound) return false
    const messages = this.#pending
    const state = { listeners: this.#count, readOnly: this.#readOnly }
    const update = { room: this.name, ...state, messages }
    const push = packet('ROOM_PUSH', update, { priority: priorities.low })
    this.#round = { push, sizeBytes: sizeBytesOf(messages), receivers: [...this.#listeners] }
    this.#shown = { ...state, atMs: this.#ports.env.nowMs() }
    this.#pending = []
    this.#needsRound = false
    return true
  }

  write(write: Write): boolean {
    // Alternate between answering joins and continuing the round, so that neither starves the
    // other.
    const hasJoins = this.#answerJoins(write)
    if (this.#endCode !== undefined) return hasJoins || this.#dismiss(write, this.#endCode)
    return this.#continueRound(write) || hasJoins
  }

  #accept(messages: readonly RoomMessage[], total: number): RoomMessage[] {
    const { env, fanOut, onCount } = this.#ports
    const accepted = messages.filter(({ id }) => id > this.#newestId)
    this.#newestId = accepted.at(-1)?.id ?? this.#newestId
    this.#total = total
    if (this.#count !== this.#shown.listeners) onCount(this, 0)
    if (this.#listeners.size > 0) {
      const pending = this.#pending.concat(accepted)
      this.#pending = newestWithin(pending, pending.length, pendingBytes)
      const dropped = pending.length - this.#pending.length
      if (dropped > 0) env.metrics.count('room_skipped_total', dropped * this.#listeners.size)
      this.#needsRound ||= accepted.length > 0 || this.#readOnly !== this.#shown.readOnly
    }
    fanOut.add(this)
    return accepted
  }

  #setKept(messages: readonly RoomMessage[]): void {
    this.#kept = newestWithin(messages, this.#keep, roomLimits.keptBytes)
  }

  #ban(uids: readonly string[]): void {
    this.#banned = new Set(uids)
    if (uids.length === 0) return
    for (const connection of this.#listeners) {
      if (this.#banned.has(connection.uid)) this.remove(connection, 'ROOM_BANNED')
    }
  }

  remove(connection: Connection, code: ErrorCode): void {
    const left = packet('ROOM_LEFT', { room: this.name, code: errorCodes[code].number })
    this.#ports.links.send(connection.connId, left)
    this.leave(connection)
  }

  /** Each of the following three methods returns whether it has more to write. */
  #dismiss(write: Write, code: ErrorCode): boolean {
    const listeners = this.#listeners.values()
    write(0, () => {
      const connection = listeners.next().value
      if (connection !== undefined) this.remove(connection, code)
      return connection !== undefined
    })
    return this.#listeners.size > 0
  }

  #answerJoins(write: Write): boolean {
    if (!this.isSubscribed && this.#endCode === undefined && this.size > 0) return false
    if (this.#answering.length === 0) {
      if (this.#joins.length === 0) return false
      this.#answering = this.#joins.reverse()
      this.#joins = []
    }
    write(sizeBytesOf(this.#kept), () => {
      const join = this.#answering.pop()
      if (join !== undefined) this.#answer(join)
      return join !== undefined
    })
    return this.#answering.length + this.#joins.length > 0
  }

  #answer({ connection, request }: Join): void {
    const { links, refuse } = this.#ports
    const isBanned = this.#banned.has(connection.uid)
    const refusal = this.#endCode ?? (isBanned ? 'ROOM_BANNED' : undefined)
    if (refusal !== undefined || !this.#members.has(connection)) {
      refuse(connection, request, refusal ?? 'CANCELLED')
      if (!this.#listeners.has(connection)) this.leave(connection)
      return
    }
    this.#listeners.add(connection)
    // Invalidate the last sent count, because listeners have now received different counts.
    if (this.#count !== this.#shown.listeners) this.#shown.listeners = -1
    // Leave out the pending messages, which the next round delivers.
    const pendingId = this.#pending[0]?.id ?? Number.POSITIVE_INFINITY
    const messages = this.#kept.filter(({ id }) => id > request.payload.after && id < pendingId)
    const update = { room: this.name, listeners: this.#count, readOnly: this.#readOnly, messages }
    links.send(connection.connId, answer(request, 'ROOM_JOIN_OK', update))
  }

  #continueRound(write: Write): boolean {
    if (this.#round === undefined) return false
    const { push, sizeBytes, receivers } = this.#round
    const { env, links } = this.#ports
    let sent = 0
    let skipped = 0
    write(sizeBytes, () => {
      const connection = receivers.pop()
      if (connection === undefined) return false
      if (!this.#listeners.has(connection)) return true
      if (links.send(connection.connId, push)) sent++
      else skipped++
      return true
    })
    const { length } = push.payload.messages
    env.metrics.count('room_deliveries_total', sent * length)
    if (skipped > 0) env.metrics.count('room_skipped_total', skipped * length)
    if (receivers.length === 0) this.#round = undefined
    return receivers.length > 0
  }
}
