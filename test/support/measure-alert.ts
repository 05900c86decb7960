/**
 * Measures the push notifications for a mention of all members of a large group:
 * `node --import tsx test/support/measure-alert.ts [members] [answerMs]`, after `npm run build`.
 * Each member has a subscription of Web Push at one service, which answers after `answerMs`. It
 * fails unless all are notified within two minutes.
 */
import { createECDH, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { Agent, createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePorts } from '@ringset/operations/launch/free-ports.ts'
import pMap from 'p-map'
import { UsageMeter } from '../../src/verify/bench/usage.ts'
import { createGroup, group } from '../bench/fan-out/groups-bench.ts'
import { listenerUid } from '../bench/fan-out/listeners.ts'
import { allowLoopback } from './push-endpoint.ts'
import { TestCluster } from './test-cluster.ts'

const [members = 100_000, answerMs = 50] = process.argv.slice(2).map(Number)
const goalMs = 120_000
const silenceMs = 40_000

/** When each user was notified. */
const notified = new Map<string, number>()
let lastMs = 0
const service = createServer((request, response) => {
  lastMs = performance.now()
  notified.set(request.url!.slice(1), lastMs)
  request.resume()
  setTimeout(() => response.writeHead(201).end(), answerMs)
})
await once(service.listen(0, '127.0.0.1'), 'listening')

const ports = await freePorts(6)
const port = ports.pop()!
const node = (id: string) => ({ id, peerPort: ports.pop()!, controlPort: ports.pop()! })
const test = await TestCluster.start({
  cluster: { name: 'alert' },
  sets: [{ id: 's1' }],
  ...allowLoopback,
  nodes: [
    {
      ...node('n1'),
      roles: [
        { role: 'arbiter', replica: 1 },
        { role: 'router', set: 's1', replica: 1 },
        { role: 'transfer', id: 't1', set: 's1', tcpPort: ports.pop()! },
        { role: 'logic', id: 'l1', set: 's1' }
      ]
    },
    { ...node('n2'), roles: [{ role: 'entry', id: 'e1', httpPort: port }] }
  ]
})
try {
  await measure()
} finally {
  service.close().closeAllConnections()
  await test.close()
}

async function measure(): Promise<void> {
  const backend = test.logicClient({ deadlineMs: 60_000 })
  await createGroup(backend, members)
  const uids = Array.from({ length: members }, (_, i) => listenerUid(i))
  await subscribe([...uids, 'outsider'])
  const meter = await UsageMeter.start(test.cluster.control, goalMs)
  const startMs = performance.now()
  lastMs = startMs
  await backend.append({ group, uid: uids[0]!, body: { text: 'News', mentionsAll: true } })
  let otherMs: number | undefined
  while (notified.size < members && performance.now() < lastMs + silenceMs) {
    await sleep(100)
    if (otherMs !== undefined || notified.size < members / 2) continue
    otherMs = performance.now()
    await backend.append({ to: 'outsider', uid: 'friend', body: 'hello' })
  }
  const { roles } = await meter.stop()
  const [firstMs = startMs] = notified.values()
  const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`
  const reached = uids.filter(uid => notified.has(uid)).length
  console.log(`${reached} of ${members - 1} members were notified`)
  console.log(
    `the first after ${seconds(firstMs - startMs)}, the last after ${seconds(lastMs - startMs)}`
  )
  console.log(`a message of two users meanwhile: ${seconds(notified.get('outsider')! - otherMs!)}`)
  for (const { roles: name, cpuPercent } of roles)
    console.log(`${name || 'entry'}: ${cpuPercent.toFixed(0)} % of a core`)
  if (reached < members - 1 || lastMs - startMs > goalMs) process.exitCode = 1
}

async function subscribe(uids: readonly string[]): Promise<void> {
  const p256dh = createECDH('prime256v1').generateKeys('base64url')
  const keys = { p256dh, auth: randomBytes(16).toString('base64url') }
  const origin = `http://127.0.0.1:${(service.address() as AddressInfo).port}`
  const agent = new Agent({ keepAlive: true })
  const put = async (uid: string): Promise<void> => {
    const headers = {
      authorization: `Bearer ${test.token(uid)}`,
      'content-type': 'application/json'
    }
    const call = request({ port, path: '/v1/push/subscriptions/d', method: 'PUT', headers, agent })
    const body = JSON.stringify({ endpoint: `${origin}/${uid}`, keys })
    const [response] = await once(call.end(body), 'response')
    const answer = await text(response)
    if (response.statusCode !== 200) throw new Error(answer)
  }
  await pMap(uids, put, { concurrency: 128 })
  agent.destroy()
}
