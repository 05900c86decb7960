import { createHash } from 'node:crypto'
import type { Log } from '@ringset/base'
import type { ClusterConfig, HandlerEndpoint } from '@ringset/control/config'
import { HttpClient, PublicHttpClient } from '@ringset/net/http'
import type { EndpointId } from '@ringset/protocol'
import { answer, type Packet, type PayloadOf } from '@ringset/protocol/packets'
import { type EndpointFacts, type HandlerRuns, offerMs } from '@ringset/protocol/server'
import { createRuns } from '@ringset/sdk/internal/backend'
import { HttpHandler } from './http-handler.ts'

/**
 * The gateway interface that the endpoints use. Each mutating call is an input to the gateway role.
 */
export interface GatewayPorts {
  offer(from: EndpointId, offer: PayloadOf<'OFFER'>, facts: EndpointFacts): void
  deliver(from: EndpointId, sent: Packet): void
  remove(from: EndpointId): void
  /** Whether the cluster may change other systems, which a trial restore may not. */
  isProduction(): boolean
}

interface Served {
  readonly config: HandlerEndpoint
  readonly instanceId: number
  /** The list index, which stands in for the instance's age and is the same on all gateways. */
  readonly position: number
  readonly handler: HttpHandler
  readonly runs: HandlerRuns
  isStopping: boolean
}

/**
 * Registers each configured HTTP endpoint as a handler instance with one gateway. Limits, canary
 * rules and metrics thus have one implementation.
 */
export class HttpEndpoints {
  readonly #config: ClusterConfig
  readonly #trustedHosts: ReadonlySet<string>
  readonly #gateway: GatewayPorts
  readonly #log: Log
  readonly #served = new Map<EndpointId, Served>()
  readonly #timer: NodeJS.Timeout

  /**
   * @param config the configuration in effect, which is updated in place.
   * @param file the configuration from the file. Administrators of the console cannot change it.
   */
  constructor(config: ClusterConfig, file: ClusterConfig, gateway: GatewayPorts, log: Log) {
    this.#config = config
    this.#trustedHosts = new Set(file.handlers.endpoints.map(({ url }) => new URL(url!).hostname))
    this.#gateway = gateway
    this.#log = log
    this.#timer = setInterval(() => this.#offer(), offerMs)
  }

  /** Handles a packet from the gateway. False if the endpoint does not exist. */
  send(to: EndpointId, sent: Packet): boolean {
    const served = this.#served.get(to)
    if (served === undefined || sent.kind !== 'HANDLE') return false
    // Deferred, because a role must not be re-entered while it is sending.
    queueMicrotask(() =>
      served.runs.take(sent.payload, result =>
        this.#gateway.deliver(to, answer(sent, 'HANDLE_OK', result))
      )
    )
    return true
  }

  close(): void {
    clearInterval(this.#timer)
    for (const { handler } of this.#served.values()) handler.close()
  }

  /**
   * Offers all endpoints, including those that are down. A changed or removed endpoint drains
   * first.
   */
  #offer(): void {
    const endpoints = this.#gateway.isProduction() ? this.#config.handlers.endpoints : []
    const listed = endpoints.map((config, i) => this.#servedOf(config, i))
    for (const [from, served] of this.#served) {
      const { config, instanceId, position, handler, runs } = served
      const wasStopping = served.isStopping
      served.isStopping = !listed.includes(served)
      if (!served.isStopping) handler.health.tick()
      const isOver = wasStopping && served.isStopping && runs.running === 0
      const isBack = wasStopping && !served.isStopping
      if (isOver || isBack) this.#gateway.remove(from)
      else {
        const { id: instance, version, names, affinity: hasAffinity, tenant = '' } = config
        const report = { ...runs.report(), hasAffinity, peers: 0 }
        const identity = { instance, instanceId, startedAtMs: position, version, names, key: '' }
        const facts = {
          tenant,
          problem: handler.health.problem,
          isBlocked: handler.health.isBlocked
        }
        this.#gateway.offer(from, { ...identity, isStopping: served.isStopping, report }, facts)
      }
      if (!isOver) continue
      handler.close()
      this.#served.delete(from)
    }
  }

  #servedOf(config: HandlerEndpoint, position: number): Served {
    const instanceId = createHash('sha256').update(JSON.stringify(config)).digest().readUIntBE(0, 6)
    const from = `endpoint/${instanceId}`
    const known = this.#served.get(from)
    if (known !== undefined) return known
    const isTrusted = this.#trustedHosts.has(new URL(config.url!).hostname)
    const client = isTrusted ? new HttpClient() : new PublicHttpClient(this.#config.outbound)
    const handler = new HttpHandler(config, client, this.#log)
    const runs = createRuns(config.concurrency, request => handler.run(request))
    const served = { config, instanceId, position, handler, runs, isStopping: false }
    this.#served.set(from, served)
    return served
  }
}
