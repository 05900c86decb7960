import { silentLog } from '@ringset/base'
import { createToken } from '@ringset/net'
import { breakMessage, p2pSession } from '@ringset/protocol'
import {
  type GatewayClientOptions,
  GatewayHarness,
  platforms
} from '@ringset/test/support/gateway-harness.ts'
import { startNetwork } from '@ringset/test/support/peer-network-harness.ts'
import { until } from '@ringset/test/support/until.ts'
import { describe, expect, it } from 'vitest'
import type { BasicClient, HistoryRange, Signal } from './api.ts'

const session = p2pSession('ann', 'bob')

describe.each(platforms)('a client in %s', platform => {
  const harness = new GatewayHarness(platform)
  const make = (options?: GatewayClientOptions): BasicClient => harness.make(options)

  it('sends, receives its own message, reads history, sends BYE', async () => {
    const client = make()
    const got: string[] = []
    client.on('message', ({ text, from, msgid }) => {
      got.push(`${from} #${msgid}: ${text}`)
    })
    await client.connect()
    const sent = await client.send({ to: 'bob' }, 'hi')
    expect(sent).toEqual({ session, msgid: 1, duplicate: false, atMs: 7 })
    await until('its own message', () => got.length > 0)
    expect(got).toEqual(['ann #1: hi'])
    for (const text of ['b', 'c']) await client.send({ to: 'bob' }, text)
    const { messages, latest } = await client.history(session, { newest: 2 })
    expect(latest).toBe(3)
    expect(messages.map(({ text }) => text)).toEqual(['b', 'c'])
    const texts = async (range: HistoryRange): Promise<string[]> =>
      (await client.history(session, range)).messages.map(({ text }) => text)
    expect(await texts({ from: 1, limit: 1 })).toEqual(['hi'])
    expect(await texts({ before: 3, limit: 1 })).toEqual(['b'])
    await client.close()
    expect(client.status.state).toBe('closed')
    await until('BYE', () => harness.gateway.byes === 1)
  })

  it('sends signals while it is connected, and emits those of others', async () => {
    const client = make()
    const got: Signal[] = []
    client.on('signal', signal => got.push(signal))
    client.sendSignal(session, 'lost')
    await client.connect()
    client.sendSignal(session, 'typing')
    await until('the signal', () => harness.gateway.signals.length > 0)
    expect(harness.gateway.signals).toEqual([{ uid: 'ann', session, name: 'typing' }])
    harness.gateway.signal('bob', 'waving')
    await until('an event', () => got.length > 0)
    expect(got).toEqual([{ session, from: 'bob', name: 'waving' }])
    const code = 'INVALID_ARGUMENT'
    for (const name of ['', 'x'.repeat(33)]) {
      expect(() => client.sendSignal(session, name)).toThrow(expect.objectContaining({ code }))
    }
    const badSession = expect.objectContaining({ code: 'BAD_SESSION' })
    expect(() => client.sendSignal('bob', 'typing')).toThrow(badSession)
  })

  it('reports the presence of contacts, even after a new connection', async () => {
    const client = make()
    const got: string[] = []
    client.on('presence', ({ uid, online }) => got.push(`${uid} ${online}`))
    client.watchPresence(['bob', 'cid', 'bob'])
    harness.gateway.contacts = ['bob', 'eve']
    await client.connect()
    await until('the first events', () => got.length === 2)
    expect(harness.gateway.watched).toEqual(['bob', 'cid'])
    harness.gateway.tellPresence(['cid'])
    await until('the changes', () => got.length === 4)
    harness.gateway.contacts = []
    harness.gateway.cutAll()
    await until('a change during the outage', () => got.length === 5)
    expect(got).toEqual(['bob true', 'cid false', 'bob false', 'cid true', 'cid false'])
    const many = Array.from({ length: 201 }, (_, i) => `u${i}`)
    const code = 'INVALID_ARGUMENT'
    expect(() => client.watchPresence(many)).toThrow(expect.objectContaining({ code }))
  })

  it('hides its user, whatever other devices have changed before', async () => {
    const client = make()
    const shown: boolean[] = []
    client.on('visibility', ({ visible }) => shown.push(visible))
    await client.connect()
    await client.showPresence(false)
    expect(harness.gateway.visibility).toEqual({ visible: false, changes: 4 })
    harness.gateway.visibility = { visible: false, changes: 6 }
    await client.showPresence(true)
    expect(harness.gateway.visibility).toEqual({ visible: true, changes: 7 })
    // A tick may have read the first state before the change.
    expect(shown.slice(-2)).toEqual([false, true])
  })

  it('reads the newest messages across breaks', async () => {
    const client = make()
    await client.connect()
    for (const text of ['a', 'b', 'c']) await client.send({ to: 'bob' }, text)
    harness.gateway.timeline.push(breakMessage(1, 3, 7))
    for (const text of ['d', 'e']) await client.send({ to: 'bob' }, text)
    const newest = async (limit: number): Promise<string> => {
      const { messages } = await client.history(session, { newest: limit })
      return messages.map(({ text }) => text).join(' ')
    }
    expect(await newest(2)).toBe('d e')
    expect(await newest(4)).toBe('c 3 d e')
    expect(await newest(100)).toBe('a b c 3 d e')
  })

  it('sends messages from before `connect`, and retries without duplicates', async () => {
    const client = make()
    const states: string[] = []
    client.on('state', ({ state }) => states.push(state))
    const early = client.send({ to: 'bob' }, 'early')
    await client.connect()
    expect(await early).toMatchObject({ msgid: 1 })
    harness.gateway.mute = true
    const cut = client.send({ to: 'bob' }, 'cut')
    await until('the second message', () => harness.gateway.timeline.length === 2)
    harness.gateway.mute = false
    harness.gateway.cutAll()
    expect(await cut).toMatchObject({ msgid: 2, duplicate: false })
    expect(harness.gateway.timeline).toHaveLength(2)
    expect(states).toEqual(['connected', 'connecting', 'connected'])
    expect(harness.gateway.connects[1]!.connSeq).toBeGreaterThan(
      harness.gateway.connects[0]!.connSeq
    )
  })

  it('sends one message per key, also from another device', async () => {
    const first = make()
    await first.connect()
    const sent = await first.send({ to: 'bob' }, 'a', { key: 'order 7' })
    await first.close()
    const second = make({ deviceId: 'other' })
    await second.connect()
    const again = await second.send({ to: 'bob' }, 'a', { key: 'order 7' })
    expect(again).toEqual({ ...sent, duplicate: true })
    expect((await second.send({ to: 'bob' }, 'a', { key: 'order 8' })).msgid).toBe(2)
    expect((await second.send({ to: 'bob' }, 'a')).msgid).toBe(3)
  })

  it('rejects text without a UTF-8 form in all arguments', async () => {
    const lone = 'a\ud800'
    const code = 'INVALID_ARGUMENT'
    for (const options of [{ token: lone }, { deviceId: lone }]) {
      expect(() => make(options), JSON.stringify(options)).toThrow(
        expect.objectContaining({ code })
      )
    }
    expect(() => make({ uid: lone })).toThrow(expect.objectContaining({ code: 'BAD_UID' }))
    const client = make()
    await expect(client.send({ to: 'bob' }, lone)).rejects.toMatchObject({ code })
    await expect(client.send({ to: 'bob' }, 'x', { key: lone })).rejects.toMatchObject({ code })
    await expect(client.send({ to: lone }, 'x')).rejects.toMatchObject({ code: 'BAD_UID' })
    const body = Buffer.from('ü', 'latin1')
    await expect(client.send({ session }, body, { type: 'text' })).rejects.toMatchObject({
      code: 'BAD_PACKET'
    })
  })

  it('delivers a message again after a failure of the listener', async () => {
    const client = make()
    const got: number[] = []
    let failures = 2
    client.on('message', ({ msgid }) => {
      if (failures-- > 0) return failures === 1 ? Promise.reject(new Error('no')) : fail()
      got.push(msgid)
      return undefined
    })
    await client.connect()
    await client.send({ to: 'bob' }, 'a')
    await client.send({ to: 'bob' }, 'b')
    await until('both', () => got.length === 2)
    expect(got).toEqual([1, 2])
  })

  it('ignores the return value of a listener', async () => {
    const client = make()
    const got: string[] = []
    client.on('message', ({ text }) => got.push(text))
    await client.connect()
    for (const text of ['a', 'b', 'c']) await client.send({ to: 'bob' }, text)
    await until('all', () => got.length >= 3)
    expect(got).toEqual(['a', 'b', 'c'])
  })

  it('keeps messages for the first listener, and gives them to all listeners', async () => {
    const client = make()
    await client.connect()
    await client.send({ to: 'bob' }, 'a')
    const got: string[] = []
    for (const name of ['first', 'second']) {
      client.on('message', ({ text }) => got.push(`${name}: ${text}`))
    }
    const stop = new harness.AbortController()
    client.on('message', ({ text }) => got.push(`third: ${text}`), { signal: stop.signal })
    await until('the message', () => got.length === 3)
    stop.abort()
    await client.send({ to: 'bob' }, 'b')
    await until('the next one', () => got.length === 5)
    expect(got).toEqual(['first: a', 'second: a', 'third: a', 'first: b', 'second: b'])
  })

  it('notifies of the messages of others', async () => {
    const client = make()
    const got: number[] = []
    client.on('notify', ({ msgid }) => got.push(msgid))
    await client.connect()
    await client.send({ to: 'bob' }, 'own')
    harness.gateway.say('bob', 'hello')
    await until('the notification', () => got.length > 0)
    expect(got).toEqual([2])
  })

  it('sends many messages, and yields their results in order', async () => {
    const client = make()
    await client.connect()
    const drafts = Array.from({ length: 1_200 }, (_, i) => ({ to: 'bob', body: `${i}` }))
    let next = 0
    for await (const { draft, sent } of client.sendAll(drafts)) {
      expect(draft).toBe(drafts[next])
      expect(sent!.msgid).toBe(++next)
    }
    expect(next).toBe(drafts.length)
    const refused = await client.sendAll([{ to: '', body: 'x' }]).next()
    expect(refused.value).toMatchObject({ error: { code: 'BAD_UID' } })
  })

  it('ends calls when their signal is aborted', async () => {
    const client = make()
    const stop = new harness.AbortController()
    const { signal } = stop
    const waiting = client.send({ to: 'bob' }, 'x', { signal })
    stop.abort(new Error('enough'))
    for (const call of [waiting, client.send({ to: 'bob' }, 'y', { signal })]) {
      await expect(call).rejects.toSatisfy(
        ({ code, cause }) => code === 'CANCELLED' && cause === stop.signal.reason
      )
    }
    await client.connect()
    await expect(client.history(session, { newest: 1 }, { signal })).rejects.toMatchObject({
      code: 'CANCELLED'
    })
    expect(harness.gateway.timeline).toEqual([])
    const late = make()
    const ended = new harness.AbortController()
    const connecting = late.connect({ signal: ended.signal })
    ended.abort()
    await expect(connecting).rejects.toMatchObject({ code: 'CANCELLED' })
  })

  it('survives exceptions of a state listener', async () => {
    const client = make({ log: silentLog })
    const states: string[] = []
    client.on('state', () => {
      throw new Error('no')
    })
    client.on('state', () => Promise.reject(new Error('no')))
    client.on('state', ({ state }) => states.push(state))
    await client.connect()
    expect(states).toEqual(['connected'])
  })

  it('accepts a synchronous token function, and survives its failure', async () => {
    const bad = [
      () => {
        throw new Error('no')
      },
      () => Promise.reject(new Error('no')),
      () => undefined,
      () => 'lone \ud800'
    ]
    let asked = 0
    const token = (): string => (bad[asked++]?.() as string) ?? (asked > bad.length ? 'good' : '')
    const client = make({ token, log: silentLog })
    await client.connect()
    expect(asked).toBe(bad.length + 1)
    expect(harness.gateway.connects.map(connect => connect.token)).toEqual(['good'])
  })

  it('rejects on permanent errors', async () => {
    const refused = make({ token: 'bad' })
    await expect(refused.connect()).rejects.toMatchObject({ code: 'BAD_TOKEN' })
    await expect(refused.send({ to: 'bob' }, 'x')).rejects.toMatchObject({ code: 'BAD_TOKEN' })
    const client = make()
    await expect(client.send({ session: 'x' }, '')).rejects.toMatchObject({
      code: 'BAD_SESSION'
    })
    const body = Buffer.alloc(2 * 1024 * 1024)
    await expect(client.send({ session }, body)).rejects.toMatchObject({
      code: 'BODY_TOO_LARGE'
    })
    expect(() => make({ addresses: [] })).toThrowError(/address/)
    expect(() => make({ uid: '' })).toThrowError()
  })

  it('rejects an entry point that is not an HTTP URL', () => {
    for (const entry of ['127.0.0.1:7080', 'localhost:7080', 'tcp://127.0.0.1:7121', '']) {
      const wrong = expect.objectContaining({ code: 'INVALID_ARGUMENT' })
      expect(() => make({ entry }), entry).toThrow(wrong)
    }
    make({ entry: 'http://127.0.0.1:7080' })
  })

  it('rejects a token of another user, and accepts unknown formats', async () => {
    const foreign = createToken(Buffer.alloc(32, 1), 'wb', Date.now() + 60_000)
    for (const token of [foreign, () => foreign]) {
      const client = make({ uid: 'wa', token })
      await expect(client.connect()).rejects.toMatchObject({
        code: 'INVALID_ARGUMENT',
        message: 'the token is for user wb, but the client is for wa'
      })
    }
    expect(harness.gateway.connects).toEqual([])
    const own = createToken(Buffer.alloc(32, 1), 'wa', Date.now() + 60_000)
    await expect(make({ uid: 'wa', token: own }).connect()).rejects.toMatchObject({
      code: 'BAD_TOKEN'
    })
    await make({ uid: 'wa', token: 'good' }).connect()
  })

  it('rejects invalid arguments of `history` and `markRead`, and invalid listeners', async () => {
    const client = make()
    await client.connect()
    const code = 'INVALID_ARGUMENT'
    await expect(client.history('x')).rejects.toMatchObject({ code: 'BAD_SESSION' })
    for (const range of ['all', { newest: 0 }, { form: 1 }, { from: 1, before: 2 }]) {
      await expect(client.history(session, range as never)).rejects.toMatchObject({ code })
    }
    for (const event of ['message', 'state'] as const) {
      expect(() => client.on(event, 5 as never), event).toThrow(expect.objectContaining({ code }))
    }
    expect(() => client.on('mesage' as never, fail)).toThrow('on.event must be one of message, ')
    for (const msgid of [undefined, '5', Number.NaN, -1, 2 ** 60]) {
      const markRead = () => client.markRead(session, msgid as number)
      expect(markRead, `${msgid}`).toThrow(expect.objectContaining({ code }))
    }
  })

  it('applies the deadline of a message from before `connect`', async () => {
    const client = make()
    const kept = client.send({ to: 'bob' }, 'kept')
    await expect(client.send({ to: 'bob' }, 'late', { timeoutMs: 1 })).rejects.toMatchObject({
      code: 'UNREACHABLE',
      outcome: 'not-done'
    })
    expect(client.outgoing).toHaveLength(1)
    await client.connect()
    expect(await kept).toMatchObject({ msgid: 1 })
    expect(harness.gateway.timeline.map(({ body }) => `${body}`)).toEqual(['kept'])
  })

  it('requests a new token for every attempt', async () => {
    let asked = 0
    const client = make({ token: () => Promise.resolve(++asked === 1 ? 'stale' : 'good') })
    await client.connect()
    expect(asked).toBe(2)
  })
})

function fail(): never {
  throw new Error('no')
}

describe('a client with TCP', () => {
  const harness = new GatewayHarness()

  it('stops connecting after `close`', async () => {
    const client = harness.make({ addresses: ['tcp://127.0.0.1:1'] })
    const sent = expect(client.send({ to: 'bob' }, 'x')).rejects.toMatchObject({
      outcome: 'not-done'
    })
    await expect(client.connect({ timeoutMs: 50 })).rejects.toMatchObject({
      code: 'NO_GATEWAY',
      message: expect.stringMatching(
        /^could not connect: .* tcp:\/\/127\.0\.0\.1:1: .*ECONNREFUSED/
      )
    })
    await sent
    await expect(client.connect()).rejects.toMatchObject({ code: 'NO_GATEWAY' })
    expect(client.status).toMatchObject({ state: 'closed', error: { code: 'NO_GATEWAY' } })
  })

  it('reports the peer port of a node as a wrong port', async () => {
    const network = await startNetwork({ nodeId: 'n1' })
    try {
      const addresses = [`tcp://${network.address}`]
      await expect(harness.make({ addresses }).connect()).rejects.toMatchObject({
        code: 'WRONG_PORT',
        message: `${addresses[0]} is not the client port of a gateway`
      })
    } finally {
      await network.network.close()
    }
  })
})
