import { type LogFacts, silentLog } from '@ringset/base'
import { type Message, plainHeader } from '@ringset/protocol/packets'
import { until } from '@ringset/test/support/until.ts'
import { describe, expect, it, vi } from 'vitest'
import { type Consumer, Deliveries, type DeliveriesOptions, unsavedMax } from './deliveries.ts'
import { MessageLoop } from './message-loop.ts'

const message = (msgid: number): Message => ({
  msgid,
  from: 'ann',
  deviceId: 'd',
  clientMsgId: msgid,
  type: 0,
  atMs: 0,
  body: Buffer.from('x')
})

class Harness {
  now = 0
  readonly settled: string[] = []
  readonly warnings: (LogFacts & { readonly event: string })[] = []
  readonly deliveries: Deliveries

  constructor(consumers: Consumer[] = [], options: Partial<DeliveriesOptions> = {}) {
    const warn = (event: string, facts?: LogFacts): void => {
      this.warnings.push({ event, ...facts })
    }
    this.deliveries = new Deliveries({
      log: { ...silentLog, warn },
      nowMs: () => this.now,
      save: undefined,
      ...options,
      onSettled: session => this.settled.push(session)
    })
    for (const consumer of consumers) this.deliveries.add(consumer)
  }

  offer(msgid = 1, session = 's'): string {
    return this.deliveries.offer(session, message(msgid))
  }

  pass(ms: number): void {
    for (const end = this.now + ms; this.now < end;) {
      this.now += 100
      this.deliveries.tick()
    }
  }
}

describe('deliveries', () => {
  it('gives other kinds than content only to its observer', () => {
    const consumer = vi.fn()
    const onMessage = vi.fn()
    const { deliveries } = new Harness([consumer], { onMessage })
    const unknown = { ...message(1), header: { ...plainHeader, kind: 200 } }
    expect(deliveries.offer('s', unknown)).toBe('done')
    expect([consumer.mock.calls, onMessage.mock.calls]).toEqual([[], [['s', unknown, undefined]]])
  })

  it('repeat a message whose result cannot be awaited', async () => {
    const result = {
      // biome-ignore lint/suspicious/noThenProperty: the getter fails.
      get then(): never {
        throw new Error('no promise')
      }
    }
    const harness = new Harness([() => result])
    expect(harness.offer()).toBe('pending')
    await until('a warning', () => harness.warnings.length > 0)
    expect(harness.warnings).toMatchObject([{ error: 'Error: no promise', retryInMs: 1_000 }])
  })

  it('treat any result of a consumer except a promise as success', () => {
    // biome-ignore lint/suspicious/noThenProperty: it only looks like a promise.
    const returned = [undefined, null, 0, 7, '', 'text', false, {}, { then: 'no' }, []]
    for (const value of returned) {
      const harness = new Harness([() => value])
      expect(harness.offer(), String(value)).toBe('done')
      expect(harness.warnings).toEqual([])
    }
  })

  it('wait for promises, also of other libraries', async () => {
    // biome-ignore lint/suspicious/noThenProperty: so do libraries older than promises.
    const thenable = { then: (done: (value: unknown) => void) => done(1) }
    for (const value of [Promise.resolve(), thenable]) {
      const harness = new Harness([() => value])
      expect(harness.offer()).toBe('pending')
      await until('its end', () => harness.settled.length === 1)
      expect(harness.warnings).toEqual([])
    }
  })

  it('retry a message with growing delays, and log each failure', async () => {
    const startedAtMs: number[] = []
    const attempts: number[] = []
    const harness = new Harness([
      ({ attempt }) => {
        attempts.push(attempt)
        startedAtMs.push(harness.now)
        throw new Error('no database')
      }
    ])
    expect(harness.offer()).toBe('pending')
    harness.pass(300_000)
    const pausesMs = startedAtMs.slice(1).map((atMs, i) => atMs - startedAtMs[i]!)
    expect(pausesMs.slice(0, 8)).toEqual([
      1_000, 2_000, 4_000, 8_000, 16_000, 32_000, 60_000, 60_000
    ])
    expect(attempts).toEqual(startedAtMs.map((_, i) => i + 1))
    expect(harness.warnings).toHaveLength(startedAtMs.length)
    expect(harness.warnings[1]).toEqual({
      event: 'client_delivery_failed',
      session: 's',
      msgid: 1,
      attempts: 2,
      retryInMs: 2_000,
      error: 'Error: no database'
    })
  })

  it('repeat a message only for the consumer that has failed', async () => {
    const got: string[] = []
    let failures = 2
    const harness = new Harness([
      () => got.push('steady'),
      async () => {
        if (failures-- > 0) throw new Error('no')
        got.push('failing')
      }
    ])
    expect(harness.offer()).toBe('pending')
    await until('its end', () => {
      harness.pass(1_000)
      return harness.settled.length === 1
    })
    expect(got).toEqual(['steady', 'failing'])
  })

  it('wait for a consumer, and for the next one when it is removed', async () => {
    const harness = new Harness()
    expect(harness.offer()).toBe('pending')
    const failing = (): void => {
      throw new Error('no')
    }
    harness.deliveries.add(failing)
    await until('a failure', () => harness.warnings.length === 1)
    harness.deliveries.remove(failing)
    harness.pass(100_000)
    expect(harness.settled).toEqual([])
    const got: number[] = []
    harness.deliveries.add(({ attempt }) => got.push(attempt))
    await until('its end', () => harness.settled.length === 1)
    expect(got).toEqual([1])
  })

  it('log a slow consumer', async () => {
    const harness = new Harness([() => new Promise<void>(() => {})])
    harness.offer()
    harness.pass(100_000)
    expect(harness.warnings.map(({ event }) => event)).toEqual([
      'client_listener_slow',
      'client_listener_slow'
    ])
    expect(harness.settled).toEqual([])
  })

  it('stop when closing, and wait for the consumer', async () => {
    let finish = (): void => {}
    const harness = new Harness([
      () =>
        new Promise<void>(resolve => {
          finish = resolve
        })
    ])
    harness.offer()
    let closed = false
    const closing = harness.deliveries.close().then(() => {
      closed = true
    })
    expect(harness.offer(1, 'other')).toBe('pending')
    await Promise.resolve()
    expect(closed).toBe(false)
    finish()
    await closing
    expect(harness.settled).toEqual(['s'])
  })

  it('limit the processed messages without saved cursors', async () => {
    const got: number[] = []
    const saves: (() => void)[] = []
    const save = () => new Promise<void>(resolve => saves.push(resolve))
    const harness = new Harness([({ msgid }) => got.push(msgid)], { save })
    for (let msgid = 1; msgid <= unsavedMax; msgid++) expect(harness.offer(msgid)).toBe('done')
    expect(saves).toHaveLength(0)
    expect(harness.offer(unsavedMax + 1)).toBe('pending')
    expect(harness.offer(1, 'other')).toBe('pending')
    harness.pass(1_000)
    expect(saves).toHaveLength(1)
    expect(got).toHaveLength(unsavedMax)
    saves[0]!()
    await until('what was held', () => harness.settled.length === 2)
    expect(got).toHaveLength(unsavedMax + 2)
    expect(harness.offer(unsavedMax + 2)).toBe('done')
  })
})

describe('a message loop', () => {
  it('yields the next message of a session after the acknowledgement', async () => {
    const harness = new Harness()
    const loop = new MessageLoop(harness.deliveries, () => {})
    expect(harness.offer(1, 's')).toBe('pending')
    expect(harness.offer(7, 'other')).toBe('pending')
    const first = await loop.next()
    const second = await loop.next()
    expect([first.value!.msgid, second.value!.msgid]).toEqual([1, 7])
    second.value!.ack()
    await until('the acknowledged one', () => harness.settled.length === 1)
    expect(harness.settled).toEqual(['other'])
    first.value!.nack()
    await until('the refusal', () => harness.warnings.length === 1)
    harness.pass(1_000)
    const again = await loop.next()
    expect(again.value).toMatchObject({ msgid: 1, attempt: 2 })
    again.value!.ack()
    await until('both', () => harness.settled.length === 2)
  })

  it('leaves unacknowledged messages to the next loop when it ends', async () => {
    const harness = new Harness()
    expect(harness.offer()).toBe('pending')
    for await (const { msgid } of new MessageLoop(harness.deliveries, () => {})) {
      expect(msgid).toBe(1)
      break
    }
    const loop = new MessageLoop(harness.deliveries, () => {})
    expect((await loop.next()).value).toMatchObject({ msgid: 1, attempt: 1 })
    const waiting = loop.next()
    loop.end()
    expect(await waiting).toEqual({ value: undefined, done: true })
    expect(harness.warnings).toEqual([])
  })
})
