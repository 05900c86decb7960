import { counterOf, threadsOf } from '@ringset/control/machine'
import { rounded } from './bench.ts'
import type { BenchCluster } from './bench-cluster.ts'

/** The counters of one process, by the name under which they are reported. */
type Counters = Map<string, number>

const metricNames: Readonly<Record<string, string>> = {
  process_cpu_seconds_total: 'processorMs',
  router_entry_commands_count: 'logEntries',
  storage_synced_batches_total: 'syncs',
  storage_written_bytes_total: 'storedBytes',
  storage_flushed_bytes_total: 'flushedBytes',
  storage_compacted_bytes_total: 'compactedBytes',
  storage_found_reads_total: 'foundReads',
  storage_empty_reads_total: 'emptyReads',
  storage_filtered_reads_total: 'filteredReads',
  storage_blocking_reads_total: 'blockingReads'
}

/** Packet kinds with a lower per-message count than this are not listed. */
const listedPerMessage = 0.02

/**
 * Counts the work of all processes of a cluster, including their idle work. It reads `/metrics` and
 * `/proc` only at the start and end of a period. Write calls and wake-ups are known only on Linux.
 */
export async function readCosts({ cluster, config }: BenchCluster): Promise<Counters[]> {
  const processes = cluster.processes()
  return await Promise.all(
    config.nodes.map(async ({ id, monitorPort }) => {
      const counters: Counters = new Map(Object.values(metricNames).map(name => [name, 0]))
      const response = await fetch(`http://127.0.0.1:${monitorPort}/metrics`)
      addKernelCounters(counters, processes.find(one => one.id === id)!.pid)
      addMetrics(counters, await response.text())
      return counters
    })
  )
}

function add(counters: Counters, name: string, amount: number): void {
  counters.set(name, (counters.get(name) ?? 0) + amount)
}

function addMetrics(counters: Counters, text: string): void {
  for (const [, metric = '', value] of text.matchAll(/^ringset_(\w+)\{.*\} (\S+)$/gm)) {
    const [, way, party, kind] = /^packets_(to|from)_([a-z]+)_(\w+)_total$/.exec(metric) ?? []
    const name = kind ? `packets ${way} ${party}, ${kind.toUpperCase()}` : metricNames[metric]
    if (name) add(counters, name, Number(value) * (name.endsWith('Ms') ? 1_000 : 1))
  }
}

function addKernelCounters(counters: Counters, pid: number): void {
  const writeCalls = counterOf(pid, 'io', 'syscw')
  if (writeCalls === undefined) return
  add(counters, 'writeCalls', writeCalls)
  for (const thread of threadsOf(pid)) {
    const name = thread === pid ? 'wakeUpsOfMainThreads' : 'wakeUpsOfOtherThreads'
    add(counters, name, counterOf(pid, `task/${thread}/status`, 'voluntary_ctxt_switches') ?? 0)
  }
}

/** The counter increase between two readings, per message. */
export function costsPerMessage(
  before: readonly Counters[],
  after: readonly Counters[],
  messages: number
): Record<string, number> {
  const sums: Counters = new Map()
  let busiestMs = 0
  for (const [i, counters] of after.entries()) {
    for (const [name, value] of counters) {
      const each = (value - (before[i]!.get(name) ?? 0)) / Math.max(1, messages)
      add(sums, name, each)
      if (name === 'processorMs') busiestMs = Math.max(busiestMs, each)
    }
  }
  const isPacket = ([name]: [string, number]) => name.startsWith('packets')
  const packets = [...sums].filter(sum => isPacket(sum) && sum[1] >= listedPerMessage).sort()
  const listed = [...[...sums].filter(sum => !isPacket(sum)), ...packets]
  return {
    processorMsOfBusiestProcess: rounded(busiestMs),
    ...Object.fromEntries(listed.map(([name, each]) => [name, rounded(each)]))
  }
}
