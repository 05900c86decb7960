/**
 * Compares the CPU time of waiting `Sync` calls with that of silent connections: `node --import tsx
 * test/support/measure-waiting.ts [users] [seconds] [waitSeconds …]`, after `npm run build`. Each
 * case has its own node with all roles, and all run at the same time. It fails if the longest wait
 * costs more than twice as much as the connections.
 */
import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { Agent, request } from 'node:http'
import { json } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePorts } from '@ringset/operations/launch/free-ports.ts'
import pMap from 'p-map'
import { UsageMeter } from '../../src/verify/bench/usage.ts'
import { TestCluster } from './test-cluster.ts'

const [users = 5_000, seconds = 120, ...given] = process.argv.slice(2).map(Number)
const waits = given.length > 0 ? given : [50, 300]
const ratioMax = 2
/** Time for startup garbage to be collected. */
const settleMs = 20_000
const agent = new Agent({ keepAlive: true, maxFreeSockets: users })

type Connect = (cluster: TestCluster, httpPort: number, uid: string) => Promise<void>

const silent: Connect = async (cluster, _, uid) => {
  const client = cluster.client(uid)
  // On a busy machine, an attempt can time out.
  await client.connect().catch(() => client.connect())
}

const waiting =
  (waitSeconds: number): Connect =>
  async (cluster, port, uid) => {
    const headers = { authorization: `Bearer ${cluster.token(uid)}` }
    const attempt = async (fields: object): Promise<string | undefined> => {
      const call = request({ port, path: '/v1/sync', method: 'POST', headers, agent })
      const body = JSON.stringify({ device: 'd', ...fields })
      const [response] = await once(call.end(body), 'response')
      return ((await json(response)) as { next?: string }).next
    }
    const sync = async (fields: object): Promise<string> => {
      for (;;) {
        const next = await attempt(fields).catch(() => undefined)
        if (next !== undefined) return next
        failures++
        await sleep(1_000, undefined, { ref: false })
      }
    }
    const repeat = async (start: string): Promise<never> => {
      // Spreads the calls evenly over the time.
      let since = await sync({ since: start, waitSeconds: randomInt(waitSeconds) })
      for (;;) since = await sync({ since, waitSeconds })
    }
    void repeat(await sync({ waitSeconds: 0 }))
  }

async function start(connect: Connect | undefined): Promise<TestCluster> {
  const [peerPort, controlPort, tcpPort, httpPort] = (await freePorts(4)) as [
    number,
    number,
    number,
    number
  ]
  const cluster = await TestCluster.start({
    sets: [{ id: 's1' }],
    nodes: [
      {
        id: 'n1',
        peerPort,
        controlPort,
        roles: [
          { role: 'arbiter', replica: 1 },
          { role: 'router', set: 's1', replica: 1 },
          { role: 'logic', id: 'l1', set: 's1' },
          { role: 'transfer', id: 't1', set: 's1', tcpPort },
          { role: 'api', id: 'api1', httpPort }
        ]
      }
    ]
  })
  clusters.push(cluster)
  const uids = Array.from({ length: users }, (_, i) => `user${i}`)
  if (connect) await pMap(uids, uid => connect(cluster, httpPort, uid), { concurrency: 50 })
  return cluster
}

let failures = 0
const clusters: TestCluster[] = []
try {
  const names = ['no clients', 'silent connections', ...waits.map(wait => `Sync for ${wait} s`)]
  // Their first heartbeats are the most frequent ones, so all begin together.
  const started = await Promise.all([undefined, silent, ...waits.map(waiting)].map(start))
  console.log('All clients are connected.')
  await sleep(settleMs)
  const meters = await Promise.all(
    started.map(({ cluster }) => UsageMeter.start(cluster.control, 60_000))
  )
  failures = 0
  await sleep(seconds * 1_000)
  const usages = await Promise.all(meters.map(meter => meter.stop()))
  console.log(`${failures} calls have failed meanwhile.`)
  const ratios = usages.map(({ cpuPercent }) => cpuPercent / usages[1]!.cpuPercent)
  for (const [i, { cpuPercent, rssMiB }] of usages.entries()) {
    const stats = `${cpuPercent.toFixed(2)} % of a core (${ratios[i]!.toFixed(2)} times)`
    console.log(`${names[i]}: ${stats}, ${rssMiB.toFixed()} MiB`)
  }
  if (ratios.at(-1)! > ratioMax || failures > 0) process.exitCode = 1
} finally {
  await Promise.all(clusters.map(cluster => cluster.close()))
}
