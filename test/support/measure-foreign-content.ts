/**
 * Measures how hostile pages and webhook posts affect other users of a node: `node --import tsx
 * test/support/measure-foreign-content.ts [seconds] [attackers]`, after `npm run build`. The attack
 * comes from another process, at the permitted rates.
 */
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { fileURLToPath } from 'node:url'
import { silentLog } from '@ringset/base/ports.ts'
import { webhookLimits } from '@ringset/features/bots/incoming-webhooks.ts'
import { previewLimits } from '@ringset/features/link-previews/page-fetcher.ts'
import { freePorts } from '@ringset/operations/launch/free-ports.ts'
import { createClient } from '@ringset/sdk/client'
import { Bots } from '@ringset/sdk/client/bots/bots.ts'
import { Personal } from '@ringset/sdk/client/conversations/personal.ts'
import { measured } from '../../src/verify/bench/bench.ts'
import { openLoop } from '../../src/verify/bench/load.ts'
import { TestCluster } from './test-cluster.ts'

interface Attack {
  readonly entry: string
  readonly users: readonly { readonly uid: string; readonly token: string }[]
}

const bystanders = { users: 20, perSecond: 100 }
const growthMaxMiB = 200

function hostilePages(): ((response: ServerResponse) => void)[] {
  const fill = (part: string) => part.repeat(520_000 / part.length)
  const pages = [
    `<title>${fill('long title ')}</title>`,
    `<title>a</title>${fill(`<b>${'<mi>'.repeat(15)}</b>`)}`,
    `<title>${fill('&amp;')}</title><meta charset=gbk>`,
    `<title>a</title><meta ${fill('a=b ')}>`
  ].map(page => Buffer.from(page))
  const inPieces = Buffer.from(
    `HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n${'1\r\na\r\n'.repeat(520_000)}`
  )
  return [
    ...pages.map(page => (response: ServerResponse) => {
      response.writeHead(200, { 'content-type': 'text/html' }).end(page)
    }),
    response => response.socket!.end(inPieces)
  ]
}

function hostilePosts(): string[] {
  let quote: object = { type: 'text', text: 'a\n'.repeat(80_000), style: { bold: true } }
  for (let i = 0; i < 6; i++) quote = { type: 'rich_text_quote', elements: [quote] }
  return [
    JSON.stringify({ blocks: [{ type: 'rich_text', elements: [quote] }] }),
    JSON.stringify({ attachments: Array(19_000).fill({ text: 'a' }) }),
    JSON.stringify({ text: '*a <b ~c '.repeat(28_000) }),
    `{"text":"a","blocks":${'['.repeat(120_000)}${']'.repeat(120_000)}}`
  ]
}

/** Runs in the child process. It reports when it has begun, and its results on request. */
async function attack({ entry, users }: Attack): Promise<void> {
  const pages = hostilePages()
  const posts = hostilePosts()
  const site = createServer(({ url }, response) =>
    pages[Number(url!.slice(1)) % pages.length]!(response)
  )
  await once(site.listen(0, '127.0.0.1'), 'listening')
  const results: Record<string, number> = {}
  const repeat = (name: string, perMinute: number, run: (n: number) => Promise<unknown>) => {
    let n = 0
    setInterval(async () => {
      const key = `${name}: ${await run(n++).catch(error => error.code)}`
      results[key] = (results[key] ?? 0) + 1
    }, 60_000 / perMinute)
  }
  for (const user of users) {
    const client = createClient({ ...user, entry, log: silentLog })
    await client.connect()
    const group = user.uid
    await client.group(group).create()
    const urls: string[] = []
    while (urls.length * webhookLimits.postsPerMinute < webhookLimits.postsPerMinutePerUser)
      urls.push((await new Bots(client).createWebhook(group, 'Attack')).url)
    repeat('posts', webhookLimits.postsPerMinutePerUser, async n => {
      const body = posts[n % posts.length]!
      const answer = await fetch(urls[n % urls.length]!, { method: 'POST', body })
      await answer.text()
      return answer.status
    })
    repeat('pages', previewLimits.requestsPerMinute, async n => {
      const link = `http://127.0.0.1:${(site.address() as AddressInfo).port}/${n}`
      const sent = await client.send({ group }, link)
      return (await new Personal(client).addPreview(sent, link)) ? 'preview' : 'none'
    })
  }
  process.on('message', () => process.send!(results)).on('disconnect', () => process.exit())
  process.send!('begun')
}

/** One process, so that the entry point shares the event loop with all other roles. */
async function startNode() {
  const [peerPort, controlPort, tcpPort, httpPort] = (await freePorts(4)) as number[]
  const set = 's1'
  const test = await TestCluster.start({
    sets: [{ id: set }],
    linkPreviews: { allowedNetworks: ['127.0.0.1'] },
    nodes: [
      {
        id: 'n1',
        peerPort: peerPort!,
        controlPort: controlPort!,
        roles: [
          { role: 'arbiter', replica: 1 },
          { role: 'router', set, replica: 1 },
          { role: 'transfer', id: 't1', set, tcpPort: tcpPort! },
          { role: 'logic', id: 'l1', set },
          { role: 'entry', id: 'e1', httpPort: httpPort! }
        ]
      }
    ]
  })
  return { test, entry: `http://127.0.0.1:${httpPort}` }
}

async function measure(seconds: number, attackers: number): Promise<void> {
  const { test, entry } = await startNode()
  const child = fork(fileURLToPath(import.meta.url), ['attack'])
  try {
    const clients = Array.from({ length: bystanders.users }, (_, n) => test.client(`user-${n}`))
    await Promise.all(clients.map(client => client.connect()))
    const period = async (name: string) => {
      const send = (n: number) => clients[n % clients.length]!.send({ to: 'reader' }, 'hello')
      const { rows, usage } = await measured(name, test.cluster.control, plan =>
        openLoop(send, { perSecond: bystanders.perSecond, warmupSeconds: 5, seconds, ...plan })
      )
      const { p50Ms, p99Ms, maxMs, failed } = rows[0]!
      const [rssMiB, cpuPercent] = [usage.rssMiB, usage.cpuPercent].map(Math.round)
      return { p50Ms, p99Ms, maxMs, failed, rssMiB: rssMiB!, cpuPercent }
    }
    const baseline = await period('baseline')
    const users = Array.from({ length: attackers }, (_, n) => `attacker-${n}`).map(uid => ({
      uid,
      token: test.token(uid)
    }))
    const ask = async (request: object) => {
      child.send(request)
      return (await once(child, 'message', { signal: AbortSignal.timeout(60_000) }))[0]
    }
    await ask({ entry, users } satisfies Attack)
    const attacked = await period('attack')
    console.table({ baseline, attacked })
    const results: Record<string, number> = await ask({})
    console.table(results)
    const isHarmless =
      attacked.failed === 0 &&
      attacked.p99Ms <= 2 * baseline.p99Ms &&
      attacked.rssMiB - baseline.rssMiB <= growthMaxMiB
    // An attack that the node has refused proves nothing.
    if (!isHarmless || !results['pages: preview'] || !results['posts: 200']) process.exitCode = 1
  } finally {
    child.kill()
    await test.close()
  }
}

const [first = '60', attackers = '1'] = process.argv.slice(2)
if (first === 'attack') process.once('message', given => void attack(given as Attack))
else await measure(Number(first), Number(attackers))
