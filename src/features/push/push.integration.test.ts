import { execFile } from 'node:child_process'
import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { freePorts } from '@ringset/operations/launch'
import { Push } from '@ringset/sdk/internal/client'
import { eventually } from '@ringset/test/support/eventually.ts'
import { allowLoopback, PushEndpoint } from '@ringset/test/support/push-endpoint.ts'
import { TestCluster } from '@ringset/test/support/test-cluster.ts'
import { afterAll, beforeAll, expect, it } from 'vitest'

let test: TestCluster
let endpoint: PushEndpoint
let entry: string
const directory = mkdtempSync(join(tmpdir(), 'ringset-push-'))

beforeAll(async () => {
  const ports = await freePorts(6)
  const node = (id: string) => ({ id, peerPort: ports.pop()!, controlPort: ports.pop()! })
  const httpPort = ports.pop()!
  entry = `http://127.0.0.1:${httpPort}`
  endpoint = await PushEndpoint.start()
  test = await TestCluster.startIn(directory, {
    cluster: { name: 'push' },
    sets: [{ id: 's1' }],
    ...allowLoopback,
    push: { delayMs: 0, pauseMs: 0 },
    events: { keepMs: 60_000 },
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
      { ...node('n2'), roles: [{ role: 'entry', id: 'e1', httpPort }] }
    ]
  })
})
afterAll(async () => {
  endpoint?.close()
  await test?.close()
})

it('notifies offline devices by Web Push and by an event', async () => {
  const bob = test.client('bob', { entry })
  const pushOf = (deviceId: string) => new Push({ deviceId, request: bob.request.bind(bob) })
  await pushOf('laptop').subscribe(endpoint.subscription('laptop'))
  await pushOf('phone').subscribe({ service: 'fcm', token: 'abc' }, { showsText: false })
  const ann = test.client('ann')
  await ann.connect()
  await ann.send({ to: 'bob' }, 'hello')
  await eventually('the notification', 10_000, () => endpoint.received.length > 0)
  expect(endpoint.payloadsOf('laptop')).toMatchObject([{ from: 'ann', text: 'hello', unread: 1 }])

  const list = await eventually('the event', 20_000, () =>
    ringset('app', 'events', 'list', '--from', 'oldest', '--type', 'push.requested')
  )
  expect(list.data).toMatchObject({
    uid: 'bob',
    service: 'fcm',
    token: 'abc',
    payload: { msgid: 1 }
  })
  expect(list.data.payload).not.toHaveProperty('text')
  expect(await ringset('user', 'push', 'test', 'bob')).toMatchObject([
    { result: 'sent' },
    { result: 'skipped' }
  ])
})

it('the command line sets quiet hours, and reads a thread that has notified', async () => {
  const ann = test.client('ann')
  const bob = test.client('bob', { entry })
  await Promise.all([ann.connect(), bob.connect()])
  await bob.group('team').create({ members: ['ann'] })
  const { msgid } = await bob.send({ group: 'team' }, 'root')
  await ann.thread({ group: 'team' }, msgid).send('reply')
  await eventually('the notification', 10_000, () =>
    endpoint.payloadsOf('laptop').some(({ thread }) => thread === msgid)
  )
  const thread = ['uid=bob', 'group=team', `thread=${msgid}`]
  const { messages } = await ringset('api', 'list-messages', ...thread)
  expect(messages.at(-1)).toMatchObject({ text: 'reply' })
  await ringset('api', 'mark-read', ...thread, `msgid=${messages.at(-1).msgid}`)
  await expect.poll(() => bob.threads()).toMatchObject([{ unread: 0 }])
  const quiet = ['22:00-07:00', '--weekdays', 'sat,sun', '--time-zone', 'europe/berlin']
  expect(await ringset('user', 'push', 'quiet', 'bob', ...quiet)).toMatchObject({
    hours: { to: '07:00', timeZone: 'Europe/Berlin', days: ['sat', 'sun'], keepsTimeZone: true }
  })
  await bob.setNotifyLevel('nothing')
  await ringset('api', 'update-conversation', 'uid=bob', 'group=team', 'settings.notify=all')
  await bob.markAllRead()
  const { items } = await bob.conversations()
  expect(items.map(({ notify }) => notify)).toEqual(
    items.map(item => (item.group ? 'all' : 'nothing'))
  )
  expect(items.filter(({ unread }) => unread > 0)).toEqual([])
})

async function ringset(...words: string[]) {
  const call = ['dist/bin/ringset.js', ...words, '--json', '--data', directory]
  return JSON.parse((await promisify(execFile)(process.execPath, call)).stdout)
}
