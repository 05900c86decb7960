import type { Clock, Metrics } from '@ringset/core/base/ports.ts'
import { type Rate, rateOf, TokenBucket, TokenBuckets } from '@ringset/core/base/token-bucket.ts'
import { handlerLimits } from '@ringset/core/protocol/handlers/handler-kinds.ts'
import type { KindName } from '@ringset/core/protocol/packets/kinds.ts'
import type { PacketStream, TurnEnd } from '../packet-stream.ts'
import type { ClientLimits } from './client-limits.ts'

/** Cost of a frame in addition to its size. */
const frameCostBytes = 128
/**
 * The same for other kinds. `piece`: of received data, whether it ends a frame or not.
 */
const costsBytes: Partial<Record<KindName | 'piece', number>> = {
  CONNECT: 2 * 1024,
  TOKEN: 1024,
  PING: 1024,
  HISTORY: 512,
  CONVERSATIONS: 1024,
  PUSH_ACK: 16,
  ERROR: 1024,
  piece: 16
}
/** This much work in the sets costs as much as one received byte. */
const workPerByte = 32
/**
 * Cost of the frames of one user in one event-loop turn. The last one may exceed it, and each
 * connection may have one more.
 */
const turnCostBytes = 1024
/** The capacity of a token bucket is the amount that is added in this time. */
const burstMs = 250
/** Interval at which users without credit are checked. */
const retryMs = 5
/**
 * Requests to handlers have an allowance of their own: their budget, and this much for those that
 * are refused. Only requests above it are charged like other frames.
 */
const refusedBytesPerSecond = 2 * 1024 * 1024
const allowanceBurstMs = 2_000

type PaceLimits = Pick<ClientLimits, 'userBytesPerSecond' | 'userRequestBytesPerSecond'>

const allowanceOf = ({ userRequestBytesPerSecond: budget }: PaceLimits): Rate =>
  rateOf(budget && budget + refusedBytesPerSecond, allowanceBurstMs)

export interface PacedLink {
  /** Undefined before CONNECT. */
  uid: string | undefined
  paused: boolean
  /** The pace of the user, and the turn in which it was looked up. */
  pace: Pace | undefined
  pacedTurn: number
  readonly stream: PacketStream
}

export class Pace extends TokenBucket {
  turn = 0
  turnBytes = 0
  /** Connections that are not read. */
  paused: PacedLink[] = []
}

/**
 * Limits the work that the frames of one user cause, over all connections of the gateway. Each
 * frame has a cost. After a bounded cost in one turn of the event loop, or when the user's token
 * bucket is empty, the gateway does not read from the connection for some time. The connections of
 * a user take turns.
 */
export class ClientPacer {
  readonly #clock: Clock
  readonly #schedule: TurnEnd
  readonly #rate: Rate
  readonly #paces: TokenBuckets<Pace>
  readonly #allowance: Rate
  readonly #allowances: TokenBuckets<TokenBucket>
  readonly #paused = new Set<Pace>()
  readonly #metrics: Metrics
  #turn = 0
  /** The costs of all users that the metrics lack. */
  #unreportedBytes = 0
  #scheduled = false
  #timer: NodeJS.Timeout | undefined

  constructor(clock: Clock, schedule: TurnEnd, limits: PaceLimits, metrics: Metrics) {
    this.#metrics = metrics
    this.#clock = clock
    this.#schedule = schedule
    this.#rate = rateOf(limits.userBytesPerSecond, burstMs)
    this.#paces = new TokenBuckets(this.#rate, Pace)
    this.#allowance = allowanceOf(limits)
    this.#allowances = new TokenBuckets(this.#allowance, TokenBucket)
  }

  /**
   * @param kind of a received frame; undefined if it was refused, or belongs to the transport.
   * ERROR: of a sent one.
   */
  charge(link: PacedLink, kind: KindName | 'piece' | undefined, sizeBytes: number): void {
    if (link.uid === undefined) return
    if (link.pacedTurn !== this.#turn) {
      link.pace = this.#paceOf(link.uid)
      link.pacedTurn = this.#turn
    }
    const pace = link.pace!
    const costBytes = sizeBytes + ((kind && costsBytes[kind]) ?? frameCostBytes)
    pace.turnBytes += costBytes
    if (kind !== 'REQUEST' || !this.#takeAllowance(link.uid, sizeBytes)) {
      pace.tokens -= costBytes
      this.#unreportedBytes += costBytes
    }
    if (!this.#scheduled) {
      this.#scheduled = true
      this.#schedule(this.#nextTurn)
    }
    if (link.paused || this.#mayRead(pace)) return
    link.paused = true
    link.stream.setReading(false)
    pace.paused.push(link)
    this.#paused.add(pace)
  }

  /** Charges the work for a message, unless the cost of its frame has covered it. */
  chargeWork(uid: string, workBytes: number): void {
    const costBytes = workBytes / workPerByte - frameCostBytes
    if (costBytes <= 0) return
    this.#paceOf(uid).tokens -= costBytes
    this.#metrics.count('user_sent_bytes_total', costBytes)
  }

  /** @param limits their present values. */
  sweep(nowMs: number, limits: PaceLimits): void {
    Object.assign(this.#rate, rateOf(limits.userBytesPerSecond, burstMs))
    Object.assign(this.#allowance, allowanceOf(limits))
    this.#allowances.sweep(nowMs, () => true)
    this.#paces.sweep(nowMs, ({ paused }) => paused.length === 0)
  }

  stop(): void {
    clearTimeout(this.#timer)
    this.#paused.clear()
  }

  #takeAllowance(uid: string, sizeBytes: number): boolean {
    const allowance = this.#allowances.of(uid, this.#clock.nowMs())
    if (allowance.tokens <= 0) return false
    allowance.tokens -= sizeBytes + handlerLimits.priceBytes
    return true
  }

  #paceOf(uid: string): Pace {
    const pace = this.#paces.of(uid, this.#clock.nowMs())
    if (pace.turn !== this.#turn) {
      pace.turn = this.#turn
      pace.turnBytes = 0
    }
    return pace
  }

  #mayRead(pace: Pace): boolean {
    return pace.turnBytes < turnCostBytes && pace.tokens > 0
  }

  readonly #nextTurn = (): void => {
    this.#scheduled = false
    this.#turn++
    this.#metrics.count('user_sent_bytes_total', this.#unreportedBytes)
    this.#unreportedBytes = 0
    if (this.#paused.size === 0) return
    for (const pace of this.#paused) this.#resume(pace)
    if (this.#paused.size === 0 || this.#scheduled || this.#timer !== undefined) return
    this.#timer = setTimeout(() => {
      this.#timer = undefined
      this.#nextTurn()
    }, retryMs)
  }

  #resume(pace: Pace): void {
    const links = pace.paused
    pace.refill(this.#clock.nowMs())
    pace.turn = this.#turn
    pace.turnBytes = 0
    for (let left = links.length; left > 0 && this.#mayRead(pace); left--) {
      const link = links.shift()!
      link.paused = false
      link.stream.setReading(true)
    }
    if (links.length === 0) this.#paused.delete(pace)
  }
}
