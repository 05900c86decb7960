import { errorCodeOf, errorCodes, type Log, RingsetError, silentLog } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import { isDialable, type PeerNetwork } from '@ringset/net'
import { type EndpointId, isFrom, transferEndpoint } from '@ringset/protocol'
import * as rules from '@ringset/protocol/arguments'
import { handlerLimits } from '@ringset/protocol/features'
import { answer, type Packet, type PayloadOf, packet } from '@ringset/protocol/packets'
import { type HandlerRuns, offerMs } from '@ringset/protocol/server'
import type { RouteEnv } from '@ringset/route-client'
import { handlerName } from '../../client/connection/handler-requests.ts'
import type { CallOptions } from '../../client/message-api.ts'
import { freshId48 } from '../fresh-ids.ts'
import type { Handler, ServeOptions } from './handler-api.ts'
import { createRuns, runHandler } from './handler-runner.ts'

/** An instance warns when its event loop was blocked for this long. */
const blockedMs = 1_000
/** How long startup and shutdown wait for an unresponsive gateway. */
const gatewayWaitMs = 2_000
/** How long shutdown waits for running handlers, regardless of their deadlines. */
const drainMs = 60_000
const pollMs = 10
/**
 * The sequence numbers of offers. The response echoes the number, which shows what state the
 * gateway has seen.
 */
const offerSequences = { serving: 1, stopping: 2 } as const

const optionFields = rules.fields({
  key: rules.optional(rules.text(1_024), ''),
  version: rules.optional(rules.text(handlerLimits.versionBytes), '0'),
  sets: rules.optional(rules.list(rules.text(128), 1, 1_000)),
  concurrency: rules.optional(rules.integer(1, 100_000), 1_000),
  affinity: rules.optional(rules.flag, true)
})

/** The parts of the logic client that a handler instance uses. */
export interface HostPorts {
  readonly name: string
  /** The API key of the client, if it has no certificate. */
  readonly key: string | undefined
  readonly env: RouteEnv
  readonly network: Pick<PeerNetwork, 'learn' | 'forget'>
  readonly log: Log
}

interface Gateway {
  /** Whether the gateway is up in the routing table. */
  isExpected: boolean
  /** The gateway's last response on the current link. */
  state: keyof typeof offerSequences | RingsetError | undefined
  /** The value of `peers` in the gateway's last response, even on an earlier link. */
  peers: number
}

/** Throws INVALID_ARGUMENT. */
function checkedHandlers(handlers: Readonly<Record<string, Handler>>): Map<string, Handler> {
  const names = rules.list(
    handlerName,
    1,
    handlerLimits.names
  )(Object.keys(handlers ?? {}), 'serve.handlers')
  const handler = rules.callable<Handler>()
  return new Map(names.map(name => [name, handler(handlers[name], `serve.handlers.${name}`)]))
}

/** Fall back to stderr if the application supplies no log, so that handler errors are not lost. */
const standardError: Log = {
  ...silentLog,
  warn: (event, facts) => console.error(`ringset: ${event}`, facts),
  error: (event, facts) => console.error(`ringset: ${event}`, facts)
}

/**
 * A handler instance. It offers its handlers to each gateway in its sets, and serves their requests
 * (ADR 288).
 */
export class HandlerHost {
  readonly #ports: HostPorts
  readonly #log: Log
  readonly #runner: HandlerRuns
  readonly #hasAffinity: boolean
  readonly #sets: readonly string[] | undefined
  readonly #gateways = new Map<EndpointId, Gateway>()
  #offer: PayloadOf<'OFFER'>
  #offerAtMs = 0
  #tickAtMs: number | undefined
  #isStarted = false
  #areLinksRefused = false

  /** Throws INVALID_ARGUMENT. */
  constructor(
    ports: HostPorts,
    handlers: Readonly<Record<string, Handler>>,
    options: ServeOptions
  ) {
    const { key, version, sets, concurrency, affinity } = optionFields(options, 'serve.options')
    const checked = checkedHandlers(handlers)
    this.#ports = ports
    this.#log = ports.log === silentLog ? standardError : ports.log
    this.#sets = sets
    this.#hasAffinity = affinity
    this.#runner = createRuns(concurrency, (request, data) =>
      runHandler(checked.get(request.name)!, request, data, this.#log)
    )
    const identity = { instance: ports.name, instanceId: freshId48(), startedAtMs: Date.now() }
    this.#offer = {
      ...identity,
      version,
      names: [...checked.keys()],
      key: key || (ports.key ?? ''),
      isStopping: false
    }
  }

  /** Resolves when the gateways have accepted the instance. The client must have a table. */
  async start(timeoutMs: number): Promise<void> {
    const unknown = this.#sets?.find(id => this.#ports.env.table().set(id) === undefined)
    if (unknown !== undefined) throw rules.invalid('serve.options.sets', 'set ids', unknown)
    this.onTable()
    const states = () => [...this.#gateways.values()].map(({ state }) => state)
    const isAccepted = (): boolean => states().includes('serving')
    const refusal = () => states().find(state => state instanceof RingsetError)
    const isRefused = (): boolean => refusal() !== undefined && !errorCodes[refusal()!.code].retry
    const isDecided = (): boolean => isAccepted() || isRefused() || this.#offer.isStopping
    const endMs = performance.now() + timeoutMs
    await waitUntil(isDecided, { timeoutMs, intervalMs: pollMs })
    await waitUntil(
      () => [...this.#gateways.values()].every(({ isExpected, state }) => state || !isExpected),
      { timeoutMs: Math.min(gatewayWaitMs, endMs - performance.now()), intervalMs: pollMs }
    )
    if (this.#offer.isStopping) throw new RingsetError('CANCELLED', 'the client is closed')
    if (!isAccepted())
      throw refusal() ?? new RingsetError('UNREACHABLE', 'no gateway is responding')
    this.#isStarted = true
  }

  /** Resolves when no gateway sends new requests, and the handlers have had time to return. */
  async drain({ signal, timeoutMs = drainMs }: CallOptions = {}): Promise<void> {
    this.#offer = { ...this.#offer, isStopping: true }
    this.#offerToAll()
    const endMs = performance.now() + timeoutMs
    const wait = (isDone: () => boolean, maxMs: number) =>
      waitUntil(() => signal?.aborted || isDone(), { timeoutMs: maxMs, intervalMs: pollMs })
    const isWithdrawn = () => [...this.#gateways.values()].every(({ state }) => state !== 'serving')
    await wait(isWithdrawn, Math.min(gatewayWaitMs, timeoutMs))
    await wait(() => this.#runner.running === 0, endMs - performance.now())
    const { running } = this.#runner
    if (running > 0) this.#log.warn('handlers_abandoned', { running })
  }

  tick(nowMs: number): void {
    const forMs = Math.round(nowMs - (this.#tickAtMs ?? nowMs))
    this.#tickAtMs = nowMs
    if (forMs >= blockedMs) this.#log.warn('event_loop_blocked', { forMs })
    if (nowMs < this.#offerAtMs) return
    this.#offerAtMs = nowMs + offerMs
    this.#offerToAll()
  }

  /** Includes gateways that the table lists as down, because the arbiters may be down too. */
  onTable(): void {
    const { env, network } = this.#ports
    const gone = new Set(this.#gateways.keys())
    for (const set of env.table().table?.sets ?? []) {
      if (this.#sets?.includes(set.id) === false) continue
      for (const { id, address, nodeId, state } of set.transfers) {
        if (!isDialable(address)) continue
        const endpoint = transferEndpoint(id)
        network.learn(endpoint, address, nodeId)
        const gateway = this.#gateways.get(endpoint) ?? {
          isExpected: false,
          state: undefined,
          peers: 0
        }
        gateway.isExpected = state === 'up'
        this.#gateways.set(endpoint, gateway)
        if (!gone.delete(endpoint)) this.#offerTo([endpoint])
      }
    }
    for (const endpoint of gone) {
      this.#gateways.delete(endpoint)
      network.forget(endpoint)
    }
  }

  onPeer(peer: EndpointId, up: boolean): void {
    const gateway = this.#gateways.get(peer)
    if (gateway === undefined) return
    if (up) this.#offerTo([peer])
    else gateway.state = undefined
  }

  /**
   * Records whether the nodes refuse the client.
   * @param refusal the error with which all nodes reject the client, for example for a revoked key.
   */
  onLinksRefused(refusal: RingsetError | undefined): void {
    if (refusal && !this.#areLinksRefused)
      this.#log.warn('handlers_refused', { code: refusal.code })
    this.#areLinksRefused = refusal !== undefined
  }

  /** Handles a packet. Returns false if it is not from a gateway. */
  onPacket(from: EndpointId, received: Packet): boolean {
    if (!isFrom(from, 'transfer')) return false
    const gateway = this.#gateways.get(from)
    if (received.kind === 'HANDLE') {
      const reply = (result: PayloadOf<'HANDLE_OK'>): void =>
        void this.#ports.env.send(from, answer(received, 'HANDLE_OK', result))
      const { guests } = this.#runner
      this.#runner.take(received.payload, reply)
      if (this.#runner.guests > guests) this.#offerAtMs = 0
    } else if (gateway !== undefined && received.kind === 'OFFER_OK') {
      gateway.state = received.sequence === offerSequences.stopping ? 'stopping' : 'serving'
      gateway.peers = received.payload.peers
    } else if (gateway !== undefined && received.kind === 'ERROR') {
      const refusal = refusalOf(received.payload)
      if (this.#isStarted && !(gateway.state instanceof RingsetError)) {
        this.#log.warn('handlers_refused', { gateway: from, code: refusal.code })
      }
      gateway.state = refusal
    }
    return true
  }

  #offerToAll(): void {
    this.#offerTo(this.#gateways.keys())
  }

  #offerTo(gateways: Iterable<EndpointId>): void {
    const { env } = this.#ports
    const sequence = offerSequences[this.#offer.isStopping ? 'stopping' : 'serving']
    const peers = Math.max(0, ...[...this.#gateways.values()].map(({ peers }) => peers))
    const report = { ...this.#runner.report(), hasAffinity: this.#hasAffinity, peers }
    const header = { bootId: this.#offer.instanceId, sequence }
    for (const to of gateways) env.send(to, packet('OFFER', { ...this.#offer, report }, header))
  }
}

function refusalOf({ code: number, text }: PayloadOf<'ERROR'>): RingsetError {
  const code = errorCodeOf(number)
  if (code !== 'FORBIDDEN') return new RingsetError(code, text)
  return new RingsetError('API_KEY_INVALID', 'with this credential, `serve` needs an API key')
}
