import { Prng } from '@ringset/base'
import { messageTypes } from '@ringset/protocol/content'
import {
  decodeFrame,
  type FrameReader,
  headerBytes,
  isContent,
  kinds,
  type Packet,
  type Page,
  packet
} from '@ringset/protocol/packets'
import { Inbox } from '@ringset/sdk/internal/client'
import { groupAckDelayMs } from '../../../src/sdk/client/client-core.ts'
import { readIntervalMs } from '../../../src/sdk/client/conversations/read-cursor-updates.ts'
import { CatchUp } from '../../../src/sdk/client/receiving/catch-up.ts'
import { Driver } from '../../../src/verify/traffic/driver.ts'
import { type FanOutMeter, sampleEvery } from './fan-out-meter.ts'
import { kindAt, type Listener, type ListenerScript, listenerUid } from './listeners.ts'

const tickMs = 100
/** A PUSH is identified by its size and this many bytes, which include its first msgid. */
const keyBytes = 48
const decodedMax = 256
const random = new Prng(Date.now())

interface Member {
  readonly isPassive: boolean
  readonly inbox: Inbox
  readonly catchUp: CatchUp
  listener: Listener
  sequence: number
  ackAtMs: number
  readTo: number
  /** The next READ is not sent earlier. */
  readAtMs: number
  isReading: boolean
}

/**
 * The members of one group, who all have it open and read each message. The members use the inbox,
 * the PINGs and the intervals of the SDK. Equal frames are decoded once for all of them.
 */
export class GroupMembers implements ListenerScript {
  readonly sendsHeartbeats = true
  /** Packets that the members have sent, and errors that they have received. */
  readonly counts = { acks: 0, pings: 0, reads: 0, errors: 0 }
  readonly #session: string
  readonly #viewers: number
  readonly #meter: FanOutMeter
  readonly #members: (Member | undefined)[] = []
  readonly #decoded = new Map<string, readonly Page[]>()
  readonly #driver = new Driver()

  /** @param viewers how many members display the group. The rest are passive. */
  constructor(session: string, meter: FanOutMeter, viewers = Number.POSITIVE_INFINITY) {
    this.#viewers = viewers
    this.#session = session
    this.#meter = meter
    this.#driver.sweep(this.#members, tickMs, member => this.#tick(member))
  }

  onPacket(listener: Listener, received: Packet): boolean {
    const nowMs = performance.now()
    if (received.kind === 'CONNECTED') {
      const member = this.#members[listener.index] ?? this.#addMember(listener)
      member.listener = listener
      member.isReading = false
      member.catchUp.connected(nowMs, received.payload)
    }
    const member = this.#members[listener.index]
    if (member === undefined) return false
    const { catchUp } = member
    const { sequence } = received
    catchUp.packetReceived(nowMs)
    if (received.kind === 'PONG') catchUp.pong(nowMs, sequence, received.payload)
    else if (received.kind === 'READ_OK') member.isReading = false
    else if (received.kind === 'ERROR') {
      this.counts.errors++
      if (!catchUp.refused(nowMs, sequence, received.payload.retryAfterMs)) member.isReading = false
    }
    return received.kind === 'PONG' && !received.payload.more
  }

  takesFrame({ index }: Listener, frame: FrameReader): boolean {
    const member = this.#members[index]
    if (member === undefined || frame.buffer[frame.start + kindAt] !== kinds.PUSH.number) {
      return false
    }
    const nowMs = performance.now()
    this.#meter.frames++
    member.catchUp.packetReceived(nowMs)
    member.catchUp.pushed(nowMs, member.inbox.acceptAll(this.#pagesOf(frame)))
    return true
  }

  /** The connections have ended. The members keep their cursors. */
  disconnected(): void {
    for (const member of this.#members) member?.catchUp.disconnected()
  }

  close(): void {
    void this.#driver.end()
  }

  [Symbol.dispose](): void {
    this.close()
  }

  #addMember(listener: Listener): Member {
    const meter = this.#meter
    const isSampled = listener.index % sampleEvery === 0
    const isPassive = listener.index >= this.#viewers
    const inbox = new Inbox((_session, message) => {
      if (isPassive) return 'done'
      meter.deliveries++
      if (isSampled && isContent(message) && message.type === messageTypes.bytes) {
        meter.latencies.record(performance.now() - message.body.readDoubleBE())
      }
      return 'done'
    })
    const shown = isPassive ? () => [] : undefined
    const catchUp = new CatchUp({ random, onStarted: () => {}, shown }, inbox, ping => {
      this.counts.pings++
      return request(member, packet('PING', ping))
    })
    const reading = { readTo: 0, readAtMs: 0, isReading: false }
    const ackAtMs = Number.POSITIVE_INFINITY
    const member: Member = { isPassive, inbox, catchUp, listener, sequence: 0, ackAtMs, ...reading }
    this.#members[listener.index] = member
    return member
  }

  #pagesOf({ buffer, start, end }: FrameReader): readonly Page[] {
    const keyAt = start + headerBytes
    const key = `${end - start} ${buffer.toString('latin1', keyAt, Math.min(keyAt + keyBytes, end))}`
    let pages = this.#decoded.get(key)
    if (pages === undefined) {
      const copy = Buffer.from(buffer.subarray(start, end))
      pages = (decodeFrame(copy, 0, copy.length).packet as Packet<'PUSH'>).payload.pages
      if (this.#decoded.size >= decodedMax) this.#decoded.clear()
      this.#decoded.set(key, pages)
    }
    return pages
  }

  #tick(member: Member | undefined): void {
    if (member === undefined) return
    const nowMs = performance.now()
    member.catchUp.tick(nowMs)
    this.#acknowledge(member, nowMs)
    if (!member.isPassive) this.#markRead(member, nowMs)
  }

  #acknowledge(member: Member, nowMs: number): void {
    if (!member.inbox.hasAcks) return
    member.ackAtMs = Math.min(member.ackAtMs, nowMs + groupAckDelayMs)
    if (nowMs < member.ackAtMs) return
    member.ackAtMs = Number.POSITIVE_INFINITY
    member.listener.send(packet('PUSH_ACK', { cursors: member.inbox.takeAcks(1) }))
    this.counts.acks++
  }

  #markRead(member: Member, nowMs: number): void {
    const session = this.#session
    const msgid = member.inbox.cursor(session)
    if (member.readTo === 0) member.readTo = msgid
    if (msgid <= member.readTo) return
    const intervalMs = readIntervalMs(this.#members.length)
    // Real users do not all start reading at the same moment.
    member.readAtMs ||= nowMs + random.float() * intervalMs
    if (member.isReading || nowMs < member.readAtMs) return
    member.readTo = msgid
    member.readAtMs = nowMs + intervalMs
    member.isReading = true
    request(member, packet('READ', { uid: listenerUid(member.listener.index), session, msgid }))
    this.counts.reads++
  }
}

/** @returns the sequence of the request. */
function request(member: Member, sent: Packet): number {
  sent.bootId = 1
  sent.sequence = ++member.sequence
  member.listener.send(sent)
  return sent.sequence
}
