import { Prng, RingsetError } from '@ringset/base'
import { type EndpointId, isFrom } from '@ringset/protocol'
import { answer, type Packet, packet } from '@ringset/protocol/packets'
import { HandlerRuns, offerMs } from '@ringset/protocol/server'
import { RouteRole } from '@ringset/route-client'
import { type CallResult, Retries } from '@ringset/sdk/internal/client'
import { type ClusterContext, type ProcessContext, SimProcess } from '../cluster/sim-process.ts'
import { SimFailure } from '../invariants/invariants.ts'
import { exponential, pick } from '../swarm.ts'
import type { SimDevice } from './sim-device.ts'

const name = 'sim.echo'
/** Each instance's version. The last is a canary, which starts later with a lower version. */
const versions = ['2', '2', '2', '1']
const timeoutMs = 10_000
const requestEveryMs = 100

type Context = ProcessContext & ClusterContext & { readonly devices: readonly SimDevice[] }

/**
 * An instance that uses the production `HandlerRuns`. Its handler returns its user and its data.
 */
export class SimInstance extends RouteRole {
  isStopping = false
  readonly #process: SimProcess<Context>
  readonly #version: string
  readonly #startedAtMs: number
  readonly #runs: HandlerRuns
  readonly #peers = new Map<EndpointId, number>()
  #offerAtMs = 0

  constructor(process: SimProcess<Context>, version: string) {
    const env = process.env(process.endpoints[0]!)
    super(env)
    this.#process = process
    this.#version = version
    this.#startedAtMs = env.wallMs()
    this.#runs = new HandlerRuns({
      concurrency: 4,
      nowMs: env.nowMs,
      digestOf: content => `${content}`,
      run: ({ uid, id, mode }, data, finish) => {
        const instance = `${process.nodeId}#${process.life}`
        process.world.history.add(instance, 'ok', 'handler.run', id, { hasKey: mode === 'keyed' })
        const json = Buffer.from(JSON.stringify([uid, data]))
        const result = { outcome: 'done', reason: '', data: json } as const
        process.after(exponential(env.random, 150), () => finish(result))
      }
    })
  }

  override tick(): void {
    const { nodeId: instance, bootId: instanceId, world, nowMs } = this.#process
    if (nowMs() < this.#offerAtMs) return
    this.#offerAtMs = nowMs() + offerMs
    const peers = Math.max(0, ...this.#peers.values())
    const report = { ...this.#runs.report(), hasAffinity: true, peers }
    const identity = { instance, instanceId, startedAtMs: this.#startedAtMs, key: '' }
    const offer = { version: this.#version, names: [name], isStopping: this.isStopping, report }
    for (const to of world.nodes.flatMap(({ endpoints }) => endpoints)) {
      if (isFrom(to, 'transfer')) this.#send(to, packet('OFFER', { ...identity, ...offer }))
    }
  }

  override onPacket(from: EndpointId, received: Packet): void {
    if (received.kind === 'OFFER_OK') this.#peers.set(from, received.payload.peers)
    if (received.kind !== 'HANDLE') return
    this.#runs.take(received.payload, result =>
      this.#send(from, answer(received, 'HANDLE_OK', result))
    )
    if (received.payload.isGuest) this.#offerAtMs = 0
  }

  #send(to: EndpointId, sent: Packet): void {
    this.#process.env(this.#process.endpoints[0]!).send(to, sent)
  }
}

/** A service of several instances that are killed and frozen, and the requests of devices to it. */
export class SimHandlers {
  readonly processes: SimProcess<Context>[]
  working = true
  readonly #world: Context
  readonly #random: Prng
  #requests = 0
  /** Whether a request that began after the faults has been answered. */
  #isServed = false

  /** @param firstIndex the process index of the first instance. */
  constructor(world: Context, firstIndex: number) {
    this.#world = world
    this.#random = new Prng(world.seed, 'handlers')
    this.processes = versions.map((version, i) => {
      const endpoint = `client/h${i}`
      const node = { index: firstIndex + i, id: `h${i}`, endpoints: [endpoint] }
      return new SimProcess<Context>(world, node, process => {
        process.roles.set(endpoint, new SimInstance(process, version))
      })
    })
  }

  /** Describes the problem while the handlers have not recovered; otherwise undefined. */
  get problem(): string | undefined {
    return this.#isServed ? undefined : 'no request to a handler is answered'
  }

  start(): void {
    for (const process of this.processes.slice(0, -1)) process.start()
    this.#requestLater()
    if (this.#world.swarm.faults.length > 0) this.#faultLater()
  }

  /**
   * Schedules the next fault. The first instance is never faulted, so the stable version is always
   * running and must remain stable.
   */
  #faultLater(): void {
    const { kernel } = this.#world
    kernel.schedule(exponential(this.#random, 1_500), () => {
      if (!this.working) return
      const process = pick(this.#random, this.processes.slice(1, -1))
      const forMs = pick(this.#random, [300, 2_500, 7_000])
      if (process.alive && !process.paused) {
        const isKilled = this.#random.below(2) === 0
        if (isKilled) process.crash('killed', 0)
        else process.pause()
        kernel.schedule(forMs, () => (isKilled ? process.start() : process.resume()))
      }
      this.#faultLater()
    })
  }

  #requestLater(): void {
    this.#world.kernel.schedule(exponential(this.#random, requestEveryMs), () => {
      this.#checkStable()
      if (this.working || !this.#isServed) {
        this.request(
          pick(this.#random, this.#world.devices),
          `r${++this.#requests}`,
          this.#random.below(2) === 0
        )
      }
      if (this.working || !this.#isServed) this.#requestLater()
    })
  }

  #checkStable(): void {
    const canary = this.processes.at(-1)!
    const stored = this.#world.nodes.flatMap(
      ({ keeper }) => keeper.view().table?.stableVersions ?? []
    )
    if (stored.length > 0 && canary.life === 0) canary.start()
    const first = this.processes[0]!.roles.get('client/h0') as SimInstance | undefined
    if (first?.isStopping === false && stored.some(({ version }) => version !== versions[0])) {
      throw new SimFailure('stable-version', 'the canary has replaced a running version')
    }
  }

  /** Sends a request with the retries of the SDK. A third of the keys are sent again later. */
  request(device: SimDevice, id: string, hasKey: boolean): void {
    const { kernel } = this.#world
    const retries = new Retries(hasKey)
    const deadlineAtMs = kernel.nowMs() + timeoutMs
    const isCalm = !this.working
    const attempt = (): void => {
      const leftMs = Math.max(Math.ceil(deadlineAtMs - kernel.nowMs()), 1)
      const request = {
        name,
        id,
        mode: retries.mode,
        timeoutMs: leftMs,
        data: Buffer.from(`"${id}"`)
      }
      device.core?.request('REQUEST', request, leftMs, (result: CallResult<'REQUEST'>) => {
        if (result instanceof RingsetError) {
          const waitMs = retries.after(result, deadlineAtMs - kernel.nowMs())
          if (typeof waitMs === 'number') kernel.schedule(waitMs, attempt)
          else this.#world.counted(`handler_${waitMs.code}`)
          return
        }
        if (`${result.data}` !== JSON.stringify([device.uid, id])) {
          throw new SimFailure('handlers', `${device.name} got ${result.data} for ${id}`)
        }
        this.#isServed ||= isCalm
        if (!hasKey || !this.working || this.#random.below(3) > 0) return
        kernel.schedule(exponential(this.#random, 3_000), () => this.request(device, id, true))
      })
    }
    attempt()
  }
}
