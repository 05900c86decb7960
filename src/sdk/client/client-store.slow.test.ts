import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { silentLog } from '@ringset/base'
import { p2pSession } from '@ringset/protocol'
import { packet } from '@ringset/protocol/packets'
import {
  type GatewayClientOptions,
  GatewayHarness,
  platforms
} from '@ringset/test/support/gateway-harness.ts'
import { until } from '@ringset/test/support/until.ts'
import { describe, expect, it, onTestFinished } from 'vitest'
import type { BasicClient } from './api.ts'
import { type ClientStore, MemoryStore } from './store/store.ts'

const session = p2pSession('ann', 'bob')

describe.each(platforms)('a client with a store in %s', platform => {
  const harness = new GatewayHarness(platform)
  const make = (options?: GatewayClientOptions): BasicClient => harness.make(options)

  it('starts at the newest messages once, even after interrupted starts', async () => {
    const got: string[] = []
    const run = (store: ClientStore): BasicClient => {
      const client = make({ store, startAt: 'newest' })
      client.on('message', ({ text }) => got.push(text))
      return client
    }
    const other = make()
    await other.connect()
    await other.send({ to: 'bob' }, 'old')
    const store = new MemoryStore()
    harness.gateway.silentPings = 1
    await expect(run(store).connect({ timeoutMs: 500 })).rejects.toMatchObject({
      code: 'NO_GATEWAY'
    })
    await other.send({ to: 'bob' }, 'also old')
    const killed = run(store)
    await killed.connect()
    // A later run has only the state that was saved until now.
    const restored = new MemoryStore()
    await restored.save(await store.load())
    await killed.close()
    await other.send({ to: 'bob' }, 'new')
    await run(restored).connect()
    await until('the new message', () => got.length > 0)
    expect(got).toEqual(['new'])
  })

  it('starts at the newest messages again if its store was cleared while it ran', async () => {
    const store = new MemoryStore()
    const first = make({ store, startAt: 'newest' })
    await first.connect()
    await first.send({ to: 'bob' }, 'old')
    await first.close()
    await store.clear()
    // Simulate the write that a reconnect makes.
    await store.save(new Map([['connSeq', '5']]))
    const second = make({ store, startAt: 'newest' })
    const got: string[] = []
    second.on('message', ({ text }) => got.push(text))
    await second.connect()
    harness.gateway.say('bob', 'new')
    await until('the new message', () => got.includes('new'))
    expect(got).toEqual(['new'])
  })

  it('starts a user without sessions only once', async () => {
    const store = new MemoryStore()
    harness.gateway.startMs = 77
    const first = make({ store, startAt: 'newest' })
    await first.connect()
    await first.close()
    const sender = make()
    await sender.connect()
    await sender.send({ to: 'bob' }, 'new')
    const second = make({ store, startAt: 'newest' })
    const got: string[] = []
    second.on('message', ({ text }) => got.push(text))
    await second.connect()
    await until('the message', () => got.length > 0)
    expect(got).toEqual(['new'])
    expect(harness.gateway.reportedStartMs).toBe(77)
  })

  it('continues from its store, with new ids and the same device', async () => {
    const store = new MemoryStore()
    const first = make({ store })
    const got: number[] = []
    const listen = ({ msgid }: { readonly msgid: number }): void => {
      got.push(msgid)
    }
    first.on('message', listen)
    await first.connect()
    await first.send({ to: 'bob' }, 'a')
    await until('a', () => got.length === 1)
    await first.close()
    for (const call of [first.send({ to: 'bob' }, 'x'), first.history(session), first.connect()]) {
      await expect(call).rejects.toMatchObject({ code: 'CLIENT_CLOSED', outcome: 'not-done' })
    }
    const second = make({ store })
    second.on('message', listen)
    await second.connect()
    await second.send({ to: 'bob' }, 'b')
    await until('b', () => got.length === 2)
    expect(got).toEqual([1, 2])
    expect(second.deviceId).toBe(first.deviceId)
    const [a, b] = harness.gateway.timeline
    expect(b!.clientMsgId).toBeGreaterThan(a!.clientMsgId)
  })

  it('starts anew when the cluster was deleted and created again', async () => {
    for (const startAt of ['oldest', 'newest'] as const) {
      const store = new MemoryStore()
      const warnings: string[] = []
      const got: string[] = []
      const run = async (): Promise<BasicClient> => {
        const log = { ...silentLog, warn: (event: string) => warnings.push(event) }
        const client = make({ store, startAt, log })
        client.on('message', ({ text }) => got.push(text))
        client.on('reset', () => got.push('reset'))
        await client.connect()
        return client
      }
      const first = await run()
      for (const text of ['a', 'b', 'c']) harness.gateway.say('bob', text)
      await until('all messages', () => got.length === 3)
      await first.close()

      harness.gateway.timeline.length = 0
      harness.gateway.clusterId++
      harness.gateway.say('bob', 'before')
      const second = await run()
      harness.gateway.say('bob', 'after')
      await until('the new message', () => got.includes('after'))
      await second.close()
      const third = await run()
      harness.gateway.say('bob', 'last')
      await until('the last message', () => got.includes('last'))
      await third.close()
      const anew = startAt === 'oldest' ? ['before', 'after'] : ['after']
      expect(got).toEqual(['a', 'b', 'c', 'reset', ...anew, 'last'])
      expect(warnings).toEqual(['client_cluster_replaced'])
      harness.gateway.timeline.length = 0
    }
  })

  it('rejects the store of another user without changing it', async () => {
    const store = new MemoryStore()
    const first = make({ store })
    await first.connect()
    await first.send({ to: 'bob' }, 'a')
    await first.close()
    const before = await store.load()
    const other = make({ uid: 'bob', store })
    const refused = expect(other.connect()).rejects
    await refused.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: expect.stringContaining('this store belongs to user ann')
    })
    expect(await store.load()).toEqual(before)
    await make({ store }).connect()
  })

  it('waits for a running listener, and saves only completed messages', async () => {
    const store = new MemoryStore()
    const client = make({ store })
    let finish = (): void => {}
    let began = 0
    client.on('message', () => {
      began++
      return new Promise<void>(resolve => {
        finish = resolve
      })
    })
    await client.connect()
    await client.send({ to: 'bob' }, 'a')
    await client.send({ to: 'bob' }, 'b')
    await until('the first delivery', () => began === 1)
    const closed = client.close()
    finish()
    await closed
    expect(began).toBe(1)
    expect((await store.load()).get(`cursor/${session}`)).toBe('1')
  })

  it('saves messages that were completed after it was kicked', async () => {
    const store = new MemoryStore()
    const client = make({ store })
    const finish: (() => void)[] = []
    client.on('message', () => new Promise<void>(resolve => finish.push(resolve)))
    await client.connect()
    await client.send({ to: 'bob' }, 'a')
    await client.send({ to: 'bob' }, 'b')
    await until('the first delivery', () => finish.length === 1)
    const kick = packet('KICK', { reason: 'kicked', by: undefined, connSeq: 0 })
    for (const connId of harness.gateway.online) harness.gateway.listener.send(connId, kick)
    await until('the end', () => client.status.error?.code === 'KICKED')
    finish[0]!()
    await until('the second delivery', () => finish.length === 2)
    finish[1]!()
    await client.close()
    expect((await store.load()).get(`cursor/${session}`)).toBe('2')
  })

  it('yields messages to a loop, which acknowledges them', async () => {
    const store = new MemoryStore()
    const client = make({ store })
    await client.connect()
    for (const text of ['a', 'b', 'c']) await client.send({ to: 'bob' }, text)
    const got: string[] = []
    for await (const message of client.messages()) {
      got.push(message.text)
      if (got.length === 3) break
      message.ack()
    }
    await client.close()
    expect(got).toEqual(['a', 'b', 'c'])
    expect((await store.load()).get(`cursor/${session}`)).toBe('2')
  })

  it('ends a loop with the reason when the client cannot continue', async () => {
    const warnings: string[] = []
    const log = { ...silentLog, warn: (event: string) => warnings.push(event) }
    const client = make({ log })
    await client.connect()
    const ended = expect(client.messages().next()).rejects.toMatchObject({ code: 'KICKED' })
    const kick = packet('KICK', { reason: 'kicked', by: undefined, connSeq: 0 })
    for (const connId of harness.gateway.online) harness.gateway.listener.send(connId, kick)
    await ended
    await expect(client.messages().next()).rejects.toMatchObject({ code: 'KICKED' })
    expect(warnings).toEqual(['client_closed'])
  })

  it('ends loops without an error after `close`, also new ones', async () => {
    const client = make()
    await client.connect()
    const ended = client.messages().next()
    await client.close()
    expect(await ended).toEqual({ value: undefined, done: true })
    expect(await client.messages().next()).toEqual({ value: undefined, done: true })
  })

  it('keeps unsent messages in its store, and sends them once in the next run', async () => {
    const store = new MemoryStore()
    const first = make({ store, keepUnsent: true })
    const states: string[] = []
    first.on('outgoing', ({ message, state }) => states.push(`${message.text} ${state}`))
    await first.connect()
    harness.gateway.mute = true
    const unsure = first.send({ to: 'bob' }, 'a')
    await until('the message', () => harness.gateway.timeline.length === 1)
    const waiting = first.send({ session }, Uint8Array.of(0, 255))
    const ends = [unsure, waiting].map(sent =>
      expect(sent).rejects.toMatchObject({ code: 'CANCELLED' })
    )
    await first.close()
    await Promise.all(ends)
    expect(states[0]).toBe('a waiting')
    harness.gateway.mute = false
    const second = make({ store, keepUnsent: true })
    const connected = second.connect()
    await until('both are restored', () => second.outgoing.length === 2)
    expect(second.outgoing.map(({ type }) => type)).toEqual(['text', 'bytes'])
    await connected
    await until('both are sent', () => second.outgoing.length === 0)
    expect(harness.gateway.timeline.map(({ body }) => [...body])).toEqual([[97], [0, 255]])
    await second.close()
    expect([...(await store.load()).keys()].filter(key => key.startsWith('unsent'))).toEqual([])
  })

  it('reports `not-done` only for messages that the next run does not send', async () => {
    const store = new MemoryStore()
    const storedTexts = async (): Promise<string[]> =>
      [...(await store.load())].flatMap(([key, value]) =>
        key.startsWith('unsent') ? JSON.parse(value).text : []
      )
    const client = make({ store, keepUnsent: true })
    await client.connect()
    const tooLarge = client.send({ to: 'bob' }, 'x'.repeat(200))
    await expect(tooLarge).rejects.toMatchObject({ code: 'BODY_TOO_LARGE', outcome: 'not-done' })
    expect(await storedTexts()).toEqual([])
    await harness.gateway.listener.stop()
    await until('the disconnect', () => client.status.state === 'connecting')
    const late = client.send({ to: 'bob' }, 'late', { timeoutMs: 1 })
    await expect(late).rejects.toMatchObject({ outcome: 'not-done' })
    expect(await storedTexts()).toEqual([])
    const waiting = client.send({ to: 'bob' }, 'waiting').catch(error => error)
    await client.close()
    expect(await waiting).toMatchObject({ outcome: 'unknown', facts: { kept: true } })
    expect(await storedTexts()).toEqual(['waiting'])
    expect(await client.countUnsent()).toBe(1)
  })

  it.each(['memory', 'file'])(
    'keeps its state when a message is sent before `connect`: %s',
    async kind => {
      const folder = await mkdtemp(join(tmpdir(), 'ringset-store-'))
      onTestFinished(() => rm(folder, { recursive: true }))
      const memory = new MemoryStore()
      const store = () => (kind === 'file' ? join(folder, 'device.json') : memory)
      const first = make({ store: store(), keepUnsent: true })
      await first.connect()
      await first.send({ to: 'bob' }, 'a')
      const { deviceId } = first
      await first.close()
      const offline = make({ store: store(), keepUnsent: true })
      const ended = expect(offline.send({ to: 'bob' }, 'b')).rejects.toThrow('closed')
      await offline.close()
      await ended
      const third = make({ store: store(), keepUnsent: true })
      const sent = third.send({ to: 'bob' }, 'c')
      const connected = third.connect()
      await until('the restored message', () => third.outgoing.length === 2)
      await Promise.all([connected, sent])
      await until('both are sent', () => third.outgoing.length === 0)
      expect(third.deviceId).toBe(deviceId)
      const texts = harness.gateway.timeline.map(({ body }) => body.toString())
      expect(texts.sort()).toEqual(['a', 'b', 'c'])
      await third.close()
    }
  )

  it('works with a store whose methods are synchronous', async () => {
    const saved = new Map<string, string | undefined>()
    const store = {
      load: () => undefined,
      save: (changes: typeof saved) => {
        for (const [key, value] of changes) saved.set(key, value)
      },
      clear: () => saved.clear()
    } as unknown as ClientStore
    const client = make({ store })
    client.on('message', () => {})
    await client.connect()
    await client.send({ to: 'bob' }, 'a')
    await until('the cursor', () => saved.get(`cursor/${session}`) === '1')
    expect(saved.get('uid')).toBe('ann')
  })

  it('forgets the user and the unsent messages', async () => {
    const store = new MemoryStore()
    const client = make({ store, keepUnsent: true })
    await client.connect()
    harness.gateway.mute = true
    const sent = expect(client.send({ to: 'bob' }, 'a')).rejects.toMatchObject({
      code: 'CANCELLED'
    })
    await client.forget()
    await sent
    expect(client.status).toMatchObject({ state: 'closed' })
    expect(await store.load()).toEqual(new Map())
  })

  it('survives a failure of its store after the start', async () => {
    const no = (): never => {
      throw new Error('no')
    }
    const rejects = (): Promise<never> => Promise.reject(new Error('no'))
    for (const fails of [no, rejects]) {
      const store = new MemoryStore()
      const events: string[] = []
      const log = { ...silentLog, warn: (event: string) => events.push(event) }
      const client = make({ store, log })
      await client.connect()
      const { save } = store
      Object.assign(store, { save: fails })
      client.on('message', () => {})
      await client.send({ to: 'bob' }, 'a')
      await until('the failure', () => events.includes('client_store_failed'))
      expect(client.status.state).toBe('connected')
      expect(client.storeError).toMatchObject({ code: 'STORE_FAILED' })
      Object.assign(store, { save })
    }
  })

  it('fails to connect when its store does not respond or returns invalid data', async () => {
    const never = new Promise<never>(() => {})
    const stores: [() => unknown, string][] = [
      [() => never, 'NO_GATEWAY'],
      [() => ({ cursors: 'none' }), 'CONFIG_INVALID'],
      [() => new Map([['format', 'x']]), 'STORE_DAMAGED'],
      [
        () => {
          throw new Error('no')
        },
        'STORE_FAILED'
      ]
    ]
    for (const [load, code] of stores) {
      const store = Object.assign(new MemoryStore(), { load }) as ClientStore
      const client = make({ store })
      await expect(client.connect({ timeoutMs: 50 })).rejects.toMatchObject({ code })
      expect(client.status.state).toBe('closed')
    }
  })
})
