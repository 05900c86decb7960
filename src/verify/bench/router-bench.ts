import { p2pSession } from '../../protocol/session.ts'
import {
  type BenchOptions,
  type BenchReport,
  type BenchRun,
  describeEnvironment,
  measured,
  rounded
} from './bench.ts'
import { closedOnInterrupt, logicClientOf, routersOnly } from './bench-cluster.ts'
import { EtcdCluster } from './etcd-cluster.ts'
import { closedLoop, type Operation } from './load.ts'

const body = Buffer.alloc(128, 'x')
const peersPerWorker = 16
/** Time for the just-in-time compilers of all processes. */
const warmUp = { inFlight: 64, warmupSeconds: 0, seconds: 6 }
/**
 * Before a comparison. Code that runs once per log entry is compiled only after thousands of
 * entries, which the large entries of the first warm-up do not reach.
 */
const smallEntriesWarmUp = { inFlight: 1, warmupSeconds: 0, seconds: 20 }

export interface RouterBenchOptions extends BenchOptions {
  readonly inFlight: readonly number[]
  /** Number of measurements for each number in flight. */
  readonly rounds: number
  /** Name or path of the program of etcd, which is then measured alternately. */
  readonly etcd?: string | undefined
}

/**
 * Committed appends to one group of three replicas, sent by a logic client. Measures the replicated
 * log alone.
 */
export async function benchRouter(options: RouterBenchOptions): Promise<BenchReport> {
  const { seconds, rounds, onProgress } = options
  onProgress('starting three router processes')
  const own = await routersOnly()
  const client = logicClientOf(own)
  let etcd: EtcdCluster | undefined
  try {
    if (options.etcd !== undefined) {
      onProgress('starting three members of etcd')
      etcd = await closedOnInterrupt(EtcdCluster.start(options.etcd))
    }
    let clientMsgId = 0
    const append: Operation = (n, worker) => {
      const uid = `bench-${worker}`
      const session = p2pSession(uid, `peer-${n % peersPerWorker}`)
      return client.append({ session, uid, deviceId: 'bench', clientMsgId: ++clientMsgId, body })
    }
    const put: Operation = (n, worker) => etcd!.put(`bench-${worker}/${n % peersPerWorker}`, body)
    await client.ready()
    onProgress('warming up')
    await closedLoop(append, warmUp)
    if (etcd !== undefined) {
      await closedLoop(append, smallEntriesWarmUp)
      await closedLoop(put, { ...warmUp, seconds: 2 })
    }
    const runs: BenchRun[] = []
    for (const inFlight of options.inFlight) {
      const load = { inFlight, warmupSeconds: Math.min(1, seconds / 2), seconds }
      const ratios: number[] = []
      for (let round = 0; round < rounds; round++) {
        onProgress(`${inFlight} in flight`)
        const name = `append ${body.length} B, ${inFlight} in flight`
        const run = await measured(name, own.cluster.control, plan =>
          closedLoop(append, { ...load, ...plan })
        )
        runs.push(run)
        if (etcd === undefined) continue
        const row = { ...(await closedLoop(put, load)), name: `etcd put, ${inFlight} in flight` }
        runs.push({ name: row.name, rows: [row], facts: {} })
        ratios.push(run.rows[0]!.p50Ms / row.p50Ms)
      }
      if (etcd !== undefined) runs.push(comparison(inFlight, ratios))
    }
    const acked =
      'applied by the leader after an fsync on a majority of three replicas, deduplicated, in the timeline'
    return { suite: 'router', acked, runs, environment: describeEnvironment() }
  } finally {
    await client.close()
    await etcd?.close()
    await own.close()
  }
}

/** @param ratios of the median latencies, one for each round. */
function comparison(inFlight: number, ratios: readonly number[]): BenchRun {
  const sorted = ratios.map(rounded).sort((a, b) => a - b)
  const facts = { median: sorted[sorted.length >> 1]!, lowest: sorted[0]!, highest: sorted.at(-1)! }
  return { name: `p50 of ringset / p50 of etcd, ${inFlight} in flight`, rows: [], facts }
}
