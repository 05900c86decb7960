import type { Clock, Metrics } from '@ringset/core/base'
import { type Account, limiterEnv, SentBytes, type SentRates } from '@ringset/core/limits'
import { handlerLimits, type KindName } from '@ringset/core/protocol'
import type { PacketStream, TurnEnd } from '../packet-stream.ts'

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

export interface PacedLink {
  /** Undefined before CONNECT. */
  uid: string | undefined
  paused: boolean
  readonly stream: PacketStream
}

/**
 * Applies the limit `sentBytes` to the connections of a gateway. Each frame has a cost. After a
 * bounded cost in one turn of the event loop, or while the user is in debt, the gateway does not
 * read from the connection. The connections of a user take turns.
 */
export class ClientPacer {
  readonly #sent: SentBytes
  #isStopped = false

  /** Creates the pacer of a gateway. @param limits may change in place. */
  constructor(clock: Clock, turnEnd: TurnEnd, limits: SentRates, metrics: Metrics) {
    const schedule = (run: () => void, afterMs: number): void => {
      if (this.#isStopped) return
      if (afterMs === 0) turnEnd(run)
      else setTimeout(run, afterMs).unref()
    }
    const options = { turnCost: turnCostBytes, schedule, metric: 'user_sent_bytes_total' }
    this.#sent = new SentBytes(limiterEnv({ clock, metrics }), limits, options)
  }

  /**
   * @param kind of a received frame; undefined if it was refused, or belongs to the transport.
   * ERROR: of a sent one.
   */
  charge(link: PacedLink, kind: KindName | 'piece' | undefined, sizeBytes: number): void {
    const { uid } = link
    if (uid === undefined) return
    const account = this.#sent.of(uid)
    const costBytes = sizeBytes + ((kind && costsBytes[kind]) ?? frameCostBytes)
    const isAllowed =
      kind === 'REQUEST' && this.#sent.takeAllowance(uid, sizeBytes + handlerLimits.priceBytes)
    account.charge(isAllowed ? 0 : costBytes, costBytes)
    if (!link.paused && !account.hasRoom) pause(link, account)
  }

  /** Charges the work for a message, unless the cost of its frame has covered it. */
  chargeWork(uid: string, workBytes: number): void {
    const costBytes = workBytes / workPerByte - frameCostBytes
    if (costBytes > 0) this.#sent.of(uid).charge(costBytes, 0)
  }

  stop(): void {
    this.#isStopped = true
  }
}

function pause(link: PacedLink, account: Account): void {
  link.paused = true
  link.stream.setReading(false)
  const start = (): void => {
    link.paused = false
    link.stream.setReading(true)
  }
  account.enqueue({ rank: 0, cost: 0, start })
}
