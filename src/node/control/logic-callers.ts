import { noMetrics } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import type { EndpointId } from '@ringset/protocol'
import { noteEffect, type Packet, type PayloadOf } from '@ringset/protocol/packets'
import type { RequestOptions, RouteEnv } from '@ringset/route-client'
import { LogicCaller, type LogicRequest } from '@ringset/transfer'

/** Limits per set. */
const limits = { maxPending: 20_000, maxHeldBytes: 256 * 1024 * 1024, attemptMs: 2_000 } as const

/** The retry queues with which the services of a node reach each set's logics. */
export class LogicCallers {
  readonly #env: RouteEnv
  readonly #nodeId: string
  readonly #bySet = new Map<string, LogicCaller>()

  constructor(env: RouteEnv, nodeId: string) {
    this.#env = env
    this.#nodeId = nodeId
  }

  request<K extends LogicRequest>(
    setId: string,
    kind: K,
    payload: PayloadOf<K>,
    { deadlineMs, meter, isCrowded, onDone }: RequestOptions<K>
  ): void {
    this.#of(setId).request(
      kind,
      payload,
      deadlineMs,
      (result, workBytes) => {
        if (meter !== undefined) meter.bytes += workBytes
        if (meter !== undefined && !(result instanceof Error)) noteEffect(meter, kind, payload)
        onDone(result as never)
      },
      isCrowded
    )
  }

  onPacket(from: EndpointId, received: Packet): void {
    for (const caller of this.#bySet.values()) caller.onPacket(from, received)
  }

  onPeer(peer: EndpointId, up: boolean): void {
    for (const caller of this.#bySet.values()) caller.onPeer(peer, up)
  }

  onTable(): void {
    for (const caller of this.#bySet.values()) caller.onTable()
  }

  tick(): void {
    for (const caller of this.#bySet.values()) caller.tick()
  }

  #of(setId: string): LogicCaller {
    return getOrInsert(this.#bySet, setId, () => {
      // Each queue numbers its own requests. Metrics are off, as they would count as a gateway's.
      const env = { ...this.#env, bootId: this.#env.random.id48(), metrics: noMetrics }
      return new LogicCaller(env, { setId, nodeId: this.#nodeId, isOneOfSeveral: true, ...limits })
    })
  }
}
