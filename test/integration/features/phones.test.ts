import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { freePorts } from '@ringset/operations/launch'
import { Push } from '@ringset/sdk/internal/client'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { startAppPushServices } from '../../support/app-push-services.ts'
import { CommandLine } from '../../support/command-line.ts'
import { startKannel } from '../../support/kannel.ts'
import { TestCluster } from '../../support/test-cluster.ts'

const directory = mkdtempSync(join(tmpdir(), 'ringset-phones-'))
const cli = new CommandLine(directory, directory)
const [peerPort, controlPort, tcpPort, entryPort, apiPort] = await freePorts(5)
const entry = `http://127.0.0.1:${entryPort}`
let test: TestCluster
let services: Awaited<ReturnType<typeof startAppPushServices>>
let kannel: Awaited<ReturnType<typeof startKannel>>

beforeAll(async () => {
  services = await startAppPushServices(directory)
  kannel = await startKannel(directory)
  test = await TestCluster.startIn(directory, {
    cluster: { name: 'phones', slotCount: 64 },
    sets: [{ id: 's1' }],
    entry: { signIn: 'accounts', publicUrl: entry },
    push: { delayMs: 0, pauseMs: 0, ...services.config },
    sms: { url: kannel.url, from: 'Chat', allowedPrefixes: ['+86'], partsPerDay: 5 },
    nodes: [
      {
        id: 'n1',
        peerPort: peerPort!,
        controlPort: controlPort!,
        roles: [
          { role: 'arbiter', replica: 1 },
          { role: 'router', set: 's1', replica: 1 },
          { role: 'transfer', id: 't1', set: 's1', tcpPort },
          { role: 'logic', id: 'l1', set: 's1' },
          { role: 'entry', id: 'e1', httpPort: entryPort! },
          { role: 'api', id: 'api1', httpPort: apiPort! }
        ]
      }
    ]
  })
})
afterAll(async () => {
  kannel?.close()
  services?.close()
  await test?.close()
})

it('APNs and FCM get alerts that fit, and only dead tokens are removed', async () => {
  const ann = test.client('ann')
  const bob = test.client('bob', { entry })
  await cli.json('api', 'update-profile', 'uid=bob', 'name=Bob')
  const pushOf = (deviceId: string) => new Push({ deviceId, request: bob.request.bind(bob) })
  for (const service of ['apns', 'fcm'] as const) {
    for (const state of ['live', 'dead', 'bad']) {
      const token = `${state}-${service}`
      await pushOf(token).subscribe({ service, token })
    }
  }
  await ann.connect()
  await ann.send({ to: 'bob' }, '"上海"🙂'.repeat(1_000))
  const alert = [{ title: 'ann', body: expect.stringMatching(/^("上海"🙂){200}.*…$/) }]
  await expect.poll(() => services.alerts).toEqual({ apns: alert, fcm: alert })
  await expect.poll(() => pushOf('').devices()).toHaveLength(4)
  const { msgid } = await ann.send({ to: 'bob' }, { text: 'a reply', replyTo: 1 })
  const newest = () => Object.values(services.alerts).map(all => all.at(-1)!.body)
  await expect.poll(newest).toEqual(['a reply', 'a reply'])
  await ann.recall({ to: 'bob' }, msgid)
  await expect.poll(newest).toEqual(['Message deleted', 'Message deleted'])
  expect((await pushOf('').test()).map(({ detail }) => detail)).toEqual([
    'status 400 BadDeviceToken',
    'status 404 NOT_FOUND',
    'status 200',
    'status 200'
  ])
})

it('Kannel sends invitations and Chinese texts, only for the scope and to allowed numbers', async () => {
  const to = '+8613800138000'
  const received = () => Buffer.concat(kannel.parts.map(({ bytes }) => bytes))
  const { link } = await cli.json('user', 'invite', 'mei', '--phone', to)
  await expect.poll(() => received().toString()).toBe(`You are invited: ${link}`)
  expect(kannel.parts.splice(0)[0]!.to).toBe(to)

  const callerWith = async (name: string, scope: string) => {
    const { key } = await cli.json('app', 'key', 'create', name, '--scope', scope)
    const headers = { authorization: `Bearer ${key}`, 'content-type': 'application/json' }
    return async (body: object, method = 'send-sms') => {
      const request = { method: 'POST', headers, body: JSON.stringify(body) }
      const answer = Object(
        await (await fetch(`http://127.0.0.1:${apiPort}/v1/${method}`, request)).json()
      )
      return answer.code ?? answer.parts
    }
  }
  const send = await callerWith('sms', 'sms:send')
  const other = await callerWith('other', 'all')
  const text = '明天上海见'.repeat(20)
  expect(await send({ to, text })).toBe(2)
  await expect.poll(() => received().swap16().toString('utf16le')).toBe(text)
  expect(await other({ to, text })).toBe('SCOPE_MISSING')
  expect(await other({ uid: 'li', phone: to }, 'invite-account')).toBe('SCOPE_MISSING')
  for (const number of ['+19005550100', `${to} +19005550100`])
    expect(await send({ to: number, text })).toBe('BAD_REQUEST')
})
