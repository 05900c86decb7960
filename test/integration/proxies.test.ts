import { readFileSync } from 'node:fs'
import { Agent } from 'node:http'
import { connect as connectTcp } from 'node:net'
import { freePorts } from '@ringset/operations/launch'
import { connect, Files, type NodeSettings, Onboarding } from '@ringset/sdk/client'
import type { ClientSettings } from '@ringset/sdk/internal/client'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { launchBrowser } from '../support/browser.ts'
import { ClientPages, clientScript } from '../support/client-page.ts'
import { Squid } from '../support/company-servers.ts'
import { Office } from '../support/office.ts'
import { TestCluster } from '../support/test-cluster.ts'

/**
 * The connections to a port of this machine, including those that were closed in the last minute.
 */
function connectionsTo(port: number): Set<string> {
  const end = `:${port.toString(16).toUpperCase().padStart(4, '0')}`
  const rows = readFileSync('/proc/net/tcp', 'utf8').trim().split('\n')
  const pairs = rows.map(row => row.trim().split(/\s+/).slice(1, 3))
  const own = pairs.filter(pair => pair.some(address => address.endsWith(end)))
  return new Set(own.map(pair => pair.sort().join()))
}

it.for(['nginx', 'Squid'] as const)('an office polls through %s on few connections', async kind => {
  const [members, messages] = [20, 10]
  const office = await Office.start(kind)
  onTestFinished(() => office.close())
  await office.join(members, 'always')
  const before = connectionsTo(office.gatewayPort)
  for (let sent = 1; sent <= messages; sent++) {
    await office.send(sent)
    await expect.poll(() => office.latenciesMs.length).toBe(sent * members)
  }
  const opened = [...connectionsTo(office.gatewayPort)].filter(ends => !before.has(ends))
  // Each of nginx's two workers may need two connections per member.
  expect(opened.length).toBeLessThanOrEqual(4 * members)
  if (kind !== 'nginx') return

  const browser = await launchBrowser('--ignore-certificate-errors')
  onTestFinished(() => browser.close())
  const page = await browser.newPage({ bypassCSP: true })
  await page.goto(office.url)
  const protocol = `performance.getEntriesByType('navigation')[0].nextHopProtocol`
  expect(await page.evaluate(protocol)).toBe('h2')
  // Each connection occupies an HTTP/1.1 socket, as another tab's would.
  await page.addScriptTag({ content: await clientScript() })
  const addresses = [`${office.url.replace('http', 'ws')}/gateway/s1-t1`]
  const users = Array.from({ length: 12 }, (_, i) => `tab-${i}`).map(uid => {
    return { uid, token: office.cluster.token(uid), addresses, polling: 'always', store: false }
  })
  const polls = await page.evaluate(`Promise.all(${JSON.stringify(users)}.map(async options => {
    const client = await sdk.connect(options)
    await client.send({ to: 'bob' }, 'hello')
    return client.isPolling
  }))`)
  expect(polls).toEqual(Array(12).fill(true))
})

describe('a cluster under a name that only the proxy resolves', () => {
  let cluster: TestCluster
  let entry: string
  let ports: Record<'tcp' | 'ws' | 'otherWs', number>
  beforeAll(async () => {
    const [httpPort = 0, tcp = 0, ws = 0, otherWs = 0, ...more] = await freePorts(8)
    ports = { tcp, ws, otherWs }
    entry = `http://chat.test:${httpPort}`
    const shared = { role: 'transfer', set: 's1', wsAddress: `ws://chat.test:${ws}` } as const
    const roles = [
      { role: 'arbiter', replica: 1 },
      { role: 'router', set: 's1', replica: 1 },
      { role: 'logic', set: 's1', id: 'l1' },
      { role: 'entry', id: 'e1', httpPort },
      { ...shared, id: 't1', wsPort: ws, tcpPort: tcp, tcpAddress: `tcp://chat.test:${tcp}` }
    ] as const
    const second = { ...shared, id: 't2', wsPort: otherWs }
    cluster = await TestCluster.start({
      // Demo sign-in refuses proxied requests.
      entry: { signIn: 'none' },
      sets: [{ id: 's1' }],
      nodes: [
        { id: 'n1', peerPort: more[0]!, controlPort: more[1]!, roles: [...roles] },
        { id: 'n2', peerPort: more[2]!, controlPort: more[3]!, roles: [second] }
      ]
    })
  })
  afterAll(() => cluster?.close())

  async function useSquid(rule: string): Promise<Squid> {
    const squid = await new Squid(port => `http_port 127.0.0.1:${port}\n${rule}`).start()
    vi.stubEnv('http_proxy', squid.url)
    vi.stubEnv('no_proxy', 'other.test')
    onTestFinished(async () => {
      vi.unstubAllEnvs()
      await squid.close()
    })
    return squid
  }

  async function signIn(uid: string, options: ClientSettings & NodeSettings) {
    const client = await connect({ uid, token: cluster.token(uid), ...options })
    onTestFinished(() => client.close())
    await client.send({ to: 'bob' }, 'hello')
    return client
  }

  it('is reached in Node by polling and for files, if the proxy refuses tunnels', async () => {
    await useSquid('acl CONNECT method CONNECT\nhttp_access deny CONNECT\nhttp_access allow all')
    const ann = await signIn('ann', { entry })
    expect(ann.isPolling).toBe(true)
    const files = new Files(ann)
    const content = 'grüße'.repeat(100_000)
    const file = await files.upload({ to: 'bob' }, new Blob([content]), { name: 'plan.txt' })
    await ann.send({ to: 'bob' }, { text: 'x'.repeat(5_000), files: [file] })
    expect(await (await files.download({ to: 'bob' }, file)).text()).toBe(content)
    const refused = new Onboarding(entry).invitation('unknown')
    await expect(refused).rejects.toMatchObject({ facts: { status: expect.any(Number) } })
  })

  it('is reached in Node through tunnels, unless the client must not use the proxy', async () => {
    await useSquid('http_access allow all')
    const ann = await signIn('ann', { entry })
    expect([ann.gateway, ann.isPolling]).toEqual([`ws://chat.test:${ports.ws}`, false])
    const addresses = [`tcp://chat.test:${ports.tcp}`]
    await signIn('cy', { addresses })
    const direct = connect({ entry, user: 'dee', agent: false, timeoutMs: 500 })
    await expect(direct).rejects.toMatchObject({ code: expect.stringMatching(/^NO_/) })
  })

  it('is reached through an agent, even if each request gets the other gateway', async () => {
    let turn = 0
    const agent = new Agent()
    agent.createConnection = options => {
      const port = Number(options.port)
      const gateway = turn++ % 2 === 0 ? ports.ws : ports.otherWs
      return connectTcp(port === ports.ws ? gateway : port, '127.0.0.1')
    }
    expect((await signIn('ann', { entry, agent })).isPolling).toBe(false)
    const eve = await signIn('eve', { entry, agent, polling: 'always' })
    let reconnects = 0
    eve.on('state', () => reconnects++)
    for (let i = 1; i < 20; i++) await eve.send({ to: 'bob' }, 'x'.repeat(i * 200))
    const { nodes } = await cluster.cluster.control.sample()
    const forwarded = nodes.map(({ status }) => status!.metrics.client_polling_forwarded_total ?? 0)
    expect(Math.max(...forwarded)).toBeGreaterThan(5)
    expect(reconnects).toBe(0)
  })

  it('serves more polling tabs than a browser has sockets for HTTP/1.1', async () => {
    const pages = await ClientPages.start()
    onTestFinished(() => pages.close())
    const profile = await pages.profile()
    const addresses = [`ws://127.0.0.1:${ports.ws}`]
    const uids = Array.from({ length: 8 }, (_, i) => `tab-${i}`)
    const tabs = []
    for (const uid of uids) {
      const tab = await pages.open(profile)
      const options = { uid, token: cluster.token(uid), addresses, polling: 'always', store: false }
      await tab.evaluate(`sdk.connect(${JSON.stringify(options)}).then(client => {
        Object.assign(globalThis, { client, texts: [] })
        client.on('message', ({ from, text }) => from === client.uid || texts.push(text))
      })`)
      tabs.push(tab)
    }
    const sends = tabs.map((tab, i) =>
      tab.evaluate(`client.send({ to: '${uids.at(i - 1)}' }, 'hello').then(() => {})`)
    )
    await Promise.all(sends)
    for (const tab of tabs) await expect.poll(() => tab.evaluate('texts')).toEqual(['hello'])
    // With a waiting request of each tab, this one would get a socket only after 20 s.
    const free = `fetch('http://127.0.0.1:${ports.ws}', {
      method: 'POST', signal: AbortSignal.timeout(10000) }).then(({ status }) => status)`
    expect(await tabs[0]!.evaluate(free)).toBe(400)
  })
})
