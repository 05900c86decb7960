import type { ResponseOf } from '@ringset/control/interface'
import { processCpuMicros } from '@ringset/control/machine'
import { ackBoundsMs, ackQuantileMs, historyPoints, historyStepMs } from '@ringset/control/status'
import type { NodeParts } from '../node-parts.ts'
import { readHost } from '../observe/host-meter.ts'
import type { NodeRoles } from '../roles.ts'

type Point = ResponseOf<'readHistory'>['points'][number]
type Figures = Record<string, number>

/**
 * The number of points in two minutes, the period over which the health checks average the load.
 */
const recentPoints = 24
/** The number of points in five minutes, the period in which they look for saturation. */
const saturationPoints = 60

/** Maps each rate metric to its underlying counter. */
const counters = {
  pushes: 'transfer_pushed_messages_total',
  shed: 'transfer_shed_messages_total',
  signIns: 'entry_sign_ins_total',
  apiCalls: 'api_calls_total'
}

/** Maps each latency histogram to its underlying distribution. */
const latencies = { ack: 'transfer_ack_ms', apiAck: 'api_send_ms' }

/** How long the process was saturated while whole cores of its machine were idle. */
export function saturationOf(points: readonly Point[]): Figures {
  // An event loop that is busy without using a core is waiting for the disk or for its CPU quota.
  const idle = points.flatMap(({ values: { loopShare = 0, cores = 0, idleCores = 0 } }) =>
    loopShare >= 0.9 && cores >= 0.8 && idleCores >= 1 ? Math.floor(idleCores) : []
  )
  if (idle.length === 0) return {}
  return { recent_saturated_ms: idle.length * historyStepMs, recent_idle_cores: Math.min(...idle) }
}

/** The metrics of this node in the last hour. `HistoryPoint` in control.proto lists them. */
export class History {
  readonly #parts: NodeParts
  readonly #roles: NodeRoles
  readonly #points: Point[] = []
  #step: number
  #before: { readonly atMs: number; readonly totals: Figures }

  constructor(parts: NodeParts, roles: NodeRoles) {
    this.#parts = parts
    this.#roles = roles
    this.#step = Math.floor(parts.clock.wallMs() / historyStepMs)
    this.#before = { atMs: parts.clock.nowMs(), totals: this.#read().totals }
  }

  /**
   * Adds a point if the sampling interval has elapsed. The node calls this when it is awake anyway.
   */
  check(): void {
    const { clock } = this.#parts
    const step = Math.floor(clock.wallMs() / historyStepMs)
    const atMs = clock.nowMs()
    const seconds = (atMs - this.#before.atMs) / 1_000
    if (step === this.#step || seconds < 1) return
    const { totals, levels, processors } = this.#read()
    const rates: Figures = {}
    for (const [name, total] of Object.entries(totals)) {
      rates[name] = (total - (this.#before.totals[name] ?? 0)) / seconds
    }
    const { hostBusy = 0, hostIdle = 0, ...own } = rates
    // Cap the idle cores, because a container may not be allowed to use all of its machine's cores.
    const idleCores = Math.min(hostIdle / 1_000, processors - own.cores!)
    const all = { ...own, ...levels, idleCores, cpuShare: hostBusy / (hostBusy + hostIdle) }
    const values = Object.fromEntries(Object.entries(all).filter(([, value]) => value > 0))
    this.#step = step
    this.#before = { atMs, totals }
    if (this.#points.push({ atMs: step * historyStepMs, values }) > historyPoints) {
      this.#points.shift()
    }
  }

  /** The recent load and its watermarks, as metrics for the health checks. */
  metrics(): Figures {
    const { cpuPercent, memoryPercent } = this.#parts.config.watermarks
    const means: Figures = {}
    for (const { values } of this.#points.slice(-recentPoints)) {
      for (const name in values) means[name] = (means[name] ?? 0) + values[name]! / recentPoints
    }
    return {
      recent_ack_p99_ms: ackQuantileMs(means, 0.99) ?? 0,
      recent_shed_rate: means.shed ?? 0,
      recent_cpu_ratio: means.cpuShare ?? 0,
      recent_memory_ratio: means.memoryShare ?? 0,
      ...saturationOf(this.#points.slice(-saturationPoints)),
      cpu_watermark_ratio: cpuPercent / 100,
      memory_watermark_ratio: memoryPercent / 100
    }
  }

  after(afterMs: number): Point[] {
    return this.#points.filter(({ atMs }) => atMs > afterMs)
  }

  /** See `ReadHistoryResponse` in control.proto. */
  slotShares(): Figures {
    const view = this.#parts.keeper.view()
    const shares = this.#roles.routers.flatMap(({ setId, role, replica }) =>
      replica.leading() ? role.loads.shares(slot => view.owner(slot)?.setId === setId) : []
    )
    return Object.fromEntries(shares)
  }

  #read(): { totals: Figures; levels: Figures; processors: number } {
    const { metrics } = this.#parts
    const { counters: counted, gauges } = metrics.values()
    const host = readHost()
    const totals: Figures = {
      cores: processCpuMicros() / 1e6,
      loopShare: performance.eventLoopUtilization().active / 1_000,
      hostBusy: host.busyMs,
      hostIdle: host.idleMs
    }
    for (const [name, counter] of Object.entries(counters)) totals[name] = counted.get(counter) ?? 0
    for (const [name, distribution] of Object.entries(latencies)) {
      let below = 0
      for (const { bound, count } of metrics.distributions().get(distribution)?.cumulative() ??
        []) {
        if (!ackBoundsMs.includes(bound)) continue
        totals[`${name}/${bound}`] = count - below
        below = count
      }
    }
    const levels: Figures & { users: number; connections: number } = {
      epoch: this.#parts.keeper.view().epoch,
      users: 0,
      connections: 0,
      rssBytes: process.memoryUsage.rss(),
      memoryShare: 1 - host.availableBytes / host.memoryBytes,
      diskShare: 1 - (gauges.get('disk_free_bytes') ?? 1) / (gauges.get('disk_size_bytes') ?? 1)
    }
    for (const { config, role, counts } of this.#roles.transfers) {
      const name = `acks/${config.set}`
      totals[name] = (totals[name] ?? 0) + counts.value('transfer_acks_total')
      const ofSet = `connections/${config.set}`
      levels[ofSet] = (levels[ofSet] ?? 0) + role.connections
      levels.users += role.users
      levels.connections += role.connections
    }
    for (const { setId, role, counts } of this.#roles.routers) {
      totals[`messages/${setId}`] = counts.value('router_accepted_messages_total')
      totals[`stored/${setId}`] = role.loads.total
      role.loads.age(this.#parts.clock.nowMs())
    }
    return { totals, levels, processors: host.processors }
  }
}
