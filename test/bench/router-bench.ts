import { p2pSession } from '@ringset/protocol'
import type { BenchOptions, BenchReport, BenchRun } from '@ringset/verify/bench'
import { describeEnvironment, measured } from '../../src/verify/bench/bench.ts'
import { logicClientOf, routersOnly } from '../../src/verify/bench/bench-cluster.ts'
import { closedLoop, type Operation } from '../../src/verify/bench/load.ts'

const body = Buffer.alloc(128, 'x')
const peersPerWorker = 16
/** JIT warm-up time for all processes. */
const warmUp = { inFlight: 64, warmupSeconds: 0, seconds: 6 }

export interface RouterBenchOptions extends BenchOptions {
  readonly inFlight: readonly number[]
}

/**
 * Committed appends to one group of three replicas, sent by a logic client. Measures the replicated
 * log alone.
 */
export async function benchRouter(options: RouterBenchOptions): Promise<BenchReport> {
  const { seconds, onProgress } = options
  onProgress('starting three router processes')
  await using own = await routersOnly()
  await using client = logicClientOf(own)
  let clientMsgId = 0
  const append: Operation = (n, worker) => {
    const uid = `bench-${worker}`
    const session = p2pSession(uid, `peer-${n % peersPerWorker}`)
    return client.append({ session, uid, deviceId: 'bench', clientMsgId: ++clientMsgId, body })
  }
  await client.ready()
  onProgress('warming up')
  await closedLoop(append, warmUp)
  const runs: BenchRun[] = []
  for (const inFlight of options.inFlight) {
    const load = { inFlight, warmupSeconds: Math.min(1, seconds / 2), seconds }
    onProgress(`${inFlight} in flight`)
    const name = `append ${body.length} B, ${inFlight} in flight`
    runs.push(
      await measured(name, own.cluster.control, plan => closedLoop(append, { ...load, ...plan }))
    )
  }
  const acked =
    'applied by the leader after an fsync on a majority of three replicas, deduplicated, in the timeline'
  return { suite: 'router', acked, runs, environment: describeEnvironment() }
}
