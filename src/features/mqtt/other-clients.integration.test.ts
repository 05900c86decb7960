import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createAuthority, issueCertificate } from '@ringset/control/authority'
import { freePorts, wholeClusterConfig } from '@ringset/operations/launch'
import { launchBrowser } from '@ringset/test/support/browser.ts'
import { programPath } from '@ringset/test/support/programs.ts'
import { TestCluster } from '@ringset/test/support/test-cluster.ts'
import { root } from '@ringset/test/tidy/files.ts'
import { connectAsync } from '@ringset/tools/mqtt.ts'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'

const timeout = 30_000

it('an MQTT client and a browser chat in a group while the gateway of each is killed', async () => {
  const config = await wholeClusterConfig(['s1', 's2'])
  const ports = await freePorts(5)
  config.nodes.at(-1)!.roles.push({ role: 'entry', id: 'e1', httpPort: ports.pop()! })
  const gateways = config.nodes.flatMap(({ roles }) => roles.filter(r => r.role === 'transfer'))
  for (const gateway of gateways) gateway.mqttPort = ports.pop()!
  const cluster = await TestCluster.start({ ...config, entry: { signIn: 'demo' } })
  onTestFinished(() => cluster.close())
  const [ann] = (await cluster.usersOf('s1', 1, 'ann')) as [string]
  const [bot] = (await cluster.usersOf('s2', 1, 'bot')) as [string]
  const group = cluster.logicClient().group('plant', { uid: ann })
  await group.create({ members: [bot] })

  const browser = await launchBrowser()
  onTestFinished(() => browser.close())
  const page = await browser.newPage()
  page.setDefaultTimeout(timeout)
  await page.goto((await cluster.status()).entries[0]!.url)
  await page.getByLabel('Name').fill(ann)
  await page.getByRole('button', { name: 'Sign in' }).click()
  await page.getByRole('navigation').getByRole('link', { name: /plant/ }).click()
  const field = page.getByRole('textbox', { name: /^Message to/ })

  const client = await connectAsync({
    servers: gateways
      .filter(({ set }) => set === 's2')
      .map(({ mqttPort }) => ({ host: '127.0.0.1', port: mqttPort! })),
    protocolVersion: 5,
    username: bot,
    password: cluster.token(bot),
    clientId: 'sensor',
    clean: false,
    properties: { sessionExpiryInterval: 600 },
    resubscribe: false,
    reconnectOnConnackError: true
  })
  onTestFinished(() => client.endAsync(true))
  /** Keyed by msgid, because some messages are redelivered after a crash. */
  const received = new Map<number, string>()
  const resumed: boolean[] = []
  client.on('error', () => {}).on('connect', ({ sessionPresent }) => resumed.push(sessionPresent))
  client.on('message', (_, payload) => {
    const { msgid, text } = JSON.parse(payload.toString())
    received.set(msgid, text)
  })
  await client.subscribeAsync('json/inbox/groups/plant/messages', { qos: 1 })

  // The status is read first, so that the kills hit in-flight messages.
  const gatewayNode = async (setId: string) => {
    const { transfers } = (await cluster.status()).sets.find(({ id }) => id === setId)!
    return transfers.find(({ connections }) => connections > 0)!.node
  }
  await field.waitFor()
  const victims = new Map([
    [4, await gatewayNode('s2')],
    [12, await gatewayNode('s1')]
  ])
  const numbered = (word: string) => Array.from({ length: 20 }, (_, i) => `${word} ${i}`)
  const questions = numbered('question')
  const readings = numbered('reading')
  const published: Promise<unknown>[] = []
  for (const [i, question] of questions.entries()) {
    await field.fill(question)
    await field.press('Enter')
    published.push(client.publishAsync(`groups/plant/messages/${i}`, readings[i]!, { qos: 1 }))
    if (victims.has(i)) await cluster.cluster.killNode(victims.get(i)!)
  }
  await Promise.all(published)

  await expect.poll(() => [...received.values()]).toEqual(questions)
  expect(new Set(resumed)).toEqual(new Set([true]))
  const shown = async () => {
    const texts = await page.locator('.message[data-msgid] .bubble > p').allInnerTexts()
    return ['question', 'reading'].map(word => texts.filter(text => text.startsWith(word)))
  }
  await expect.poll(shown).toEqual([questions, readings])
})

describe('the clients of Mosquitto, over TLS', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-mqtt-'))
  const tls = { certificate: join(folder, 'certificate.pem'), key: join(folder, 'key.pem') }
  const trusted = join(folder, 'ca.pem')
  let cluster: TestCluster
  let mqttPort: number

  beforeAll(async () => {
    const authority = await createAuthority()
    const subject = { role: 'node', name: 'public', hosts: ['127.0.0.1'] } as const
    const { certificate, key } = await issueCertificate(authority, subject, 1)
    writeFileSync(trusted, authority.certificate)
    writeFileSync(tls.certificate, certificate)
    writeFileSync(tls.key, key, { mode: 0o600 })
    const ports = await freePorts(4)
    mqttPort = ports.pop()!
    cluster = await TestCluster.start({
      cluster: {
        name: 'c',
        tenants: [{ id: 'acme', prefix: 'acme-', slots: 4 }],
        isolateTenants: true
      },
      directory: { unknownUsers: 'refuse' },
      hook: { module: join(root, 'docs/examples/word-filter.mjs') },
      tls,
      sets: [{ id: 's1' }],
      nodes: [
        {
          id: 'n1',
          peerPort: ports.pop()!,
          controlPort: ports.pop()!,
          roles: [
            { role: 'arbiter', replica: 1 },
            { role: 'router', set: 's1', replica: 1 },
            { role: 'logic', id: 'l1', set: 's1' },
            { role: 'transfer', id: 't1', set: 's1', tcpPort: ports.pop(), mqttPort }
          ]
        }
      ]
    })
    await cluster.logicClient().append({ uid: 'ann', to: 'bob', body: 'before' })
  })
  afterAll(async () => {
    await cluster?.close()
    rmSync(folder, { recursive: true })
  })

  function mosquitto(program: 'pub' | 'sub', version: string, uid: string, ...words: string[]) {
    const server = ['-h', '127.0.0.1', '-p', `${mqttPort}`, '--cafile', trusted, '-V', version]
    const all = [...server, '-u', uid, '-P', cluster.token(uid), ...words]
    return new Promise<{ failed: boolean; output: string }>(resolve =>
      execFile(programPath(`mosquitto_${program}`), all, { timeout }, (error, stdout, stderr) =>
        resolve({ failed: error !== null, output: stdout + stderr })
      )
    )
  }

  it.each(['311', '5'])('version %s: a persistent session gets what it missed', async version => {
    const session = ['-i', `lamp-${version}`, '-c', '-q', '1', '-t', 'inbox/#', '-v']
    const quiet = { failed: false, output: '' }
    expect(await mosquitto('sub', version, 'bob', ...session, '-E')).toEqual(quiet)
    const publish = (qos: string, text: string) =>
      mosquitto('pub', version, 'ann', '-q', qos, '-t', 'users/bob/messages', '-m', text)
    expect(await publish('1', 'darn cold')).toEqual(quiet)
    expect(await publish('0', 'warm')).toEqual(quiet)
    expect(await mosquitto('sub', version, 'bob', ...session, '-C', '2')).toEqual({
      failed: false,
      output: 'inbox/users/ann/messages **** cold\ninbox/users/ann/messages warm\n'
    })
  })

  it.each([
    ['the hook', 'users/bob/messages', 'free crypto', 'Not authorized'],
    ['another tenant', 'users/acme-cleo/messages', 'a', 'Not authorized'],
    ['a room of another tenant', 'rooms/acme-hall/messages', 'a', 'Not authorized'],
    ['an unknown user', 'users/dan/messages', 'a', 'Topic Name invalid'],
    ['an unknown group', 'groups/none/messages', 'a', 'Topic Name invalid']
  ])('report a refusal because of %s', async (_, topic, text, reason) => {
    const words = ['-q', '1', '-t', topic, '-m', text]
    expect((await mosquitto('pub', '5', 'ann', ...words)).output).toContain(reason)
    expect(await mosquitto('pub', '311', 'ann', ...words)).toEqual({
      failed: true,
      output: expect.stringContaining('connection was lost')
    })
  })

  it('cannot listen to a room of another tenant', async () => {
    const { output } = await mosquitto('sub', '5', 'ann', '-t', 'rooms/acme-hall/messages')
    expect(output).toContain('All subscription requests were denied')
  })
})
