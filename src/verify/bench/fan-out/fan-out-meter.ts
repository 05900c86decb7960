import { type BenchRun, measured, rounded } from '../bench.ts'
import type { BenchCluster } from '../bench-cluster.ts'
import { LatencyRecorder } from '../latency.ts'
import { type LoadResult, openLoop } from '../load.ts'
import { ConversationGraph } from '../population/conversation-graph.ts'
import { type BenchTransport, OnlineUsers } from '../population/online-users.ts'

/** The probe: conversations of two, at a rate that costs little. */
const probeShape = { online: 100, conversationsEach: 4 }
const probePerSecond = 100
const warmupSeconds = 4

/** Sends messages to the audience during the warm-up and the measured period. */
export type Publisher = (plan: {
  readonly warmupSeconds: number
  readonly seconds: number
}) => Promise<LoadResult>

/**
 * Measures messages to a large audience: the processor time per delivery, and the latency of
 * conversations of two in the same cluster. The listeners report what they receive.
 */
export class FanOutMeter {
  /** One message at one listener is one delivery. */
  deliveries = 0
  frames = 0
  /** From the sending of a message to its arrival, at a sample of the listeners. */
  readonly latencies = new LatencyRecorder()
  readonly #own: BenchCluster
  readonly #probe: OnlineUsers

  constructor(own: BenchCluster, transport: BenchTransport) {
    this.#own = own
    this.#probe = new OnlineUsers(own, new ConversationGraph(probeShape), transport)
  }

  /** Connects the users of the probe. */
  async signIn(): Promise<void> {
    await this.#probe.signIn(() => {})
  }

  /** The processor time includes that of the probe, of heartbeats and of all other roles. */
  async measure(
    name: string,
    seconds: number,
    listeners: number,
    publish: Publisher
  ): Promise<BenchRun> {
    const period = { warmupSeconds, seconds }
    const publishing = publish(period)
    let counted = { deliveries: 0, frames: 0, ...this.latencies.summary() }
    const probed = await measured('conversations of two', this.#own.cluster.control, plan =>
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

  close(): void {
    this.#probe.close()
  }
}
