import { grouped, RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import {
  type BenchOptions,
  type BenchRow,
  type BenchRun,
  cpuMicrosEach,
  type Load,
  measured,
  rounded
} from '../bench.ts'
import { type BenchCluster, type LayoutOptions, startLayout } from '../bench-cluster.ts'
import type { LatencyRecorder, LatencySummary } from '../latency.ts'
import { closedLoop, lightOpenLoop, type OnDone, type Operation, openLoop } from '../load.ts'
import { costsPerMessage, readCosts } from '../message-costs.ts'
import { UsageMeter } from '../usage.ts'
import { ConversationGraph, type PopulationShape } from './conversation-graph.ts'
import { OnlineUsers } from './online-users.ts'
import { StoredPopulation } from './populate.ts'

export interface PopulationSetup extends LayoutOptions, Pick<BenchOptions, 'onProgress'> {
  readonly shape: PopulationShape
}

export interface OverloadPlan {
  readonly saturationPerSecond: number
  /** Offered load, as a multiple of saturation. */
  readonly factor: number
  /** Acknowledgements that take longer than this are not counted. */
  readonly timeoutMs: number
}

const warmupSeconds = 2
/** The usage sampling interval. Sampling more often would distort the 99th percentile. */
const messageSampleMs = 60_000
const afterReadingMs = 500
/** The JIT warm-up time before the first measurement that sends messages. */
const firstWarmupSeconds = 6

/** A cluster with conversations and connected users, and the measurements on it. */
export class Population {
  readonly #own: BenchCluster
  readonly #users: OnlineUsers
  readonly #onProgress: (text: string) => void
  #isWarm = false

  /**
   * Starts a cluster, creates the missing conversations, signs the users in, and calls `measure`.
   * Returns the results of all steps. The cluster is always stopped afterwards.
   */
  static async run(
    setup: PopulationSetup,
    measure: (population: Population) => Promise<BenchRun[]>
  ): Promise<BenchRun[]> {
    const { shape, layout, data, onProgress } = setup
    const graph = new ConversationGraph(shape)
    const stored = new StoredPopulation(shape, layout)
    // Check first, so that startup cannot modify a directory that holds another population.
    if (data !== undefined) stored.createdIn(data)
    onProgress(`starting the layout ${layout}`)
    await using own = await startLayout(setup)
    let users: OnlineUsers | undefined
    try {
      const startedMs = performance.now()
      const created = await stored.complete(own, graph, onProgress)
      const createdPerSecond = Math.round((created * 1_000) / (performance.now() - startedMs))
      users = new OnlineUsers(own, graph, setup.transport)
      const counts = graph.onlineCounts()
      const facts = {
        layout,
        users: graph.users,
        conversations: graph.conversations,
        createdPerSecond,
        usersOnline: graph.online,
        conversationsAmongThem: users.activeConversations,
        conversationsOfMedianUser: counts[counts.length >> 1]!,
        conversationsOfLargestUser: counts.at(-1)!
      }
      const population = new Population(own, users, onProgress)
      const signIn = await population.#signIn()
      return [{ name: 'population', rows: [], facts }, signIn, ...(await measure(population))]
    } finally {
      users?.close()
    }
  }

  private constructor(own: BenchCluster, users: OnlineUsers, onProgress: (text: string) => void) {
    this.#own = own
    this.#users = users
    this.#onProgress = onProgress
  }

  /**
   * Measures an idle cluster, in which users only send heartbeats.
   * @param settleSeconds how long to wait before measuring.
   */
  async silence(seconds: number, settleSeconds: number): Promise<BenchRun> {
    const users = this.#users
    this.#onProgress(`silence: ${settleSeconds} s to settle, ${seconds} s measured`)
    await pause(settleSeconds * 1_000)
    const meter = await UsageMeter.start(this.#own.cluster.control)
    const { comparisons: before, disconnections } = users
    let counted = before
    let busiest = 0
    const timer = setInterval(() => {
      busiest = Math.max(busiest, users.comparisons - counted)
      counted = users.comparisons
    }, 1_000)
    await pause(seconds * 1_000)
    clearInterval(timer)
    const usage = await meter.stop()
    const heartbeats = users.comparisons - before
    const facts = {
      heartbeatsPerSecond: Math.round(heartbeats / usage.seconds),
      heartbeatsInBusiestSecond: busiest,
      cpuMicrosPerHeartbeat: cpuMicrosEach(usage, heartbeats),
      logEntries: usage.entries,
      disconnections: users.disconnections - disconnections
    }
    return { name: 'silence', rows: [], usage, facts }
  }

  /** Measures messages sent at a fixed rate. */
  steady(
    name: string,
    seconds: number,
    perSecond: number,
    warmUp = warmupSeconds
  ): Promise<BenchRun> {
    return this.#messages(name, plan =>
      openLoop(this.#message, { perSecond, warmupSeconds: warmUp, seconds, ...plan })
    )
  }

  /** Measures maximum throughput. */
  saturation(
    name: string,
    seconds: number,
    inFlight: number,
    warmUp = warmupSeconds
  ): Promise<BenchRun> {
    return this.#messages(name, plan =>
      closedLoop(this.#message, { inFlight, warmupSeconds: warmUp, seconds, ...plan })
    )
  }

  /** Offers more load than the cluster can handle, and counts the messages acknowledged in time. */
  async overload(seconds: number, overload: OverloadPlan): Promise<BenchRun> {
    const { saturationPerSecond, factor, timeoutMs } = overload
    const perSecond = Math.max(1, Math.round(saturationPerSecond * factor))
    this.#onProgress(`overload: ${grouped(perSecond)} messages per second`)
    const send = (_n: number, dueMs: number, onDone: OnDone): void =>
      this.#users.acknowledgedMessage(dueMs, timeoutMs, onDone)
    const { disconnections } = this.#users
    // Extend the warm-up, so that the queues are full when the measurement begins.
    const times = { warmupSeconds: warmupSeconds + timeoutMs / 1_000, seconds }
    // Disable stack traces: most messages fail, and capturing their traces would saturate the load
    // generator.
    const { stackTraceLimit } = Error
    Error.stackTraceLimit = 0
    const run = await measured('overload', this.#own.cluster.control, plan =>
      lightOpenLoop(send, { perSecond, ...times, ...plan })
    ).finally(() => {
      Error.stackTraceLimit = stackTraceLimit
    })
    const facts = {
      shareOfSaturation: rounded(run.rows[0]!.perSecond / saturationPerSecond),
      offeredPerSecond: perSecond,
      ...run.facts,
      disconnections: this.#users.disconnections - disconnections
    }
    return { ...run, facts }
  }

  /** Disconnects all devices at once, with no messages to catch up on. */
  reconnect(): Promise<BenchRun> {
    return this.#connections('reconnect', onProgress => this.#users.reconnect(onProgress))
  }

  /** Changes every set's leader at the start of a fixed-rate measurement. */
  async leaderChange(seconds: number, perSecond: number): Promise<BenchRun> {
    const name = 'leader-change'
    const { cluster } = this.#own
    const sets = (await cluster.status()).sets.filter(({ router }) => router.replicas.length > 1)
    if (sets.length === 0) return { name, rows: [], facts: { skipped: 'each set has one replica' } }
    const handOver = async (): Promise<void> => {
      for (const { id, router } of (await cluster.status()).sets) {
        if (router.leader === null || router.replicas.length === 1) continue
        await cluster.node(router.leader).calls.transferLeadership({ set: id })
      }
    }
    return this.#messages(name, async plan => {
      let handingOver: Promise<unknown> | undefined
      const onWindow = async (edge: 'start' | 'end'): Promise<void> => {
        await plan.onWindow(edge)
        handingOver ??= handOver().catch(error => error)
      }
      const result = await openLoop(this.#message, { perSecond, warmupSeconds, seconds, onWindow })
      const error = await handingOver
      if (error !== undefined) throw error
      return result
    })
  }

  /**
   * Kills the node that leads the first set and starts it again. Times are measured from the
   * restart.
   */
  async restart(): Promise<BenchRun> {
    const { cluster } = this.#own
    const { status } = await cluster.waitReady()
    const node = status.sets[0]!.router.leader!
    this.#onProgress(`restart: killing node ${node}`)
    const meter = await UsageMeter.start(cluster.control)
    await cluster.killNode(node)
    const startedMs = performance.now()
    const elapsedMs = (): number => Math.round(performance.now() - startedMs)
    await cluster.startNode(node)
    await cluster.waitReady()
    const readyMs = elapsedMs()
    await this.#users.allCaughtUp(done => this.#onProgress(`${grouped(done)} users are back`))
    const facts = { node, readyMs, allUsersBackMs: elapsedMs() }
    return { name: 'restart', rows: [], usage: await meter.stop(), facts }
  }

  #signIn(): Promise<BenchRun> {
    return this.#connections('sign-in', onProgress => this.#users.signIn(onProgress))
  }

  async #connections(
    name: string,
    connect: (onProgress: (done: number) => void) => Promise<LatencySummary>
  ): Promise<BenchRun> {
    const { count } = this.#users
    const onProgress = (done: number): void =>
      this.#onProgress(`${name}: ${grouped(done)} of ${grouped(count)} users`)
    onProgress(0)
    const meter = await UsageMeter.start(this.#own.cluster.control)
    const startedMs = performance.now()
    const latencies = await connect(onProgress)
    const perSecond = (count * 1_000) / (performance.now() - startedMs)
    const usage = await meter.stop()
    const facts = { cpuMicrosPerDevice: cpuMicrosEach(usage, count), newTerms: usage.terms }
    return { name, rows: [{ name, ...latencies, perSecond, failed: 0 }], usage, facts }
  }

  readonly #message: Operation = (_n, _worker, startedMs) => this.#users.message(startedMs)

  /** Measures a load, with additional rows for acknowledgement and delivery. */
  async #messages(name: string, load: Load): Promise<BenchRun> {
    await this.#warmUp()
    this.#onProgress(name)
    const { ackLatencies, deliveryLatencies } = this.#users
    let startedMs = 0
    const costs: Awaited<ReturnType<typeof readCosts>>[] = []
    const sent: number[] = []
    const read = async (): Promise<void> => {
      costs.push(await readCosts(this.#own))
      sent.push(this.#users.messages)
    }
    let parts: BenchRow[] = []
    const part = (label: string, latencies: LatencyRecorder): BenchRow => {
      const summary = latencies.summary()
      const perSecond = (summary.count * 1_000) / (performance.now() - startedMs)
      return { name: label, ...summary, perSecond, failed: 0 }
    }
    const run = await measured(
      name,
      this.#own.cluster.control,
      plan =>
        load({
          onWindow: async edge => {
            parts = [part('acked', ackLatencies), part('delivered', deliveryLatencies)]
            if (edge === 'end') await read()
            await plan.onWindow(edge)
            // Exclude the messages delayed by reading the counters.
            if (edge === 'start') await read().then(() => pause(afterReadingMs))
            ackLatencies.reset()
            deliveryLatencies.reset()
            startedMs = performance.now()
          }
        }),
      messageSampleMs
    )
    const perMessage = costsPerMessage(costs[0]!, costs[1]!, sent[1]! - sent[0]!)
    const cpuMicrosPerOperation = Math.round(perMessage.processorMs! * 1_000)
    const facts = { ...run.facts, cpuMicrosPerOperation, syncsPerOperation: perMessage.syncs! }
    return { ...run, rows: [...run.rows, ...parts], facts, perMessage }
  }

  async #warmUp(): Promise<void> {
    if (this.#isWarm) return
    if (this.#users.activeConversations === 0) {
      throw new RingsetError(
        'INVALID_ARGUMENT',
        'there is no conversation between two online users'
      )
    }
    this.#onProgress('warming up')
    await closedLoop(this.#message, { inFlight: 64, warmupSeconds: 0, seconds: firstWarmupSeconds })
    this.#isWarm = true
  }
}
