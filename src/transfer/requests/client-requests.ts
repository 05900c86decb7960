/*
 * Serves the requests of signed-in clients on a gateway. `Transfer` passes their packets here, and
 * `LogicCaller` carries the resulting requests into the cluster. There are three paths:
 *
 * - SEND becomes APPEND at once, without waiting for earlier messages. The router checks the order.
 * - PING becomes one or more SYNCs, which find what the device has missed.
 * - Other requests (all called *reads* here) wait in a queue for each user, like the SYNCs. The
 *   user is charged for the work that they cause, which is measured in bytes.
 *
 * Invariants:
 * - A request acts as the uid of the connection's token, whatever its payload says.
 * - Unanswered requests are bounded per connection. Message bytes and running reads are bounded per
 *   user.
 * - The messages that a PING finds are sent before its PONG, which says `more` if any were dropped.
 */

import { type ErrorCode, errorCodes, RingsetError } from '@ringset/base'
import { restMs, SmallMap, Tally, type Ticking } from '@ringset/base/collections'
import { noTenant, TenantReads } from '@ringset/limits'
import { type ClientLinks, isGroup, type RoleEnv } from '@ringset/protocol'
import {
  type AnswerKind,
  answer,
  answerTo,
  clientError,
  errorPayload,
  type KindName,
  messageBytes,
  type Packet,
  type Page,
  type PayloadOf,
  prices,
  requestsWith,
  workOfValue
} from '@ringset/protocol/packets'
import type { RouteClient } from '@ringset/route-client'
import type { Connection } from '../connections/connection.ts'
import type { ConnectionTable } from '../connections/connection-table.ts'
import { RecentPushes } from '../connections/recent-pushes.ts'
import type { FanOut } from '../delivery/fan-out.ts'
import { Interests } from '../delivery/interests.ts'
import { Notices } from '../delivery/notices.ts'
import { PushRetransmits, retransmitAfterMs } from '../delivery/push-retransmits.ts'
import { Pushes } from '../delivery/pushes.ts'
import { Receipts } from '../delivery/receipts.ts'
import { Signals } from '../delivery/signals.ts'
import { Watches } from '../delivery/watches.ts'
import type { TransferOptions } from '../transfer-options.ts'
import type { LogicCaller, LogicRequest, LogicResult } from './logic-caller.ts'
import { WorkQueue } from './work-queue.ts'

/** The cost of polling one contact's presence until the next heartbeat. */
const watchedCostBytes = 64
/** The number of the sender's own devices whose copies are included in a message's price. */
const freeDevices = 4
/** @limit Connections: messages per HISTORY request → fewer are returned */
const historyMessages = 1_000
/**
 * Limit on one user's concurrent reads. A request of a few bytes can return about 256 KiB, so
 * without it one user could keep the set busy.
 */
const readsAtOnce = 4
/**
 * Above these amounts of unanswered requests per connection and of unanswered messages per user,
 * a silent set's messages are returned to the client. They are a quarter of a client's window.
 */
const crowded = { requests: 250, heldBytes: 256 * 1024 }
/** The head count at which a SYNC stops reading parts, so that all heads fit into one PONG. */
const headsMax = 5_000

/**
 * Periodic heartbeats are batched for this long, or up to `heartbeatsAtOnce`. A batch shares the
 * event-loop turns of each process on the way, and one round of Raft's ReadIndex.
 */
const heartbeatDelayMs = 200
const heartbeatsAtOnce = 32

/** Requests that are forwarded to a logic unchanged. */
const forwarded = requestsWith('users')

interface Read {
  readonly connection: Connection
  readonly request: Packet<'HISTORY' | 'PING' | 'WATCH' | LogicRequest>
  readonly costBytes: number
  /** Releases the tenant's concurrency permit held by a started read. */
  end?(): void
}

type Changes = Omit<PayloadOf<'PONG'>, 'serverTimeMs' | 'more'>

/** One part of a SYNC. The router splits up large comparisons so that other work can run. */
interface SyncPart extends Read {
  readonly request: Packet<'PING'>
  /** The number of sessions that earlier parts examined. */
  readonly skip: number
  /** The size of the messages that earlier parts found. */
  readonly pagesBytes: number
  /** The other results of the earlier parts. */
  readonly found: Changes | undefined
}

/** Translates client packets into requests to a logic, and the results into responses. */
export class ClientRequests {
  readonly interests: Interests
  readonly notices: Notices
  readonly pushes: Pushes
  readonly repeats: PushRetransmits
  readonly watches: Watches
  readonly #env: RoleEnv
  readonly #links: ClientLinks
  readonly #caller: LogicCaller
  readonly #connections: ConnectionTable
  readonly #options: TransferOptions
  /** Size of the unanswered messages of each user, including the cost of each message. */
  readonly #heldBytes = new Tally()
  readonly #tenantReads: TenantReads
  readonly #reads: WorkQueue<Read>
  readonly #signals: Signals
  readonly #receipts: Receipts
  #heartbeats: SyncPart[] = []
  #heartbeatsDueAtMs = Number.POSITIVE_INFINITY

  constructor(
    env: RoleEnv,
    links: ClientLinks,
    route: RouteClient,
    caller: LogicCaller,
    fanOut: FanOut,
    connections: ConnectionTable,
    options: TransferOptions
  ) {
    this.#connections = connections
    this.#env = env
    this.#links = links
    this.#caller = caller
    this.pushes = new Pushes(links, env.metrics, options.limits.pushBytes)
    this.#receipts = new Receipts(env, route, options.setId)
    this.repeats = new PushRetransmits(env, caller, this.pushes, fanOut, this.#receipts, options)
    this.interests = new Interests(env)
    this.notices = new Notices(links, env.metrics)
    this.#options = options
    this.#signals = new Signals(env, caller)
    this.watches = new Watches(env, links, caller, options.limits)
    this.#tenantReads = new TenantReads(env, env.tenantWork)
    this.#reads = new WorkQueue('work', env, options, readsAtOnce, asked => this.#read(asked))
  }

  /** The parts with timeouts or background work. */
  ticking(): Ticking[] {
    const heartbeats = (nowMs: number): number => {
      if (nowMs >= this.#heartbeatsDueAtMs) this.#startHeartbeats()
      return Math.min(this.#heartbeatsDueAtMs - nowMs, heartbeatDelayMs)
    }
    const expiries = (): number => {
      this.repeats.tick()
      return restMs
    }
    const receipts = (): number => this.#receipts.tick(this.#caller.queueDelayMs)
    return [this.#reads, { tick: heartbeats }, { tick: expiries }, this.watches, { tick: receipts }]
  }

  /** Handles a packet from an open connection. */
  serve(connection: Connection, received: Packet): void {
    switch (received.kind) {
      case 'SEND':
        this.#send(connection, received)
        break
      case 'PUSH_ACK':
        this.#acked(connection, received.payload)
        break
      case 'PING':
        this.#ping(connection, received)
        break
      case 'HISTORY':
      case 'WATCH':
        this.#query(connection, received)
        break
      case 'SIGNAL': {
        const refusal = this.#signals.forward(connection, received)
        if (refusal !== undefined) this.refuse(connection, received, refusal, 0)
        break
      }
      default:
        this.#forward(connection, received)
    }
  }

  #acked(connection: Connection, { cursors }: PayloadOf<'PUSH_ACK'>): void {
    const dueAtMs = connection.heardAtMs + retransmitAfterMs[0]
    for (const { session, msgid } of cursors) {
      const isReceipt = connection.acked(session, msgid, dueAtMs)
      if (isReceipt && !isGroup(session)) this.#receipts.add(connection.uid, session, msgid)
    }
  }

  #send(connection: Connection, request: Packet<'SEND'>): void {
    const { limits } = this.#options
    const { uid } = connection
    const { body } = request.payload
    if (body.length > limits.bodyBytes) {
      this.refuse(connection, request, 'BODY_TOO_LARGE', 0)
      return
    }
    // Ignore a retry of an in-flight message, since one response answers both.
    const first = connection.sends?.get(request.sequence)
    if (first !== undefined && isRetryOf(first, request)) return
    const retryAfterMs = this.#caller.retryAfterMs(connection, request.payload.session)
    if (retryAfterMs > 0) {
      this.#env.metrics.count('transfer_shed_messages_total')
      this.refuse(connection, request, this.#overloadCode(), retryAfterMs, '')
      return
    }
    const costBytes = messageBytes(request.payload) + prices.request
    if (this.#heldBytes.get(uid) + costBytes > limits.heldBytesPerUser) {
      this.refuse(connection, request, 'OVERLOADED', 200)
      return
    }
    if (!this.#admit(connection, request)) return
    this.#heldBytes.add(uid, costBytes)
    this.#submit(connection, request, costBytes)
  }

  #submit(connection: Connection, request: Packet<'SEND'>, costBytes: number): void {
    const { uid, heardAtMs } = connection
    const { deviceId, connSeq } = connection.route!
    const { clientMsgId, session, type, header, body, order: own, hasKey } = request.payload
    const order = own && {
      stream: own.stream,
      position: own.position,
      after: own.after,
      window: own.window,
      // Never send connSeq 0, which routers interpret as a back end.
      connSeq: connSeq || 1
    }
    const submit = { session, uid, deviceId, clientMsgId, type, header, body, order, hasKey }
    connection.sends ??= new SmallMap()
    connection.sends.set(request.sequence, request)
    this.#env.metrics.count('transfer_sends_total')
    this.#caller.request(
      'APPEND',
      submit,
      this.#options.times.submitDeadlineMs,
      (result, workBytes) => {
        this.#links.charge(uid, workBytes + this.#workOfCopies(uid))
        this.#env.metrics.observe('transfer_ack_ms', this.#env.nowMs() - heardAtMs)
        this.#heldBytes.add(connection.uid, -costBytes)
        this.#submitted(connection, request, result)
      },
      () => connection.inFlight > crowded.requests || this.#heldBytes.get(uid) > crowded.heldBytes
    )
  }

  /** Returns the cost of copying a message or group event to its author's own devices. */
  #workOfCopies(uid: string): number {
    return Math.max(this.#connections.countOf(uid) - freeDevices, 0) * prices.ownDevice
  }

  #submitted(connection: Connection, request: Packet<'SEND'>, result: LogicResult<'APPEND'>): void {
    const { sends } = connection
    if (sends?.get(request.sequence) === request) sends.delete(request.sequence)
    connection.inFlight--
    if (connection.phase !== 'open') return
    if (result instanceof RingsetError) {
      const isOverload = result.code === 'OVERLOADED'
      const error = isOverload ? new RingsetError(this.#overloadCode(), '', result.facts) : result
      this.fail(connection, request, error)
      return
    }
    const { clientMsgId, session } = request.payload
    const { msgid, duplicate, atMs, rewritten, retried = false, sameDevice } = result.payload
    const repeat = duplicate ? { retried, sameDevice } : undefined
    const ack = { clientMsgId, session, msgid, duplicate, atMs, rewritten, repeat }
    this.#env.metrics.count('transfer_acks_total')
    this.#links.send(connection.connId, answer(request, 'ACK', ack))
  }

  /**
   * The error for an overloaded set. OVERLOADED makes a client pause all its messages, so it is
   * used only if the cluster has no other set that could take them.
   */
  #overloadCode(): ErrorCode {
    return this.#env.table().table?.sets.length === 1 ? 'OVERLOADED' : 'SET_OVERLOADED'
  }

  #ping(connection: Connection, request: Packet<'PING'>): void {
    const { heartbeatMinMs, heartbeatMaxMs } = this.#options.times
    const { intervalMs } = request.payload
    connection.idleMs = 2 * Math.min(Math.max(intervalMs, heartbeatMinMs), heartbeatMaxMs)
    if (connection.pinging) {
      this.refuse(connection, request, 'RATE_LIMITED', 1_000)
      return
    }
    if (!this.#admit(connection, request)) return
    connection.pinging = true
    this.interests.update(connection, request.payload.shown)
    if (request.payload.periodic) connection.recentPushes = new RecentPushes()
    // The charge also covers the contacts that are watched until the next heartbeat.
    const costBytes = prices.request + watchedCostBytes * (connection.watch?.contacts.length ?? 0)
    const part = { connection, request, costBytes, skip: 0, pagesBytes: 0, found: undefined }
    if (!request.payload.periodic) this.#sync(part)
    else if (this.#heartbeats.push(part) >= heartbeatsAtOnce) this.#startHeartbeats()
    else if (this.#heartbeats.length === 1) {
      this.#heartbeatsDueAtMs = this.#env.nowMs() + heartbeatDelayMs
    }
  }

  #startHeartbeats(): void {
    const heartbeats = this.#heartbeats
    this.#heartbeats = []
    this.#heartbeatsDueAtMs = Number.POSITIVE_INFINITY
    for (const part of heartbeats) this.#sync(part)
  }

  /** Queues a SYNC with priority, ahead of the history requests of the user's other devices. */
  #sync(part: SyncPart): void {
    this.#reads.run(part.connection.uid, part, part.costBytes, true)
  }

  #forward(connection: Connection, received: Packet): void {
    if (!forwarded.has(received.kind)) {
      this.refuse(connection, received, 'UNEXPECTED_PACKET', 0)
      return
    }
    const request = received as Packet<LogicRequest>
    if (request.payload.uid === connection.uid) this.#query(connection, request)
    else this.refuse(connection, request, 'FORBIDDEN', 0)
  }

  #query(connection: Connection, request: Read['request']): void {
    const { uid } = connection
    const costBytes = this.#reads.expectedBytes(uid)
    const retryAfterMs = this.#reads.admit(uid, costBytes)
    if (retryAfterMs > 0) this.#rateLimit(connection, request, retryAfterMs)
    else if (this.#admit(connection, request)) {
      this.#reads.run(uid, { connection, request, costBytes }, costBytes)
    }
  }

  #read(read: Read): boolean {
    if (read.connection.phase !== 'open') return false
    this.#tenantReads.run(this.#tenantOf(read.connection.uid), end => {
      read.end = end
      if (read.connection.phase === 'open') this.#startRead(read)
      else this.#finished(read, 0)
    })
    return true
  }

  #tenantOf(uid: string): string {
    return this.#env.tenantWork?.tenantOf(uid) ?? noTenant
  }

  #startRead(read: Read): void {
    const { connection, request } = read
    if (request.kind === 'PING') this.#catchUp(read as SyncPart)
    else if (request.kind === 'HISTORY') {
      const { session, from, limit } = request.payload
      const { uid } = connection
      const range = { uid, session, from, limit: Math.min(limit, historyMessages), copy: false }
      this.#ask(read, 'HISTORY_READ', range, 'HISTORY_OK')
    } else if (request.kind === 'WATCH') {
      const { uids, groups = [] } = request.payload
      const subscribed = this.watches.subscribe(connection, uids, groups)
      const question = {
        uid: connection.uid,
        uids,
        groups: this.watches.permitted(connection, groups)
      }
      this.#ask(read, 'CONTACTS', question, 'WATCH_OK', subscribed)
    } else this.#ask(read, request.kind, request.payload, answerTo[request.kind])
  }

  #catchUp(part: SyncPart): void {
    const { connection, request, costBytes, skip } = part
    const { uid } = connection
    const { share, cursors, fromNewest, position, startMs, shown } = request.payload
    const catchUp = { uid, share, cursors, fromNewest, position, startMs, shown, skip }
    this.#caller.request(
      'SYNC',
      catchUp,
      this.#options.times.requestDeadlineMs,
      (result, workBytes) => {
        const failed = result instanceof RingsetError
        this.#finished(part, costBytes + costOf(result, workBytes))
        if (connection.phase === 'open' && !failed) {
          const next = this.#synced(part, result.payload)
          if (next !== undefined) {
            this.#sync(next)
            return
          }
        }
        connection.inFlight--
        connection.endPing(this.#env.nowMs())
        if (connection.phase === 'open' && failed) this.fail(connection, request, result)
      }
    )
  }

  /** Sends the messages that one part has found. @returns the next part, if there is one. */
  #synced(part: SyncPart, result: PayloadOf<'SYNC_OK'>): SyncPart | undefined {
    const { connection, request } = part
    const { pages, next } = result
    const pagesBytes = part.pagesBytes + workOfValue(pages)
    for (const page of pages) this.push(connection, connection.recentPushes?.omitFrom(page) ?? page)
    // Flush the pages first, because PONG marks their end. If any were dropped, the client must ask
    // again.
    const whole = this.pushes.flushOne(connection)
    const { pushBytes } = this.#options.limits
    const { position, compare, startMs } = part.found ?? result
    const reads = part.found?.reads.concat(result.reads) ?? result.reads
    const heads = part.found?.heads.concat(result.heads) ?? result.heads
    const found = { heads, reads, position, compare, startMs }
    if (next > 0 && whole && pagesBytes < pushBytes && heads.length + reads.length < headsMax) {
      return { ...part, skip: next, pagesBytes, found }
    }
    const more = result.more || next > 0 || !whole
    const pong = { serverTimeMs: this.#env.wallMs(), more, ...found }
    this.#links.send(connection.connId, answer(request, 'PONG', pong))
    return undefined
  }

  /**
   * Sends a read to the logic, and relays the response to the client as `answerKind`.
   * @param kind the kind of request to send to the logic.
   * @param onDone called with the response once it is relayed, or with undefined if it was not.
   */
  #ask<K extends LogicRequest>(
    read: Read,
    kind: K,
    payload: PayloadOf<K>,
    answerKind: KindName,
    onDone?: (sent: PayloadOf<AnswerKind<K>> | undefined) => void
  ): void {
    const { connection, request } = read
    const { uid } = connection
    this.#caller.request(
      kind,
      payload,
      this.#options.times.requestDeadlineMs,
      (result, workBytes) => {
        const failed = result instanceof RingsetError
        connection.inFlight--
        // After a transient failure of the user's own set, fail the queued requests too. Otherwise
        // each would wait for a whole timeout in turn.
        const isTransient = failed && errorCodes[result.code].retry
        if (isTransient && this.#caller.isLocal(kind, payload)) this.#failWaiting(uid, result)
        const copiesBytes = kind === 'GROUP_CHANGE' ? this.#workOfCopies(uid) : 0
        this.#finished(read, costOf(result, workBytes) + copiesBytes)
        const isOpen = connection.phase === 'open'
        if (isOpen && !failed) {
          this.#links.send(connection.connId, answer(request, answerKind, result.payload))
          onDone?.(result.payload as PayloadOf<AnswerKind<K>>)
          return
        }
        if (isOpen && failed) this.fail(connection, request, result)
        onDone?.(undefined)
      },
      () => this.#reads.hasWaiting(uid) || this.#tenantReads.hasWaiting(this.#tenantOf(uid))
    )
  }

  #finished({ connection, costBytes, end }: Read, workBytes: number): void {
    end?.()
    this.#reads.finished(connection.uid, costBytes, workBytes)
  }

  #failWaiting(uid: string, error: RingsetError): void {
    for (const { connection, request } of this.#reads.withdraw(uid)) {
      connection.inFlight--
      if (request.kind === 'PING') connection.endPing(this.#env.nowMs())
      if (connection.phase === 'open') this.fail(connection, request, error)
    }
  }

  #rateLimit(connection: Connection, request: Packet, retryAfterMs: number): void {
    this.#env.metrics.count('transfer_rate_limited_total')
    this.refuse(connection, request, 'RATE_LIMITED', retryAfterMs)
  }

  /** Pushes a page at the end of the turn, and waits for its acknowledgement. */
  push(connection: Connection, page: Page, dueAtMs?: number): void {
    this.pushes.add(connection, page)
    this.watches.received(connection, page)
    this.repeats.watch(connection, page, dueAtMs)
  }

  /** Sends ERROR with the request's sequence. */
  refuse(
    connection: Connection,
    request: Packet,
    code: ErrorCode,
    retryAfterMs: number,
    text?: string
  ): void {
    const payload = errorPayload(code, text, retryAfterMs)
    this.#links.send(connection.connId, answer(request, 'ERROR', payload))
  }

  /** Sends the error to the client, in sanitized form. */
  fail(connection: Connection, request: Packet, error: RingsetError): void {
    const { code, message, facts } = clientError(error)
    this.refuse(connection, request, code, Number(facts.retryAfterMs ?? 0), message)
    // Close the connection now, since the packet that should have closed it is lost or delayed.
    if (code === 'BANNED') this.#links.close(connection.connId, 'BANNED')
  }

  #admit(connection: Connection, request: Packet): boolean {
    if (connection.inFlight >= this.#options.limits.unackedPerConnection) {
      this.refuse(connection, request, 'OVERLOADED', 100)
      return false
    }
    connection.inFlight++
    return true
  }
}

/** Returns a request's total cost: the sets' work, plus the gateway's work on the response. */
function costOf(result: { readonly payload: unknown } | RingsetError, workBytes: number): number {
  const answerBytes = result instanceof RingsetError ? 0 : workOfValue(result.payload)
  return Math.max(workBytes, prices.request) + answerBytes
}

/**
 * Whether a packet is a retry of `first`. A packet with a different predecessor counts as a new
 * request, because it may succeed where the first attempt fails.
 */
function isRetryOf(first: Packet<'SEND'>, { bootId, payload }: Packet<'SEND'>): boolean {
  if (first.bootId !== bootId) return false
  const { clientMsgId, session, type, header, body, order } = first.payload
  return (
    clientMsgId === payload.clientMsgId &&
    session === payload.session &&
    type === payload.type &&
    order?.after === payload.order?.after &&
    JSON.stringify(header) === JSON.stringify(payload.header) &&
    body.equals(payload.body)
  )
}
