import { clientAddresses } from '../../config/node-ports.ts'
import { createToken } from '../../net/clients/token.ts'
import type { Sent } from '../../sdk/client/api.ts'
import { createClient } from '../../sdk/client/node/node.ts'
import {
  type BenchOptions,
  type BenchReport,
  type BenchRow,
  type BenchRun,
  describeEnvironment,
  rounded
} from './bench.ts'
import { type LayoutOptions, logicClientOf, startLayout } from './bench-cluster.ts'
import { LatencyRecorder } from './latency.ts'

const burstMessages = 500
const dayMs = 86_400_000
const body = 'x'.repeat(32)

type Send = (to: string) => Promise<Sent>

/** How long 500 simultaneous calls of one sender take: to one conversation, and to 500. */
export async function benchBurst(options: BenchOptions & LayoutOptions): Promise<BenchReport> {
  const { layout, seconds, onProgress } = options
  onProgress(`starting the cluster ${layout}`)
  const own = await startLayout(options)
  const { config, secret } = own
  const logic = logicClientOf(own)
  const addresses = config.nodes.flatMap(({ host, roles }) =>
    roles.flatMap(role => clientAddresses(config, host, role))
  )
  const token = createToken(secret, 'ann', Date.now() + dayMs)
  const client = createClient({ uid: 'ann', token, addresses })
  try {
    await client.connect()
    const senders: Record<string, Send> = {
      client: to => client.send({ to }, body),
      LogicClient: to => logic.append({ uid: 'shop', to, body })
    }
    const runs: BenchRun[] = []
    for (const [name, send] of Object.entries(senders)) {
      onProgress(`bursts of a ${name}`)
      const rows = await compare(name, send, seconds)
      runs.push({ name, rows, facts: { ratioOfMedians: rounded(rows[0]!.p50Ms / rows[1]!.p50Ms) } })
    }
    return {
      suite: 'burst',
      acked: `all ${burstMessages} messages of a burst are acknowledged. The times are those of whole bursts, the rate is that of messages`,
      runs,
      environment: describeEnvironment()
    }
  } finally {
    await client.close()
    await logic.close()
    await own.close()
  }
}

/** Measures both kinds of bursts alternately, after one of each as a warm-up. */
async function compare(name: string, send: Send, seconds: number): Promise<BenchRow[]> {
  const kinds = [1, burstMessages].map(conversations => {
    return { conversations, durations: new LatencyRecorder(), totalMs: 0 }
  })
  for (const { conversations } of kinds) await burst(send, conversations)
  const endMs = performance.now() + seconds * 1_000
  while (performance.now() < endMs) {
    for (const kind of kinds) {
      const durationMs = await burst(send, kind.conversations)
      kind.durations.record(durationMs)
      kind.totalMs += durationMs
    }
  }
  return kinds.map(({ conversations, durations, totalMs }) => {
    const summary = durations.summary()
    const perSecond = (summary.count * burstMessages * 1_000) / totalMs
    const target = conversations === 1 ? 'one conversation' : `${conversations} conversations`
    return { name: `${name} to ${target}`, ...summary, perSecond, failed: 0 }
  })
}

/** Returns the duration in milliseconds. Throws if the order of the calls was not kept. */
async function burst(send: Send, conversations: number): Promise<number> {
  const startedMs = performance.now()
  const sent = await Promise.all(
    Array.from({ length: burstMessages }, (_, i) => send(`contact-${i % conversations}`))
  )
  const durationMs = performance.now() - startedMs
  if (sent.some(({ msgid }, i) => msgid <= (sent[i - conversations]?.msgid ?? 0))) {
    throw new Error('the messages of a burst were stored out of order')
  }
  return durationMs
}
