import { type ErrorCode, errorCodes, RingsetError, silentLog } from '@ringset/base'
import { createToken } from '@ringset/net'
import { isUid, p2pSession } from '@ringset/protocol'
import { answer, type Packet } from '@ringset/protocol/packets'
import { SessionStore } from '@ringset/services/foundation'
import type { BudgetRates } from '@ringset/services/testing'
import type { ListenerTestOptions } from '@ringset/test/support/client-listener-harness.ts'
import { MemoryRecords } from '@ringset/test/support/memory-records.ts'
import { RawMqtt, startMqttListener } from '@ringset/test/support/mqtt.ts'
import * as fc from 'fast-check'
import { generate, type IConnectPacket } from 'mqtt-packet'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { MqttCodec } from './mqtt-codec.ts'
import { bodyOf } from './payloads.ts'
import { escapeLevel, inboxTopic, TopicFilter, targetOf } from './topics.ts'

describe('topics', () => {
  it('every uid is one level that MQTT clients accept', async () => {
    const unit = fc.constantFrom(...'a/+#%2F 张\uFFFF\uFFFD\u{1FFFE}')
    await fc.assert(
      fc.property(fc.string({ unit }).filter(isUid), uid => {
        const level = escapeLevel(uid)
        expect(level).not.toMatch(/[/+#\p{Noncharacter_Code_Point}]/u)
        const session = p2pSession('ann', uid)
        expect(targetOf(`users/${level}/messages`, 'ann')).toMatchObject({ session })
        const filter = new TopicFilter(`inbox/+/${level}/#`)
        expect(filter.matches(inboxTopic(session, 'ann', 'messages'), false)).toBe(true)
      })
    )
  })

  it.each(['users/50%/messages', 'users/+/messages', 'users/%61/messages', 'rooms/a/edit/1', 'a'])(
    'refuses to publish to %s',
    topic => expect(() => targetOf(topic, 'ann')).toThrow(RingsetError)
  )

  it.each(['rooms/+/messages', 'rooms/#', 'inbox', 'inbox/#/a', 'inbox/a+', 'groups/a/messages'])(
    'refuses the filter %s, which would never match',
    filter => expect(() => new TopicFilter(filter)).toThrow(RingsetError)
  )
})

it('strings and structured payloads arrive unchanged, or are refused', () => {
  const flags = { cmd: 'publish', qos: 0, dup: false, retain: false } as const
  const read = (topic: string, change = (bytes: string) => bytes) => {
    const codec = new MqttCodec(300)
    const bytes = generate({ ...flags, topic, payload: '' }).toString('latin1')
    codec.push(Buffer.from(change(bytes), 'latin1'))
    return codec.next()!.packet
  }
  expect(read('a/\ufffd')).toMatchObject({ topic: 'a/\ufffd' })
  expect(() => read('a/key', bytes => bytes.replace('e', 'ü'))).toThrow('not UTF-8')
  const properties = { contentType: 'application/vnd.ringset.content+json' }
  for (const json of ['{"text": "Grüße"}', '{"text": "", "fields": {"id": 1234567890123456789}}']) {
    const payload = Buffer.from(json, 'latin1')
    expect(() => bodyOf({ ...flags, topic: 'a', payload, properties })).toThrow(RingsetError)
  }
})

it('the codec reads packets in any pieces, and has only coded errors for damaged ones', async () => {
  const properties = { userProperties: { key: 'k' }, contentType: 'a' }
  const fields = { topic: 'a/b', payload: 'x'.repeat(200), messageId: 7, properties }
  const flags = { cmd: 'publish', qos: 1, dup: false, retain: false } as const
  const bytes = generate({ ...flags, ...fields }, { protocolVersion: 5 })
  const read = (data: Buffer, pieceBytes: number): unknown[] => {
    const codec = Object.assign(new MqttCodec(300), { version: 5 })
    const packets = []
    for (let at = 0; at < data.length; at += pieceBytes) {
      codec.push(data.subarray(at, at + pieceBytes))
      for (let one = codec.next(); one !== undefined; one = codec.next()) packets.push(one.packet)
    }
    return packets
  }
  for (const pieceBytes of [1, 2, 100, 1_000]) {
    const expected = [{ messageId: 7, properties }, { topic: 'a/b' }]
    expect(read(Buffer.concat([bytes, bytes]), pieceBytes)).toMatchObject(expected)
  }
  expect(() => read(Buffer.from([0x30, 0xff, 0x7f]), 1)).toThrow('must not exceed 300 bytes')
  await fc.assert(
    fc.property(fc.nat(30), fc.nat(255), (at, byte) => {
      try {
        read(Buffer.from(bytes).fill(byte, at, at + 1), 50)
      } catch (error) {
        expect(error).toBeInstanceOf(RingsetError)
      }
    })
  )
})

it.each([
  ['no length of the properties', ''],
  ['a user property without a value', '06 26 0003 6b6579'],
  ['a content type that is longer than the packet', '03 03 0009'],
  ['a property that reaches into the payload', '03 03 0001 61 62']
])('the codec refuses a PUBLISH with %s', (_, rest) => {
  const body = Buffer.from(`0001 61 ${rest}`.replaceAll(' ', ''), 'hex')
  const codec = Object.assign(new MqttCodec(300), { version: 5 })
  codec.push(Buffer.from([0x30, body.length, ...body]))
  expect(() => codec.next()).toThrow(/the packet is incomplete|Malformed publish, property/)
})

describe('a connection', () => {
  const credentials = { username: 'ann', password: Buffer.from(createToken('s', 'ann', 2 ** 42)) }

  async function open(
    request: Partial<IConnectPacket> = {},
    options: ListenerTestOptions = {},
    rates?: BudgetRates
  ) {
    const log = { ...silentLog, warn: vi.fn() }
    const { listener, ports, received } = await startMqttListener(options, log, rates)
    const client = new RawMqtt(ports.mqtt, { ...credentials, ...request })
    onTestFinished(() => listener.stop())
    const connack = await client.next('connack')
    const sends = () => received.flatMap(({ packet }) => (packet.kind === 'SEND' ? packet : []))
    const ack = (send: Packet<'SEND'>): void => {
      const result = { msgid: 1, duplicate: false, atMs: 1, rewritten: undefined }
      listener.send(1, answer(send, 'ACK', { ...send.payload, ...result }))
    }
    const refuse = (send: Packet, code: ErrorCode): void => {
      const error = {
        code: errorCodes[code].number,
        text: 'a\nb',
        retryAfterMs: 0,
        hint: undefined
      }
      listener.send(1, answer(send, 'ERROR', error))
    }
    return { client, connack, sends, ack, refuse, log }
  }

  it('acknowledges publishes after their commit, in order, and a repeated one once', async () => {
    const { client, sends, ack, refuse } = await open()
    for (const messageId of [1, 2, 3])
      client.publish(`users/u${messageId}/messages`, '', { messageId })
    client.publish('users/u1/messages', '', { dup: true })
    await expect.poll(sends).toHaveLength(3)
    ack(sends()[2]!)
    refuse(sends()[1]!, 'MESSAGE_REFUSED')
    await client.ping()
    expect(client.received).toEqual([])
    ack(sends()[0]!)
    const properties = { reasonString: 'a b', userProperties: { code: 'MESSAGE_REFUSED' } }
    await expect
      .poll(() => client.received)
      .toMatchObject([
        { cmd: 'puback', messageId: 1, reasonCode: 0 },
        { messageId: 2, reasonCode: 0x87, properties },
        { messageId: 3, reasonCode: 0 }
      ])
    expect(sends()).toHaveLength(3)
  })

  it.each([
    [4, 1, 'NOT_MEMBER', []],
    [5, 0, 'NOT_MEMBER', [{ cmd: 'disconnect', reasonCode: 0x87 }]],
    [5, 1, 'INTERNAL', [{ cmd: 'disconnect' }]]
  ] as const)('version %i, QoS %i: %s ends it without PUBACK', async (version, qos, code, last) => {
    const { client, sends, refuse } = await open({ protocolVersion: version })
    client.publish('groups/g/messages', 'a', { qos })
    await expect.poll(sends).toHaveLength(1)
    refuse(sends()[0]!, code)
    await client.closed
    expect(client.received).toMatchObject(last)
  })

  it.each([
    [{ qos: 2 }, 0x9b],
    [{ retain: true }, 0x9a],
    [{ properties: { topicAlias: 1 } }, 0x94],
    [{ payload: Buffer.alloc(80_000) }, 0x95],
    [{ properties: { userProperties: { a: Array<string>(5_000).fill('b') } } }, 0x95]
  ] as const)('ends at a publish that it does not support (%#)', async (fields, reasonCode) => {
    const { client, sends } = await open()
    client.publish('groups/g/messages', 'a', fields)
    expect(await client.next('disconnect')).toMatchObject({ reasonCode })
    expect(sends()).toEqual([])
  })

  it.each([
    [{ will: { topic: 'a', payload: 'b' } }, { reasonCode: 0x83 }],
    [{ username: 'bob' }, { reasonCode: 0x86 }],
    [{ username: 'bob', protocolVersion: 4 }, { returnCode: 4 }],
    [{ protocolId: 'MQIsdp', protocolVersion: 3, clientId: 'a' }, { returnCode: 1 }]
  ] as const)('refuses %o, and logs the reason', async (request, expected) => {
    const { connack, log } = await open(request)
    expect(connack).toMatchObject(expected)
    const facts = { stage: 'connecting', reason: expect.stringMatching(/\w+ \w+/) }
    expect(log.warn.mock.calls).toMatchObject([['mqtt_refused', facts]])
  })

  it('stops reading at its Receive Maximum, and sends the rest after the client left', async () => {
    const { client, sends, ack } = await open()
    for (let i = 0; i < 100; i++) client.publish('groups/g/messages', `${i}`, { qos: 0 })
    client.socket.end()
    await expect.poll(() => sends().length).toBe(65)
    for (const send of sends()) ack(send)
    await expect.poll(() => sends().length).toBe(100)
  })

  it('is limited by the address that a load balancer states', async () => {
    const limits = { proxyProtocolFrom: ['127.0.0.1'], connectionsPerAddress: 1 }
    const { listener, ports } = await startMqttListener({ limits })
    onTestFinished(() => listener.stop())
    const from = (address: string) =>
      new RawMqtt(ports.mqtt, credentials, `PROXY TCP4 ${address} 127.0.0.1 1 2\r\n`)
    await from('192.0.2.1').next('connack')
    await from('192.0.2.1').closed
    await from('192.0.2.2').next('connack')
  })

  it('charges packets that never reach the gateway to the budget of the user', async () => {
    const { client } = await open({}, { limits: { userBytesPerSecond: 20_000 } })
    const startMs = performance.now()
    client.publish('nowhere', Buffer.alloc(10_000))
    await client.ping()
    expect(performance.now() - startMs).toBeGreaterThan(200)
  })

  it('lets a user wait who has used up the budget with topic filters', async () => {
    const rates = { readBytesPerSecondPerUser: 10_000, sendBytesPerSecondPerUser: 0 }
    const { client } = await open({}, {}, rates)
    const startMs = performance.now()
    for (let i = 0; i < 2; i++) await client.subscribe(...Array<string>(64).fill('x'))
    expect(performance.now() - startMs).toBeGreaterThan(200)
  })
})

describe('a stored session', () => {
  const wanted = { cleanStart: false, sessionSeconds: 60 }
  const cursors = Array.from({ length: 5_000 }, (_, i) => ({ session: `group/${i}`, msgid: i + 1 }))

  async function stored() {
    const time = { nowMs: 1 }
    const memory = new MemoryRecords(() => time.nowMs)
    const store = new SessionStore(memory.records, memory.wallMs)
    store.handleExpiry()
    const first = (await store.open('ann', 'a', wanted))!
    first.advance(cursors)
    await first.save([{ filter: '#', qos: 1 }])
    return { time, memory, store, first }
  }

  it('belongs to its newest connection', async () => {
    const { store, first } = await stored()
    const second = (await store.open('ann', 'a', wanted))!
    expect([second.cursors, second.subscriptions]).toEqual([cursors, [{ filter: '#', qos: 1 }]])
    await expect(first.save([])).rejects.toMatchObject({ code: 'DEVICE_REPLACED' })
    await second.save([])
  })

  it.each(['expiry', 'clean start'])('leaves no record after its %s', async end => {
    const { time, memory, store, first } = await stored()
    await first.save([], true)
    time.nowMs += end === 'expiry' ? 60_000 : 59_000
    await memory.runDue()
    expect(memory.stored.size > 0).toBe(end !== 'expiry')
    await store.open('ann', 'a', { cleanStart: true, sessionSeconds: 0 })
    expect(memory.stored.size).toBe(0)
  })

  it.each(['http:', 'mqtt:'])('is one of at most 100 of %s, also in a race', async prefix => {
    const memory = new MemoryRecords(() => 1)
    const stores = [0, 1].map(() => new SessionStore(memory.records, memory.wallMs))
    const create = async (_: unknown, n: number) =>
      (await stores[n % 2]!.open('ann', `${prefix}${n}`, wanted))!.save([])
    const results = await Promise.allSettled(Array.from({ length: 167 }, create))
    const refusals = results.flatMap(one => (one.status === 'rejected' ? one.reason.code : []))
    const { items } = await stores[0]!.sessions.list('ann')
    expect(items.length).toBeGreaterThan(97)
    expect(items.length).toBeLessThanOrEqual(100)
    const refused = prefix === 'http:' ? 0 : 167 - items.length
    expect(refusals).toEqual(Array(refused).fill('TOO_MANY_MQTT_SESSIONS'))
  })

  it('is not resumed if its first save was interrupted', async () => {
    const { memory, store } = await stored()
    const session = (await store.open('ann', 'b', wanted))!
    session.advance(cursors)
    let calls = 0
    memory.onCall = () => {
      if (++calls === 2) throw new RingsetError('TIMEOUT')
    }
    await expect(session.save([])).rejects.toMatchObject({ code: 'TIMEOUT' })
    expect((await store.open('ann', 'b', wanted))!.isResumed).toBe(false)
  })
})
