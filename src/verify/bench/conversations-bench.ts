import { setTimeout as sleep } from 'node:timers/promises'
import { clientAddresses } from '../../config/node-ports.ts'
import { createToken } from '../../net/clients/token.ts'
import { createClient } from '../../sdk/client/node/node.ts'
import { type BenchOptions, type BenchReport, type BenchRun, describeEnvironment } from './bench.ts'
import { type BenchCluster, type LayoutOptions, startLayout } from './bench-cluster.ts'
import { ConversationGraph, uidOf } from './population/conversation-graph.ts'
import { OnlineUsers } from './population/online-users.ts'
import { StoredPopulation } from './population/populate.ts'
import { type Usage, UsageMeter } from './usage.ts'

export interface ConversationsOptions extends BenchOptions, LayoutOptions {
  readonly users: number
  /** Conversations of each user. */
  readonly each: readonly number[]
  /** Seconds between the last message and the sign-ins. */
  readonly pause: number
}

const pages = 200
const hourMs = 3_600_000

/** Measures how sign-ins and the conversation list depend on the number of conversations. */
export async function benchConversations(options: ConversationsOptions): Promise<BenchReport> {
  const runs: BenchRun[] = []
  for (const conversationsEach of options.each) {
    const shape = { online: options.users, conversationsEach }
    const graph = new ConversationGraph(shape)
    const own = await startLayout(options)
    try {
      await new StoredPopulation(shape, options.layout).complete(own, graph, options.onProgress)
      options.onProgress(`waiting ${options.pause} s`)
      await sleep(options.pause * 1_000)
      const facts = { ...(await measureSignIns(own, graph, options)), ...(await measureList(own)) }
      runs.push({ name: `${conversationsEach} conversations each`, rows: [], facts })
    } finally {
      await own.close()
    }
  }
  const acked = 'processor time of the cluster; devices start at the newest messages; pages of 20'
  return { suite: 'conversations', acked, runs, environment: describeEnvironment() }
}

async function measureSignIns(own: BenchCluster, graph: ConversationGraph, options: BenchOptions) {
  const online = new OnlineUsers(own, graph)
  try {
    const signIns = await usageOf(own, () =>
      online.signIn(done => options.onProgress(`${done} users online`))
    )
    const silence = await usageOf(own, () => sleep(options.seconds * 1_000))
    return {
      signInMs: processorMs(signIns, graph.online),
      silenceCpuPercent: silence.cpuPercent.toFixed(1)
    }
  } finally {
    online.close()
  }
}

async function measureList(own: BenchCluster) {
  const { config, secret } = own
  const addresses = config.nodes.flatMap(({ host, roles }) =>
    roles.flatMap(role => clientAddresses(config, host, role))
  )
  const uid = uidOf(0)
  const token = createToken(secret, uid, Date.now() + hourMs)
  const client = createClient({ uid, token, addresses, startAt: 'newest' })
  let after: string | undefined
  const read = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) after = (await client.conversations({ limit: 20, after })).next
  }
  try {
    await client.connect({ timeoutMs: 120_000 })
    // The cluster removes the routes of the other devices meanwhile.
    await sleep(3_000)
    return {
      firstPageMs: processorMs(await usageOf(own, () => read(1)), 1),
      pageMs: processorMs(await usageOf(own, () => read(pages)), pages)
    }
  } finally {
    await client.close()
  }
}

async function usageOf({ cluster }: BenchCluster, work: () => Promise<unknown>): Promise<Usage> {
  const meter = await UsageMeter.start(cluster.control)
  await work()
  return meter.stop()
}

function processorMs({ cpuPercent, seconds }: Usage, operations: number): string {
  return ((10 * cpuPercent * seconds) / operations).toFixed(1)
}
