import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import type { ClusterConfigInput } from '@ringset/control/config'
import { freePorts } from '@ringset/operations/launch'
import { RawMqtt } from '@ringset/test/support/mqtt.ts'
import { builtProgram, TestCluster } from '@ringset/test/support/test-cluster.ts'
import { connectAsync } from '@ringset/tools/mqtt.ts'
import type { IConnectPacket } from 'mqtt-packet'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'

type Roles = ClusterConfigInput['nodes'][number]['roles']

const persistent = { clientId: 'device', clean: false }
let cluster: TestCluster
/** The port of each gateway. `near` shares its node with a gateway of s2, and `far` does not. */
const ports = { near: 0, far: 0, s2: 0 }
let httpPort: number
let ofS1: string[]
let ofS2: string[]

beforeAll(async () => {
  const free = await freePorts(13)
  const gateway = (id: keyof typeof ports, set: string): Roles[number] => {
    ports[id] = free.pop()!
    return { role: 'transfer', id, set, tcpPort: free.pop(), mqttPort: ports[id] }
  }
  const node = (id: string, roles: Roles) => {
    return { id, peerPort: free.pop()!, controlPort: free.pop()!, roles }
  }
  httpPort = free.pop()!
  const first: Roles = [
    { role: 'arbiter', replica: 1 },
    { role: 'entry', id: 'e1', httpPort },
    ...['s1', 's2'].flatMap(
      (set): Roles => [
        { role: 'router', set, replica: 1 },
        { role: 'logic', id: `${set}-l`, set }
      ]
    ),
    gateway('near', 's1'),
    gateway('s2', 's2')
  ]
  cluster = await TestCluster.start({
    nodes: [node('n1', first), node('n2', [gateway('far', 's1')])]
  })
  ofS1 = await cluster.usersOf('s1', 8, 'a/+#')
  ofS2 = await cluster.usersOf('s2', 8)
})
afterAll(() => cluster?.close())

function dial(uid: string, port: number, request: Partial<IConnectPacket> = {}): RawMqtt {
  const password = Buffer.from(cluster.token(uid))
  const client = new RawMqtt(port, { username: uid, password, ...request })
  onTestFinished(() => void client.socket.destroy())
  return client
}

async function open(uid: string, port: number, request: Partial<IConnectPacket> = {}) {
  const client = dial(uid, port, request)
  const { reasonCode, properties } = await client.next('connack')
  expect(reasonCode, properties?.reasonString).toBe(0)
  return client
}

async function sdkClient(uid: string) {
  const client = cluster.client(uid)
  await client.connect()
  return client
}

const level = encodeURIComponent

it.each([
  [4, 'near'],
  [5, 'far']
] as const)(
  'MQTT.js with version %i chats through the %s gateway of another set',
  async (protocolVersion, id) => {
    const ann = await sdkClient(ofS1.pop()!)
    const bob = ofS2.pop()!
    await ann.send({ to: bob }, 'before')
    // Wait for the outboxes to drain, because a new session skips only the messages that have
    // reached its user's set.
    await expect
      .poll(async () => (await cluster.status()).sets.flatMap(set => set.outboxes))
      .toEqual([])
    const options = { protocolVersion, username: bob, password: cluster.token(bob) }
    const client = await connectAsync(`mqtt://127.0.0.1:${ports[id]}`, options)
    const received: [string, string][] = []
    client.on('message', (topic, payload) => received.push([topic, payload.toString('latin1')]))
    await client.subscribeAsync('inbox/#', { qos: 1 })
    const topic = `users/${level(ann.uid)}/messages`
    for (const key of ['a', 'a', 'b'])
      await client.publishAsync(`${topic}/${key}`, 'on', { qos: 1 })
    await ann.send({ to: bob }, Buffer.from([0xff]))
    await expect.poll(() => received).toEqual([[`inbox/${topic}`, '\xff']])
    client.publish(topic, 'last')
    await client.endAsync()
    const texts = async () => (await ann.history({ to: bob })).messages.map(({ text }) => text)
    await expect.poll(texts).toEqual(['before', 'on', 'on', expect.anything(), 'last'])
  }
)

it('carries structured content, edits and recalls in both directions', async () => {
  const ann = ofS2.pop()!
  const bob = ofS2.pop()!
  const sender = await open(ann, ports.s2)
  const receiver = await open(bob, ports.s2)
  const filters = ['json/inbox/#', '$share/a/inbox/#', 'users/#']
  expect(await receiver.subscribe(...filters)).toEqual([1, 0x9e, 0x8f])
  const exchange = async (last: string, payload: string, properties = {}): Promise<unknown> => {
    sender.publish(`users/${bob}/${last}`, payload, { properties })
    expect(await sender.next('puback')).toMatchObject({ reasonCode: 0 })
    const publish = await receiver.next('publish')
    expect(publish.properties).toMatchObject({ userProperties: { from: ann } })
    return { topic: publish.topic, ...JSON.parse(`${publish.payload}`) }
  }
  const content = { text: 'warm', fields: { celsius: 21 } }
  const contentType = 'application/vnd.ringset.content+json'
  expect(await exchange('messages', JSON.stringify(content), { contentType })).toMatchObject({
    topic: `json/inbox/users/${ann}/messages`,
    msgid: 1,
    from: ann,
    type: 'structured',
    ...content
  })
  const update = { topic: `json/inbox/users/${ann}/updates`, target: 1 }
  expect(await exchange('edit/1', 'cold')).toMatchObject({ ...update, kind: 'edit', text: 'cold' })
  expect(await exchange('recall/1', '')).toMatchObject({ ...update, kind: 'recall' })
})

it('a persistent session continues at its first message without PUBACK, at any gateway', async () => {
  const ann = await sdkClient(ofS2.pop()!)
  const bob = ofS1.pop()!
  const request = { ...persistent, properties: { sessionExpiryInterval: 60, receiveMaximum: 3 } }
  const first = await open(bob, ports.near, request)
  await first.subscribe('inbox/#')
  // Send more than a gateway buffers for a slow client.
  const count = 60
  const backEnd = cluster.logicClient()
  for (let i = 1; i <= count; i++) {
    await backEnd.append({ uid: ann.uid, to: bob, body: `${i}`.padEnd(10_000) })
  }
  await expect.poll(() => first.received.length).toBe(3)
  const [one, , three] = first.received.splice(0)
  for (const { messageId } of [one!, three!]) first.send({ cmd: 'puback', messageId: messageId! })
  await expect.poll(() => first.received.length).toBe(2)
  // The session is saved before SUBACK is sent.
  await first.subscribe('inbox/#')

  const second = dial(bob, ports.far, request)
  expect(await second.next('connack')).toMatchObject({ sessionPresent: true })
  expect(await first.next('disconnect')).toMatchObject({ reasonCode: 0x8e })
  await expect.poll(() => second.received.length).toBe(3)
  const numbers: number[] = []
  const acknowledge = (): void => {
    for (const publish of second.received.splice(0)) {
      if (publish.cmd !== 'publish') continue
      numbers.push(Number(`${publish.payload}`))
      second.send({ cmd: 'puback', messageId: publish.messageId! })
    }
  }
  second.socket.on('data', acknowledge)
  acknowledge()
  await expect.poll(() => numbers).toEqual(Array.from({ length: count - 1 }, (_, i) => i + 2))
  const clean = dial(bob, ports.far, { ...persistent, clean: true })
  expect(await clean.next('connack')).toMatchObject({ reasonCode: 0, sessionPresent: false })
})

it('a subscription to a room gets its kept messages, and ends with a ban', async () => {
  const uid = ofS1.pop()!
  const backEnd = cluster.logicClient()
  await backEnd.configureRoom('hall', { keep: 1 })
  await backEnd.publish({ room: 'hall', uid: 'editor', body: 'kept' })
  const client = await open(uid, ports.near)
  expect(await client.subscribe('rooms/hall/messages')).toEqual([0])
  client.publish('rooms/hall/messages', 'live')
  for (const [text, retain] of [
    ['kept', true],
    ['live', false]
  ] as const) {
    expect(await client.next('publish')).toMatchObject({ payload: Buffer.from(text), retain })
  }
  await backEnd.configureRoom('hall', { ban: [uid] })
  expect(await client.next('disconnect')).toMatchObject({ reasonCode: 0x87 })
  expect(await (await open(uid, ports.near)).subscribe('rooms/hall/messages')).toEqual([0x87])
})

it('bans, tokens and the keep alive end connections, also forwarded ones', async () => {
  const banned = ofS2.pop()!
  const other = ofS2.pop()!
  const client = await open(banned, ports.far)
  const expiring = await open(other, ports.far, {
    password: Buffer.from(cluster.token(other, 1_500))
  })
  const silent = await open(other, ports.near, { keepalive: 1 })
  await cluster.logicClient().ban(banned)
  expect(await client.next('disconnect')).toMatchObject({ reasonCode: 0x87 })
  expect(await dial(banned, ports.far).next('connack')).toMatchObject({ reasonCode: 0x8a })
  const forged = dial(other, ports.far, { password: Buffer.from(`${cluster.token(other)}x`) })
  expect(await forged.next('connack')).toMatchObject({ reasonCode: 0x86 })
  expect(await silent.next('disconnect')).toMatchObject({ reasonCode: 0x8d })
  await expiring.closed
})

it('the entry point names the gateways, and a drain names the remaining ones', async () => {
  const own = ofS1.pop()!
  const foreign = ofS2.pop()!
  const response = await fetch(`http://127.0.0.1:${httpPort}/v1/login`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ user: foreign, schemes: 'mqtt,mqtts' })
  })
  expect(await response.json()).toMatchObject({ gateways: [`mqtt://127.0.0.1:${ports.s2}`] })

  const clients = [await open(own, ports.far), await open(foreign, ports.far)]
  await promisify(execFile)(process.execPath, [
    builtProgram,
    'node',
    'gateway',
    'drain',
    'far',
    '--data',
    cluster.directory
  ])
  const moved = { reasonCode: 0x9c, properties: { serverReference: `127.0.0.1:${ports.near}` } }
  expect(await clients[0]!.next('disconnect')).toMatchObject(moved)
  await clients[1]!.closed
  expect(await dial(own, ports.far).next('connack')).toMatchObject(moved)
})
