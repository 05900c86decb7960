/*
 * Rate-limits what clients send to a gateway, by backpressure. `ClientListener` charges each frame
 * to its user's token bucket (the `sentBytes` limit): its size, plus a fixed price for its kind.
 * While the bucket is in debt, or the user has used up a share of this event-loop turn, the gateway
 * stops reading from the connection. The `tenantWork` limit pauses a tenant's connections in the
 * same way.
 *
 * The pacer only delays frames, and never refuses one. All connections of a user share one bucket
 * and resume in turn, so more connections do not raise the user's rate.
 */

import type { Clock, Metrics } from '@ringset/base'
import {
  type Budget,
  limiterEnv,
  noTenant,
  SentBytes,
  type SentRates,
  type TenantWork
} from '@ringset/limits'
import { handlerLimits } from '@ringset/protocol/features'
import type { KindName } from '@ringset/protocol/packets'
import type { PacketStream, TurnEnd } from '../packet-stream.ts'

/** The fixed cost of a frame, which is added to its size. */
const frameCostBytes = 128
/** Per-kind overrides of `frameCostBytes`. `piece` is charged for each chunk read from a socket. */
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
/** The amount of work in the sets that is charged like one received byte. */
const workPerByte = 32
/**
 * The maximum cost of one user's frames in one event-loop turn. The last frame may overshoot the
 * limit, and each connection may add one more frame.
 */
const turnCostBytes = 1024
/** The work charged to a tenant per byte of frame cost, for up to `frameCostBytes` bytes. */
const tenantWorkPerByte = 16

interface PacerParts {
  readonly clock: Clock
  readonly metrics: Metrics
  readonly tenantWork?: TenantWork | undefined
}

/**
 * What a charge is for: a received packet of this kind, a sent ERROR, or a chunk of received data.
 * Undefined means a refused packet or a transport control frame.
 */
export type Charged = KindName | 'piece' | undefined

export interface PacedLink {
  /** Undefined before CONNECT. */
  uid: string | undefined
  paused: boolean
  readonly stream: PacketStream
}

/** Pauses and resumes the connections of one gateway. */
export class ClientPacer {
  readonly #sent: SentBytes
  readonly #tenants: TenantWork | undefined
  #isStopped = false

  /**
   * Creates a gateway's pacer.
   * @param limits the rate limits, which the caller may update in place.
   */
  constructor(parts: PacerParts, turnEnd: TurnEnd, limits: SentRates) {
    const schedule = (run: () => void, afterMs: number): void => {
      if (this.#isStopped) return
      if (afterMs === 0) turnEnd(run)
      else setTimeout(run, afterMs).unref()
    }
    const options = { turnCost: turnCostBytes, schedule, metric: 'user_sent_bytes_total' }
    this.#sent = new SentBytes(limiterEnv(parts), limits, options)
    this.#tenants = parts.tenantWork
  }

  charge(link: PacedLink, kind: Charged, sizeBytes: number): void {
    const { uid } = link
    if (uid === undefined) return
    const budget = this.#sent.of(uid)
    const priceBytes = (kind && costsBytes[kind]) ?? frameCostBytes
    const costBytes = sizeBytes + priceBytes
    const isAllowed =
      kind === 'REQUEST' && this.#sent.takeAllowance(uid, sizeBytes + handlerLimits.priceBytes)
    budget.charge(isAllowed ? 0 : costBytes, costBytes)
    const tenant = this.#tenants?.tenantOf(uid) ?? noTenant
    if (tenant !== noTenant) {
      const workBytes = sizeBytes + tenantWorkPerByte * Math.min(priceBytes, frameCostBytes)
      this.#tenants!.charge(tenant, workBytes)
    }
    if (link.paused) return
    if (budget.hasRoom && this.#tenants?.queueOf(tenant) === undefined) return
    this.#pause(link, budget, tenant)
  }

  /** Stops reading until first the user, and then the tenant, has capacity again. */
  #pause(link: PacedLink, budget: Budget, tenant: string): void {
    const resume = (): void => {
      link.paused = false
      link.stream.setReading(true)
    }
    link.paused = true
    link.stream.setReading(false)
    runAfter(budget.hasRoom ? undefined : budget, () =>
      runAfter(this.#tenants?.queueOf(tenant), resume)
    )
  }

  /** Charges for the work that a message causes, beyond what its frame cost already covered. */
  chargeWork(uid: string, workBytes: number): void {
    this.#tenants?.charge(this.#tenants.tenantOf(uid), workBytes)
    const costBytes = workBytes / workPerByte - frameCostBytes
    if (costBytes > 0) this.#sent.of(uid).charge(costBytes, 0)
  }

  stop(): void {
    this.#isStopped = true
  }
}

function runAfter(queue: Budget | undefined, start: () => void): void {
  if (queue === undefined) start()
  else queue.enqueue({ rank: 0, cost: 0, start })
}
