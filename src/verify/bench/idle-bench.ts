import { type BenchOptions, type BenchReport, describeEnvironment } from './bench.ts'
import { type BenchCluster, wholeCluster } from './bench-cluster.ts'
import { ConversationGraph } from './population/conversation-graph.ts'
import { type BenchTransport, OnlineUsers } from './population/online-users.ts'

export interface IdleOptions extends BenchOptions {
  readonly users: number
  readonly transport: BenchTransport
}

/** Measures the memory that idle, authenticated connections take in the gateway processes. */
export async function benchIdle(options: IdleOptions): Promise<BenchReport> {
  const { seconds, users, transport, onProgress } = options
  onProgress('starting a one-set cluster of six processes')
  const own = await wholeCluster(['s1'])
  const graph = new ConversationGraph({ online: users, conversationsEach: 0 })
  const online = new OnlineUsers(own, graph, transport)
  try {
    const emptyBytes = await settledBytes(own, seconds)
    await online.signIn(done => onProgress(`${done} users online`))
    onProgress('waiting until memory use is stable')
    const fullBytes = await settledBytes(own, seconds)
    return {
      suite: 'idle',
      acked:
        'connected, authenticated, registered with the router; resident memory of the gateway processes (without kernel buffers)',
      runs: [
        {
          name: 'idle',
          rows: [],
          facts: {
            transport,
            connections: users,
            emptyMiB: toMiB(emptyBytes),
            connectedMiB: toMiB(fullBytes),
            kibPerConnection: Math.round(((fullBytes - emptyBytes) / users / 1024) * 10) / 10
          }
        }
      ],
      environment: describeEnvironment()
    }
  } finally {
    online.close()
    await own.close()
  }
}

/**
 * Resident memory of all processes with a gateway: the minimum of the last samples, taken once per
 * second.
 */
async function settledBytes({ cluster }: BenchCluster, seconds: number): Promise<number> {
  const samples: number[] = []
  for (let i = 0; i < Math.max(3, seconds); i++) {
    await new Promise(resolve => setTimeout(resolve, 1_000))
    const { nodes } = await cluster.control.sample()
    const gateways = nodes.filter(({ status }) => (status?.transfers.length ?? 0) > 0)
    samples.push(gateways.reduce((sum, { status }) => sum + (status?.process?.rssBytes ?? 0), 0))
  }
  return Math.min(...samples.slice(-3))
}

function toMiB(bytes: number): number {
  return Math.round(bytes / 2 ** 20)
}
