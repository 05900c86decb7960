import type { LogicClient } from '@ringset/sdk/internal/backend'
import type { BenchOptions, BenchReport, BenchRun } from '@ringset/verify/bench'
import { describeEnvironment, measured, rounded } from '../../../src/verify/bench/bench.ts'
import {
  type BenchCluster,
  logicClientOf,
  startLayout
} from '../../../src/verify/bench/bench-cluster.ts'
import { LatencyRecorder } from '../../../src/verify/bench/latency.ts'
import { type Operation, openLoop } from '../../../src/verify/bench/load.ts'
import { ConversationGraph } from '../../../src/verify/bench/population/conversation-graph.ts'
import {
  type BenchTransport,
  OnlineUsers
} from '../../../src/verify/bench/population/online-users.ts'

/** The probe: direct conversations, at a low rate. */
const probeShape = { online: 100, conversationsEach: 4 }
const probePerSecond = 100
const warmupSeconds = 4

const bodyBytes = 128
/** One in this many listeners records the latency of its messages. */
export const sampleEvery = 500
const acked =
  'a listener has the message; further rows show the acknowledgement of the sender, and direct conversations at the same time'

export interface FanOutOptions extends BenchOptions {
  readonly layout: string
  readonly transport: BenchTransport
}

/** Sends message number `n` to the audience. Its body begins with the time when it was due. */
type Publisher = (body: Buffer, n: number) => Promise<unknown>

/**
 * Measures messages to a large audience: the CPU time per delivery, and the latency of
 * direct conversations in the same cluster. The listeners report what they receive.
 */
export class FanOutMeter {
  /** One message at one listener is one delivery. */
  deliveries = 0
  frames = 0
  /** From the sending of a message to its arrival, at a sample of the listeners. */
  readonly latencies = new LatencyRecorder()
  readonly own: BenchCluster
  readonly backend: LogicClient
  readonly #options: FanOutOptions
  readonly #probe: OnlineUsers

  /** Starts a cluster, connects the users of the probe, and calls `measure`. */
  static async run(
    suite: string,
    options: FanOutOptions,
    measure: (meter: FanOutMeter) => Promise<BenchRun[]>
  ): Promise<BenchReport> {
    const { layout, transport, onProgress } = options
    onProgress(`starting the layout ${layout}`)
    const meter = new FanOutMeter(await startLayout({ layout, transport }), options)
    try {
      await meter.#probe.signIn(() => {})
      return { suite, acked, runs: await measure(meter), environment: describeEnvironment() }
    } finally {
      meter.#probe.close()
      await meter.backend.close()
      await meter.own.close()
    }
  }

  private constructor(own: BenchCluster, options: FanOutOptions) {
    this.own = own
    this.backend = logicClientOf(own)
    this.#options = options
    this.#probe = new OnlineUsers(own, new ConversationGraph(probeShape), options.transport)
  }

  /** The CPU time includes that of the probe, of heartbeats and of all other roles. */
  async measure(
    name: string,
    listeners: number,
    rate: number,
    publish: Publisher
  ): Promise<BenchRun> {
    const { layout, transport, seconds, onProgress } = this.#options
    onProgress(`${rate} messages per second`)
    const period = { warmupSeconds, seconds }
    const send: Operation = (n, _worker, startedMs) => {
      const body = Buffer.alloc(bodyBytes, 'x')
      body.writeDoubleBE(startedMs)
      return publish(body, n)
    }
    const publishing = openLoop(send, { ...period, perSecond: rate })
    let counted = { deliveries: 0, frames: 0, ...this.latencies.summary() }
    const probed = await measured('direct conversations', this.own.cluster.control, plan =>
      openLoop((_n, _worker, startedMs) => this.#probe.message(startedMs), {
        ...period,
        perSecond: probePerSecond,
        onWindow: async edge => {
          await plan.onWindow(edge)
          const { deliveries, frames } = this
          counted = { deliveries, frames, ...this.latencies.summary() }
          this.deliveries = 0
          this.frames = 0
          this.latencies.reset()
        }
      })
    )
    const { errors, startedPerSecond: _, ...sent } = await publishing
    const { usage } = probed
    const { deliveries, frames, ...latencies } = counted
    const perSecond = deliveries / usage.seconds
    const facts = {
      layout,
      transport,
      listeners,
      cpuMicrosPerDelivery: rounded((usage.cpuPercent * 10_000) / Math.max(1, perSecond)),
      deliveriesPerFrame: rounded(deliveries / Math.max(1, frames)),
      shareDelivered: rounded(perSecond / Math.max(1, sent.perSecond * listeners)),
      newTerms: usage.terms,
      ...errors
    }
    const rows = [
      { name, ...latencies, count: deliveries, perSecond, failed: 0 },
      { name: 'sending', ...sent },
      ...probed.rows
    ]
    return { name, rows, usage, facts }
  }
}
