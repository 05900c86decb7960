import type { ClusterControl, ClusterSample, NodeStatus } from '@ringset/control/interface'
import { counterOf, processCpuMicros } from '@ringset/control/machine'
import { clusterStatus } from '@ringset/control/status'

/** Resources that the processes of one kind used in the measured period. */
export interface RoleUsage {
  /** Roles of the processes, e.g. `router + transfer + logic`. */
  readonly roles: string
  readonly processes: number
  /** Percent of one core, summed over all processes of the kind. */
  readonly cpuPercent: number
  /** The sum of each process's peak resident memory. */
  readonly rssMiB: number
  /** Resident memory excluding mapped files, which the OS can reclaim. Only Linux reports it. */
  readonly anonymousMiB: number
}

/** Resources that were used in a measured period. Percentages refer to one core. */
export interface Usage {
  readonly seconds: number
  readonly roles: readonly RoleUsage[]
  /** Summed over all cluster processes. */
  readonly cpuPercent: number
  readonly busiestSecondCpuPercent: number
  readonly rssMiB: number
  readonly generatorCpuPercent: number
  readonly generatorRssMiB: number
  /** Synced disk writes, summed over the processes. */
  readonly syncs: number
  /** Committed log entries and new Raft terms, summed over the sets. */
  readonly entries: number
  readonly terms: number
}

interface NodeUsage {
  last: NodeStatus
  lastAtMs: number
  cpuMicros: number
  syncs: number
  rssBytes: number
  anonymousBytes: number
}

const sampleMs = 1_000

/** Samples the cluster's processes and this process every second. */
export class UsageMeter {
  readonly #control: ClusterControl
  readonly #first: ClusterSample
  readonly #startCpuMicros = processCpuMicros()
  readonly #nodes = new Map<string, NodeUsage>()
  readonly #timer: NodeJS.Timeout
  #sampling: Promise<void> | undefined
  #busiestPercent = 0

  /**
   * @param everyMs the sampling interval. A sample costs each process a few milliseconds and delays
   *   its messages.
   */
  static async start(control: ClusterControl, everyMs = sampleMs): Promise<UsageMeter> {
    return new UsageMeter(control, await control.sample(), everyMs)
  }

  private constructor(control: ClusterControl, first: ClusterSample, everyMs: number) {
    this.#control = control
    this.#first = first
    this.#add(first)
    this.#timer = setInterval(() => {
      this.#sampling ??= control.sample().then(sample => {
        this.#add(sample)
        this.#sampling = undefined
      })
    }, everyMs).unref()
  }

  async stop(): Promise<Usage> {
    clearInterval(this.#timer)
    await this.#sampling
    const last = await this.#control.sample()
    this.#add(last)
    const generatorMicros = processCpuMicros() - this.#startCpuMicros
    const seconds = (last.atMs - this.#first.atMs) / 1_000
    const nodes = [...this.#nodes.values()]
    const roles = [...new Set(nodes.map(node => rolesOf(node.last)))].map(roles => {
      const own = nodes.filter(node => rolesOf(node.last) === roles)
      const cpuPercent = sum(own, node => node.cpuMicros) / 10_000 / seconds
      const rssMiB = sum(own, node => node.rssBytes) / 2 ** 20
      const anonymousMiB = sum(own, node => node.anonymousBytes) / 2 ** 20
      return { roles, processes: own.length, cpuPercent, rssMiB, anonymousMiB }
    })
    const cpuPercent = sum(roles, one => one.cpuPercent)
    const growth = (field: 'commit' | 'term'): number => {
      const total = (sample: ClusterSample): number =>
        sum(clusterStatus(sample).sets, ({ router }) => router[field])
      return Math.max(0, total(last) - total(this.#first))
    }
    return {
      seconds,
      roles,
      cpuPercent,
      busiestSecondCpuPercent: Math.max(this.#busiestPercent, cpuPercent),
      rssMiB: sum(roles, one => one.rssMiB),
      generatorCpuPercent: generatorMicros / 10_000 / seconds,
      generatorRssMiB: process.memoryUsage.rss() / 2 ** 20,
      syncs: sum(nodes, node => node.syncs),
      entries: growth('commit'),
      terms: growth('term')
    }
  }

  #add({ nodes, atMs }: ClusterSample): void {
    let percent = 0
    for (const { id, status } of nodes) {
      if (status?.process === undefined) continue
      const initial = {
        last: status,
        lastAtMs: atMs,
        cpuMicros: 0,
        syncs: 0,
        rssBytes: 0,
        anonymousBytes: 0
      }
      const node = this.#nodes.get(id) ?? initial
      this.#nodes.set(id, node)
      // The counters of a restarted node begin at 0.
      const before = node.last.pid === status.pid ? node.last.process : undefined
      const cpuMicros = status.process.cpuMicros - (before?.cpuMicros ?? 0)
      percent += cpuMicros / 10 / Math.max(atMs - node.lastAtMs, sampleMs)
      node.cpuMicros += cpuMicros
      node.syncs += status.process.syncs - (before?.syncs ?? 0)
      node.rssBytes = Math.max(node.rssBytes, status.process.rssBytes)
      const anonymousKiB = counterOf(status.pid, 'status', 'RssAnon') ?? 0
      node.anonymousBytes = Math.max(node.anonymousBytes, anonymousKiB * 1_024)
      node.last = status
      node.lastAtMs = atMs
    }
    this.#busiestPercent = Math.max(this.#busiestPercent, percent)
  }
}

function sum<T>(items: readonly T[], amountOf: (item: T) => number): number {
  return items.reduce((total, item) => total + amountOf(item), 0)
}

function rolesOf(status: NodeStatus): string {
  const kinds: [string, number][] = [
    ['router', status.routers.length],
    ['transfer', status.transfers.length],
    ['logic', status.logics.length],
    ['arbiter', status.arbiters.length]
  ]
  return kinds.flatMap(([kind, count]) => (count > 0 ? [kind] : [])).join(' + ')
}
