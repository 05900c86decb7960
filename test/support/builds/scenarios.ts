import { setTimeout as sleep } from 'node:timers/promises'
import { createToken } from '@ringset/sdk/backend/create-token.ts'
import { LogicClient } from '@ringset/sdk/backend/logic-client.ts'
import { connect } from '@ringset/sdk/client'
import pMap from 'p-map'
import { BuiltCluster } from './built-cluster.ts'

/** Metric name → value. Lower is better for all. */
export type Stats = Record<string, number>

export interface Settings {
  readonly slots: number
  readonly users: number
  /** The duration of a measurement, and of the warm-up before it. */
  readonly seconds: number
}

type Scenario = (build: string, settings: Settings) => Promise<Stats>

async function withCluster(
  cluster: BuiltCluster,
  measure: (cluster: BuiltCluster) => Promise<Stats>
) {
  try {
    await cluster.start()
    return await measure(cluster)
  } finally {
    await cluster.stop()
  }
}

/** The costs of a command, including the work that the cluster does for it afterwards. */
async function costsOf(cluster: BuiltCluster, name: string, words = name): Promise<Stats> {
  await cluster.settle()
  const epoch = await cluster.epoch()
  const { cpuMs } = cluster.usage()
  const startMs = performance.now()
  // A node that the command stops can only be read while it runs.
  const reading = setInterval(() => cluster.usage(), 250)
  await cluster.run(words).finally(() => clearInterval(reading))
  const seconds = (performance.now() - startMs) / 1_000
  await cluster.settle()
  return {
    [`${name}: s`]: seconds,
    [`${name}: s until idle`]: (performance.now() - startMs) / 1_000,
    [`${name}: CPU s`]: (cluster.usage().cpuMs - cpuMs) / 1_000,
    [`${name}: epochs`]: (await cluster.epoch()) - epoch
  }
}

/** Runs commands on the cluster of the README's tour, which has one message. */
const commands =
  (all: Record<string, string>): Scenario =>
  (build, { slots, seconds }) =>
    withCluster(new BuiltCluster(build, 'local', slots), async cluster => {
      await cluster.run('send --as acme-ann --to bob hello')
      // After a start, Node compiles the program, and the first evaluation of the alerts connects
      // to all nodes after 30 s. Neither is a cost of a command.
      await sleep(seconds * 1_000)
      const stats: Stats = {}
      for (const [name, words] of Object.entries(all)) {
        Object.assign(stats, await costsOf(cluster, name, words))
      }
      return stats
    })

/** Lets connected users write to five contacts each. @returns a function that ends the traffic. */
async function startTraffic(cluster: BuiltCluster, users: number, perSecond: number) {
  const secret = cluster.secretOf('secret')
  const signIn = (uid: string) => {
    const token = createToken(secret, uid, Date.now() + 86_400_000)
    return connect({ uid, token, addresses: cluster.clientAddresses })
  }
  const uids = Array.from({ length: users }, (_, i) => `u${i}`)
  const clients = await pMap(uids, signIn, { concurrency: 16 })
  const latenciesMs: number[] = []
  const open = new Set<Promise<unknown>>()
  let sent = 0
  const send = (): void => {
    const from = (sent * 7_919) % users
    const to = uids[(from + 1 + 7 * (Math.floor(sent++ / users) % 5)) % users]!
    const startMs = performance.now()
    const sending = clients[from]!.send({ to }, 'x'.repeat(100)).then(() => {
      latenciesMs.push(performance.now() - startMs)
      open.delete(sending)
    })
    open.add(sending)
  }
  const timer = setInterval(send, 1_000 / perSecond)
  const stop = async (): Promise<void> => {
    clearInterval(timer)
    await Promise.all(open)
    await Promise.all(clients.map(client => client.close()))
  }
  return { latenciesMs, stop }
}

function quantiles(name: string, latenciesMs: readonly number[]): Stats {
  const sorted = [...latenciesMs].sort((a, b) => a - b)
  const at = (share: number): number => sorted[Math.ceil(share * sorted.length) - 1]!
  return {
    [`${name}: median ms`]: at(0.5),
    [`${name}: p99 ms`]: at(0.99),
    [`${name}: longest wait ms`]: at(1)
  }
}

/** `set add` under traffic. Each user has one conversation with one message. */
const growth: Scenario = (build, { slots, users }) =>
  withCluster(new BuiltCluster(build, 'local', slots), async cluster => {
    const credential = cluster.secretOf('credential')
    const logic = new LogicClient({
      addresses: cluster.peerAddresses,
      credential,
      deadlineMs: 60_000
    })
    const pairs = Array.from({ length: users / 2 }, (_, i) => ({
      uid: `u${2 * i}`,
      to: `u${2 * i + 1}`
    }))
    await pMap(pairs, pair => logic.append({ ...pair, body: 'hello' }), { concurrency: 1_024 })
    await logic.close()
    const { latenciesMs, stop } = await startTraffic(cluster, 500, 50)
    await sleep(3_000)
    latenciesMs.length = 0
    const costs = await costsOf(cluster, 'set add under traffic', 'set add')
    await stop()
    return { ...costs, ...quantiles('set add under traffic', latenciesMs) }
  })

/** Acknowledgement latency of a single process at 200 messages per second. */
const tail: Scenario = (build, { seconds }) =>
  withCluster(new BuiltCluster(build, 'single'), async cluster => {
    const { latenciesMs, stop } = await startTraffic(cluster, 500, 200)
    await sleep(seconds * 1_000)
    latenciesMs.length = 0
    await sleep(seconds * 1_000)
    await stop()
    return quantiles('200 messages per second', latenciesMs)
  })

const idle: Scenario = (build, { seconds }) =>
  withCluster(new BuiltCluster(build, 'local'), async cluster => {
    await sleep(seconds * 1_000)
    const before = cluster.usage()
    await sleep(seconds * 1_000)
    const { wakeups, cpuMs } = cluster.usage()
    return {
      'idle: % of a core': (cpuMs - before.cpuMs) / seconds / 10,
      'idle: wake-ups a second': (wakeups - before.wakeups) / seconds
    }
  })

export const scenarios: Record<string, Scenario> = {
  sets: commands({ 'set add': 'set add', 'set remove': 'set remove s3' }),
  tenants: commands({
    'tenant add': 'tenant add acme --prefix acme- --yes',
    'tenant move': 'tenant move acme --set s2',
    'tenant remove': 'tenant remove acme --yes',
    erasure: 'user erase bob --yes'
  }),
  growth,
  tail,
  idle
}
