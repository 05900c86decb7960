import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { HttpClient, PublicHttpClient } from '@ringset/net/http'
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest'
import { mailLink } from '../../src/services/foundation/accounts/link-mail.ts'
import { certificateFiles } from '../support/certificates.ts'
import { CommandLine } from '../support/command-line.ts'
import { ClickHouse, MailServer, Tinyproxy } from '../support/company-servers.ts'
import { singleConsoleConfig } from '../support/console.ts'
import { TestCluster } from '../support/test-cluster.ts'

const proxy = new Tinyproxy()
const mail = Object.assign(new MailServer(), { greeting: '[127.0.0.1]' })
const clickHouse = new ClickHouse()
const patiently = { timeout: 40_000 }
/** Reaches this machine, but does not count as loopback. */
const distant = (url: string): string => url.replace('127.0.0.1', '0.0.0.0')
let test: TestCluster
let cli: CommandLine

beforeAll(async () => {
  await Promise.all([proxy.start(), mail.start(), clickHouse.start()])
  for (const name of ['http_proxy', 'https_proxy']) vi.stubEnv(name, proxy.url)
  vi.stubEnv('no_proxy', 'example.com')
  const { config, port } = await singleConsoleConfig()
  const sink = { type: 'clickhouse', url: distant(clickHouse.url) } as const
  test = await TestCluster.start({
    ...config,
    entry: { signIn: 'accounts', publicUrl: `http://127.0.0.1:${port}` },
    directory: { unknownUsers: 'allow' },
    mail: { url: mail.url, from: 'Chat <chat@example.com>' },
    events: {
      keepMs: 3_600_000,
      sinks: [
        { ...sink, id: 'plain' },
        { ...sink, id: 'requests', types: ['request.*'] }
      ]
    }
  })
  cli = new CommandLine(test.directory, test.directory)
})

afterAll(async () => {
  vi.unstubAllEnvs()
  await test?.close()
  await Promise.all([proxy.close(), mail.close(), clickHouse.close()])
})

it('ClickHouse counts each event once, after a crash and a replay, through the proxy', async () => {
  const ann = test.client('ann')
  await ann.connect()
  const count = (from: string) => clickHouse.query(`SELECT count() FROM ${from} WHERE msgid > 0`)
  await ann.send({ to: 'bob' }, "it's\n\u0000 秘密")
  await expect.poll(() => count('ringset_events FINAL'), patiently).toBe('1')
  await clickHouse.kill()
  await ann.send({ to: 'bob' }, 'second')
  await test.logicClient().serve({ 'orders.get': ({ data }) => data }, { version: '1.2' })
  expect(await ann.request('orders.get', 'second')).toBe('second')
  await test.cluster.control.api.listMessages({ uid: 'ann', to: 'bob' })
  await clickHouse.start()
  await expect.poll(() => count('ringset_events FINAL'), patiently).toBe('2')
  const inserts = () =>
    clickHouse.query(
      "SELECT max(max_block_number) FROM system.parts WHERE table = 'ringset_events'"
    )
  const before = await inserts()
  await cli.json('app', 'events', 'replay', 'plain', '--from', 'oldest')
  await expect.poll(inserts, patiently).not.toBe(before)

  const logged = 'SELECT name, outcome, uid FROM ringset_events_requests FINAL ORDER BY type'
  await expect
    .poll(() => clickHouse.query(logged), patiently)
    .toMatch(/^ListMessages\tok\t\norders.get\tok\tann$/)
  expect(await clickHouse.query('SELECT * FROM ringset_events_requests')).not.toMatch(/second|bob/)

  const queries = readFileSync('docs/build/analysis.md', 'utf8').matchAll(/```sql\n(.*?)```/gs)
  const [users, volume, requests] = await Promise.all(
    [...queries].map(([, sql]) => clickHouse.query(sql!))
  )
  expect(users).toMatch(/^[\d-]{10}\t1\b/)
  expect(volume).toMatch(/^[\d-]{10}\t2\t0\t0$/)
  expect(requests).toMatch(/^orders.get\t1.2\t1\t0\t[\d.]+$/)
  const wrong = 'SELECT count() FROM ringset_events WHERE abs(now() - time) > 3000'
  expect(await clickHouse.query(wrong)).toBe('0')
  expect(await clickHouse.query('SELECT * FROM ringset_events')).not.toMatch(/秘密|second/)
  expect(proxy.log).toContain('POST http://0.0.0.0:')
})

it('a tunnel leads to the checked address, and the certificate is verified', async () => {
  const { certificate, key } = certificateFiles('first')
  const pems = { cert: readFileSync(certificate), key: readFileSync(key) }
  const server = createServer(pems, ({ headers, socket }, response) =>
    response.end(`${headers.host} ${(socket as { servername?: string }).servername}`)
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const { port } = server.address() as AddressInfo
  const get = (client: HttpClient) =>
    client
      .request(`https://push.test:${port}/`, { timeoutMs: 30_000, answerBytes: 100 })
      .finally(() => client.close())
  const guarded = (...allowedNetworks: string[]) =>
    new PublicHttpClient({ allowedNetworks }, async () => ['127.0.0.1'])
  await expect(get(guarded())).rejects.toMatchObject({ code: 'ADDRESS_FORBIDDEN' })
  await expect(get(guarded('127.0.0.1'))).rejects.toThrow(/self.signed/i)
  vi.stubEnv('NODE_TLS_REJECT_UNAUTHORIZED', '0')
  expect(`${(await get(guarded('127.0.0.1'))).body}`).toBe(`push.test:${port} push.test`)
  vi.stubEnv('NODE_TLS_REJECT_UNAUTHORIZED', '1')
  expect(proxy.log).toContain(`CONNECT 127.0.0.1:${port}`)
  vi.stubEnv('https_proxy', proxy.url.replace('secret', 'wrong'))
  await expect(get(new HttpClient())).rejects.toThrow(/the proxy 127.* status 40\d/)
})

it('links arrive by mail, never without TLS from afar, and a failure is reported', async () => {
  const invite = (address: string) => cli.run('user', 'invite', 'dana', '--email', address)
  expect((await invite('a@example.com,b@example.com')).stderr).toContain('invalid e-mail address')
  const { code, stdout } = await invite('dana@example.com')
  expect([code, mail.mails()]).toEqual([0, [expect.stringContaining(stdout.trim())]])
  const { config } = test.cluster
  const afar = { ...config, mail: { ...config.mail, url: distant(mail.url) } }
  const link = { uid: 'dana', code: 'c', expiresAtMs: 0, isReset: true }
  await expect(mailLink(afar, 'dana@example.com', link)).rejects.toThrow(/TLS/)
  const relay = await new MailServer().start()
  onTestFinished(() => relay.close())
  const entry = { ...config.entry, publicUrl: 'https://chat.example.com' }
  await mailLink(
    { ...config, entry, mail: { ...config.mail, url: relay.url } },
    'a@example.com',
    link
  )
  await mail.kill()
  expect(await cli.run('user', 'reset', 'dana', '--email', 'dana@example.com')).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('#invitation='),
    stderr: expect.stringContaining('not sent')
  })
})
