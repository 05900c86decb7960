import { p2pSession } from '../../protocol/session.ts'
import {
  type BenchOptions,
  type BenchReport,
  type BenchRun,
  describeEnvironment,
  measured
} from './bench.ts'
import { logicClientOf, routersOnly } from './bench-cluster.ts'
import { closedLoop, type Operation } from './load.ts'

const bodyBytes = 128
const peersPerWorker = 16
/** Time for the just-in-time compilers of all processes. */
const warmUpSeconds = 6

/**
 * Committed appends to one group of three replicas, sent by a logic client. Measures the replicated
 * log alone.
 */
export async function benchRouter({ seconds, onProgress }: BenchOptions): Promise<BenchReport> {
  onProgress('starting three router processes')
  const own = await routersOnly()
  const { cluster, close } = own
  const client = logicClientOf(own)
  try {
    await client.ready()
    const body = Buffer.alloc(bodyBytes, 'x')
    const runs: BenchRun[] = []
    const appends =
      (run: string): Operation =>
      (n, worker) => {
        const uid = `bench-${run}-${worker}`
        const session = p2pSession(uid, `peer-${n % peersPerWorker}`)
        const clientMsgId = n + 1
        return client.append({ session, uid, deviceId: 'bench', clientMsgId, body })
      }
    onProgress('warming up')
    await closedLoop(appends('warm-up'), {
      inFlight: 256,
      warmupSeconds: 0,
      seconds: warmUpSeconds
    })
    for (const inFlight of [1, 8, 64, 512]) {
      onProgress(`${inFlight} in flight`)
      runs.push(
        await measured(`append ${bodyBytes} B, ${inFlight} in flight`, cluster.control, plan =>
          closedLoop(appends(`${inFlight}`), { inFlight, warmupSeconds: 1, seconds, ...plan })
        )
      )
    }
    return {
      suite: 'router',
      acked:
        'applied by the leader after an fsync on a majority of three replicas, deduplicated, in the timeline',
      runs,
      environment: describeEnvironment()
    }
  } finally {
    await client.close()
    await close()
  }
}
