import { grouped, RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import type { ClusterConfigInput, NodeInput, RoleInput } from '@ringset/control/config'
import { descriptorLimit, shareDescriptors } from '@ringset/control/machine'
import { freePorts } from '@ringset/operations/launch'
import type { BenchOptions, BenchReport, BenchRun } from '@ringset/verify/bench'
import {
  type BenchRow,
  cpuMicrosEach,
  describeEnvironment
} from '../../../src/verify/bench/bench.ts'
import { type BenchCluster, startBenchCluster } from '../../../src/verify/bench/bench-cluster.ts'
import { LatencyRecorder } from '../../../src/verify/bench/latency.ts'
import { ConversationGraph } from '../../../src/verify/bench/population/conversation-graph.ts'
import type { BenchTransport } from '../../../src/verify/bench/population/online-users.ts'
import { StoredPopulation } from '../../../src/verify/bench/population/populate.ts'
import { type Usage, UsageMeter } from '../../../src/verify/bench/usage.ts'
import { Generator, type GeneratorState, type Sent } from './generator.ts'

export interface ConnectionsOptions extends BenchOptions {
  readonly connections: number
  /** Processes with a gateway and a logic. Default: as few as their descriptors allow. */
  readonly gateways?: number | undefined
  readonly replicas: number
  /** Seconds between heartbeats. */
  readonly heartbeat: number
  /** Messages per second. */
  readonly rate: number
  readonly transport: BenchTransport
  /** The nodes run this `ringset.js` of another build. */
  readonly program?: string | undefined
}

/** No benchmark process uses more descriptors than this, regardless of its limit. */
const descriptorsMax = 20_000
/** Connections do not spread evenly. */
const usedShare = 0.9
const warmupSeconds = 10
/** Time for the garbage from the sign-ins to be collected. */
const settleSeconds = 20
/** Messages per second during the storm: among the witnesses, and among all others. */
const stormRate = 25
/**
 * These users stay connected during the storm, to a gateway that is not killed. They have a
 * generator of their own, because a busy one would delay the messages that it times.
 */
const witnesses = 200
const witnessNode = 'g1'
const stallTimeoutMs = 120_000
const pollMs = 500
/** A sample delays the messages of each process. */
const sampleMs = 60_000

/**
 * Benchmarks one set with many connections: their cost, their messages, and the loss of their
 * gateways.
 */
export async function benchConnections(options: ConnectionsOptions): Promise<BenchReport> {
  const { connections, transport, program, onProgress } = options
  const { clients } = shareDescriptors(0, Math.min(descriptorLimit(), descriptorsMax))
  const processes = Math.ceil(connections / (usedShare * clients))
  const gateways = options.gateways ?? processes
  onProgress(`starting ${gateways} gateways`)
  const config = await configOf(options, gateways + 1)
  await using own = await startBenchCluster(config, undefined, program ? [program] : undefined)
  const generators = Array.from({ length: processes + 1 }, () => new Generator())
  try {
    const shape = { online: connections, conversationsEach: 2 }
    await new StoredPopulation(shape, '').complete(own, new ConversationGraph(shape), onProgress)
    const others = connections - Math.min(witnesses, connections >> 1)
    const firstUserOf = (generator: number): number => Math.round((generator * others) / processes)
    const crowd = new Crowd(own, generators, options)
    const signIn = await crowd.signIn((generator, i) => {
      const range = { from: firstUserOf(i), to: i === processes ? connections : firstUserOf(i + 1) }
      const isWitness = i === processes
      const nodes = config.nodes.filter(({ id }) => (id === witnessNode) === isWitness)
      const plan = { config: { ...config, nodes }, secret: own.secret, shape, range, transport }
      return generator.call('signIn', plan)
    })
    const facts = { connections, gateways, replicas: options.replicas, transport, ...signIn.facts }
    const runs = [{ ...signIn, facts }, await crowd.silence(), await crowd.steady()]
    runs.push(await crowd.storm())
    const acked = 'the sender has the msgid, and the receiver has the message'
    return { suite: 'connections', acked, runs, environment: describeEnvironment() }
  } finally {
    for (const generator of generators) generator.close()
  }
}

async function configOf(
  options: ConnectionsOptions,
  gateways: number
): Promise<ClusterConfigInput> {
  const { replicas, heartbeat, transport } = options
  const ports = await freePorts(2 * replicas + 4 * gateways)
  const node = (id: string, roles: RoleInput[]): NodeInput => {
    return { id, peerPort: ports.pop()!, controlPort: ports.pop()!, roles }
  }
  const numbers = (length: number): number[] => Array.from({ length }, (_, i) => i + 1)
  const routerNodes = numbers(replicas).map(replica =>
    node(`r${replica}`, [
      { role: 'router', set: 's1', replica },
      { role: 'arbiter', replica }
    ])
  )
  const gatewayNodes = numbers(gateways).map(n => {
    const wsPort = transport === 'ws' ? ports.pop() : undefined
    return node(`g${n}`, [
      { role: 'transfer', id: `t${n}`, set: 's1', tcpPort: ports.pop()!, wsPort },
      { role: 'logic', id: `l${n}`, set: 's1' }
    ])
  })
  const heartbeatMs = Math.round(heartbeat * 1_000)
  return {
    cluster: { name: 'bench' },
    presence: { heartbeatMinMs: heartbeatMs, heartbeatMaxMs: heartbeatMs },
    sets: [{ id: 's1' }],
    nodes: [...routerNodes, ...gatewayNodes]
  }
}

/** The users of all generators. */
class Crowd {
  readonly #own: BenchCluster
  readonly #generators: readonly Generator[]
  readonly #options: ConnectionsOptions

  constructor(own: BenchCluster, generators: readonly Generator[], options: ConnectionsOptions) {
    this.#own = own
    this.#generators = generators
    this.#options = options
  }

  signIn(begin: (generator: Generator, index: number) => Promise<void>): Promise<BenchRun> {
    return this.#measure('sign-in', async () => {
      const startedMs = performance.now()
      await Promise.all([...this.#generators.map(begin), this.#allBack('sign-in')])
      return { facts: { allConnectedMs: Math.round(performance.now() - startedMs) } }
    })
  }

  async silence(): Promise<BenchRun> {
    const { seconds, heartbeat, onProgress } = this.#options
    const settle = Math.min(heartbeat, settleSeconds)
    onProgress(`silence: ${settle} s to settle, ${seconds} s measured`)
    await pause(settle * 1_000)
    return await this.#measure('silence', async () => {
      await pause(seconds * 1_000)
      return {}
    })
  }

  async steady(): Promise<BenchRun> {
    const { seconds, rate, onProgress } = this.#options
    onProgress(`${rate} messages per second`)
    await this.#load('all', rate, () => pause(warmupSeconds * 1_000))
    return await this.#measure('steady', async () => {
      const sent = await this.#load('all', rate, () => pause(seconds * 1_000))
      const row = rowOf('steady', sent, seconds)
      onProgress(`p50 ${Math.round(row.p50Ms)} ms, p99 ${Math.round(row.p99Ms)} ms`)
      return { rows: [row] }
    })
  }

  /** Kills and restarts every gateway except the witnesses'. Times count from the kill. */
  async storm(): Promise<BenchRun> {
    const { cluster, config } = this.#own
    const { onProgress, seconds: calmSeconds } = this.#options
    const nodes = config.nodes.map(({ id }) => id).filter(id => /^g/.test(id) && id !== witnessNode)
    const calm = await this.#load('connected', stormRate, () => pause(calmSeconds * 1_000))
    onProgress('killing all gateways but one')
    return await this.#measure('storm', async () => {
      let facts = {}
      let seconds = 0
      let connected!: Sent
      const all = await this.#load('all', stormRate, async () => {
        connected = await this.#load('connected', stormRate, async () => {
          const startedMs = performance.now()
          const elapsedMs = (): number => Math.round(performance.now() - startedMs)
          await Promise.all(nodes.map(id => cluster.killNode(id)))
          await Promise.all(nodes.map(id => cluster.startNode(id, { timeoutMs: stallTimeoutMs })))
          const gatewaysStartedMs = elapsedMs()
          const halfBackMs = gatewaysStartedMs + (await this.#allBack('storm'))
          facts = { gatewaysStartedMs, halfBackMs, allBackMs: elapsedMs() }
          seconds = elapsedMs() / 1_000
        })
      })
      const rows = [
        rowOf('witnesses before', calm, calmSeconds),
        rowOf('witnesses meanwhile', connected, seconds),
        rowOf('returning users', all, seconds)
      ]
      return { rows, facts }
    })
  }

  /** Returns the time until half of the users were connected. Throws TIMEOUT. */
  async #allBack(name: string): Promise<number> {
    const { connections, onProgress } = this.#options
    const startedMs = performance.now()
    let halfMs: number | undefined
    let best = { connected: 0, atMs: startedMs }
    for (let polls = 1; best.connected < connections; polls++) {
      await pause(pollMs)
      const { connected } = await this.#state()
      const nowMs = performance.now()
      if (connected > best.connected) best = { connected, atMs: nowMs }
      if (2 * connected >= connections) halfMs ??= Math.round(nowMs - startedMs)
      const progress = `${grouped(connected)} of ${grouped(connections)} users are connected`
      if (nowMs > best.atMs + stallTimeoutMs) throw new RingsetError('TIMEOUT', progress)
      if (polls % 8 === 0) onProgress(`${name}: ${progress}`)
    }
    return halfMs ?? 0
  }

  /** Sends messages while `during` runs, and waits for the last one. */
  async #load(
    among: 'all' | 'connected',
    rate: number,
    during: () => Promise<void>
  ): Promise<Sent> {
    const generators = among === 'all' ? this.#generators.slice(0, -1) : this.#generators.slice(-1)
    const perSecond = rate / generators.length
    await Promise.all(generators.map(each => each.call('beginLoad', { among, perSecond })))
    await during()
    const all = await Promise.all(generators.map(each => each.call('endLoad', among)))
    return {
      latenciesMs: all.flatMap(({ latenciesMs }) => latenciesMs),
      failed: all.reduce((sum, { failed }) => sum + failed, 0)
    }
  }

  async #measure(name: string, run: () => Promise<Partial<BenchRun>>): Promise<BenchRun> {
    const meter = await UsageMeter.start(this.#own.cluster.control, sampleMs)
    const before = await this.#state()
    const { rows = [], facts } = await run()
    const after = await this.#state()
    const ofCluster = await meter.stop()
    const growth = (field: keyof GeneratorState): number => after[field] - before[field]
    const usage: Usage = {
      ...ofCluster,
      generatorCpuPercent: growth('cpuMicros') / 10_000 / ofCluster.seconds,
      generatorRssMiB: after.rssBytes / 2 ** 20
    }
    const ofSilence = name === 'silence' && {
      heartbeatsPerSecond: Math.round(growth('comparisons') / usage.seconds),
      cpuMicrosPerHeartbeat: cpuMicrosEach(usage, growth('comparisons'))
    }
    const counts = {
      attemptsToConnect: growth('attempts'),
      disconnections: growth('disconnections')
    }
    return {
      name,
      rows,
      usage,
      facts: { ...facts, ...ofSilence, ...counts, newTerms: usage.terms }
    }
  }

  async #state(): Promise<GeneratorState> {
    const states = await Promise.all(this.#generators.map(each => each.call('state')))
    const fields = Object.keys(states[0]!) as (keyof GeneratorState)[]
    const sums = fields.map(field => [field, states.reduce((sum, each) => sum + each[field], 0)])
    return Object.fromEntries(sums)
  }
}

function rowOf(name: string, { latenciesMs, failed }: Sent, seconds: number): BenchRow {
  const latencies = new LatencyRecorder()
  for (const latencyMs of latenciesMs) latencies.record(latencyMs)
  return { name, ...latencies.summary(), perSecond: latenciesMs.length / seconds, failed }
}
