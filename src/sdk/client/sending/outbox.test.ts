import { type ErrorCode, RingsetError } from '@ringset/base'
import { firstKeyId } from '@ringset/protocol'
import * as fc from 'fast-check'
import { describe, expect, it, vi } from 'vitest'
import {
  defaultOutboxOptions,
  Outbox,
  type OutboxOptions,
  Outgoing,
  type SendResult
} from './outbox.ts'

/** An outbox with a connection that the test controls. */
class Harness {
  now = 0
  connected = true
  /** If true, the connection accepts no more data. */
  full = false
  sequence = 0
  readonly sent: { clientMsgId: number; session: string; sequence: number; name: string }[] = []
  /** `position/after/window` of each transmission. */
  readonly orders: string[] = []
  readonly ends: { name: string; msgid: number; code: string | undefined }[] = []
  readonly errors: RingsetError[] = []
  readonly outbox: Outbox

  constructor(options: Partial<OutboxOptions> = {}, firstId = 1, ceiling = 1_000_000) {
    this.outbox = new Outbox(0, 7, firstId, ceiling, { ...defaultOutboxOptions, ...options })
  }

  add(name: string, session = 's', deadlineMs = 60_000, keyId = 0): void {
    const onDone = (result: SendResult): void => {
      const failed = result instanceof RingsetError
      const code = failed ? result.code : undefined
      if (failed) this.errors.push(result)
      this.ends.push({ name, msgid: failed ? 0 : result.msgid, code })
    }
    const deadlineAtMs = this.now + deadlineMs
    this.outbox.add(new Outgoing(session, 0, Buffer.from(name), deadlineAtMs, onDone, keyId))
    this.pump()
  }

  pump(): void {
    if (!this.connected) return
    this.outbox.pump(
      this.now,
      () => ++this.sequence,
      ({ clientMsgId, session, sequence, body }, { position, after, window }) => {
        if (this.full) return false
        this.orders.push(`${position}/${after}/${window}`)
        this.sent.push({ clientMsgId, session, sequence, name: body.toString() })
        return true
      }
    )
  }

  pass(ms: number): void {
    for (const end = this.now + ms; this.now < end;) {
      this.now += 50
      if (this.outbox.tick(this.now)) this.pump()
    }
  }

  ack(at: number, msgid = 1): void {
    const { sequence, clientMsgId, session } = this.sent[at]!
    this.outbox.acked(this.now, sequence, {
      clientMsgId,
      session,
      msgid,
      duplicate: false,
      atMs: 0
    })
    this.pump()
  }

  refuse(at: number, code: ErrorCode, retryAfterMs = 0): void {
    this.outbox.refused(this.now, this.sent[at]!.sequence, code, '', retryAfterMs)
    this.pump()
  }
}

describe('an outbox with a set that is down', () => {
  const floods = [
    { count: 1_100, sizeBytes: 10 },
    { count: 20, sizeBytes: 60_000 }
  ]
  /** Fills the outbox, and returns a function that lets time pass while the gateway refuses. */
  function flood(harness: Harness, { count, sizeBytes }: (typeof floods)[number]) {
    for (let i = 0; i < count; i++) harness.add('x'.repeat(sizeBytes), `dead ${i}`, 600_000)
    let answered = 0
    return (ms: number, isBack = false): void => {
      for (let passedMs = 0; passedMs < ms; passedMs += 50) {
        for (const { length } = harness.sent; answered < length; answered++) {
          if (isBack || harness.sent[answered]!.session === 'healthy') harness.ack(answered)
          else harness.refuse(answered, 'SET_UNAVAILABLE', 250)
        }
        harness.pass(50)
      }
    }
  }

  it.for(floods)('serves other sessions behind $count messages of $sizeBytes bytes', size => {
    const harness = new Harness()
    const pass = flood(harness, size)
    harness.add('next', 'healthy')
    pass(100)
    expect(harness.ends).toEqual([{ name: 'next', msgid: 1, code: undefined }])
  })

  it.for(floods)('retries $count messages slowly, and quickly once the set is back', size => {
    const harness = new Harness()
    const pass = flood(harness, size)
    pass(10_000)
    const before = harness.sent.length
    pass(30_000)
    const retriedBytes = (harness.sent.length - before) * (size.sizeBytes + 256)
    expect(retriedBytes / 30).toBeGreaterThan(8_000)
    expect(retriedBytes / 30).toBeLessThan(20_000)
    pass(6_000, true)
    expect(harness.ends.filter(({ code }) => code === undefined)).toHaveLength(size.count)
  })

  it('keeps half of its capacity for other sessions', () => {
    const harness = new Harness({ queued: 10 })
    harness.add('first', 'dead')
    harness.refuse(0, 'TIMEOUT')
    for (let i = 0; i < 10; i++) harness.add('more', 'dead')
    harness.add('next', 'healthy')
    expect(harness.ends.map(({ code }) => code)).toEqual(Array(6).fill('OVERLOADED'))
    expect(harness.sent.at(-1)!.name).toBe('next')
  })
})

describe('an outbox', () => {
  it('uses the id of the key for keyed messages', () => {
    const harness = new Harness({}, 5)
    harness.add('a')
    harness.add('keyed', 's', 60_000, firstKeyId + 7)
    harness.add('again', 's', 60_000, firstKeyId + 7)
    harness.add('b')
    expect(harness.sent.map(one => one.clientMsgId)).toEqual([5, firstKeyId + 7, firstKeyId + 7, 6])
    for (const at of [0, 1, 2, 3]) harness.ack(at, at + 1)
    expect(harness.ends.map(({ msgid }) => msgid)).toEqual([1, 2, 3, 4])
    expect(harness.outbox.idsLeft).toBe(1_000_000 - 7)
  })

  it.each([
    [512, () => 0],
    [128, (i: number) => firstKeyId + i]
  ])('sends %i messages from the oldest unacknowledged one', (limit, keyOf) => {
    const harness = new Harness()
    for (let i = 0; i < 600; i++) harness.add(`${i}`, 's', 60_000, keyOf(i))
    for (let at = 1; at < harness.sent.length; at++) harness.ack(at)
    expect(harness.sent).toHaveLength(limit)
    harness.ack(0)
    expect(harness.sent).toHaveLength(Math.min(2 * limit, 600))
  })

  it('increases ids within a session, and ends with ACK', () => {
    const harness = new Harness({}, 5)
    for (const session of ['s', 's', 't']) harness.add('m', session)
    expect(harness.sent.map(one => [one.session, one.clientMsgId])).toEqual([
      ['s', 5],
      ['s', 6],
      ['t', 5]
    ])
    harness.ack(1, 9)
    harness.ack(1, 9)
    expect(harness.ends).toEqual([{ name: 'm', msgid: 9, code: undefined }])
    expect(harness.outbox.unacked).toBe(2)
  })

  it('retries with the same id and sequence, and in order after a reconnect', () => {
    const harness = new Harness()
    harness.add('a')
    harness.add('b')
    harness.pass(8_100)
    expect(harness.sent.slice(2)).toEqual(harness.sent.slice(0, 2))
    harness.connected = false
    harness.add('c')
    harness.pass(1_000)
    expect(harness.sent).toHaveLength(4)
    harness.connected = true
    harness.outbox.reconnected(1_000)
    harness.pump()
    expect(harness.sent.slice(4).map(({ name }) => name)).toEqual(['a', 'b', 'c'])
    expect(harness.sent[4]).toEqual(harness.sent[0])
  })

  it('sends no new messages while the unacknowledged bodies are large', () => {
    const harness = new Harness({ totalBytes: 10 })
    for (const session of ['s', 't', 'u', 'v']) harness.add('sixfold', session)
    expect(harness.sent).toHaveLength(2)
    harness.ack(0)
    expect(harness.sent).toHaveLength(3)
    harness.refuse(1, 'FORBIDDEN')
    expect(harness.sent).toHaveLength(4)
  })

  it('keeps the order when the connection is temporarily full', () => {
    const harness = new Harness()
    harness.add('a')
    harness.full = true
    harness.add('b')
    harness.add('c')
    harness.add('d', 's', 1_000)
    harness.pass(2_000)
    harness.full = false
    harness.add('e')
    expect(harness.sent.map(({ name }) => name)).toEqual(['a', 'b', 'c', 'e'])
    expect(harness.ends).toEqual([{ name: 'd', msgid: 0, code: 'UNREACHABLE' }])
    harness.full = true
    harness.outbox.reconnected(1_000)
    harness.pump()
    harness.pass(9_000)
    harness.full = false
    harness.ack(0)
    expect(harness.sent.slice(4).map(({ name }) => name)).toEqual(['b', 'c', 'e'])
  })

  it('leaves room for other sessions', () => {
    const harness = new Harness()
    for (const session of ['s', 't']) for (let i = 0; i < 600; i++) harness.add('m', session)
    expect(harness.sent).toHaveLength(500 + 250)
  })

  it('repeats early messages when their predecessor has ended, and then skips it', () => {
    const harness = new Harness()
    for (const name of ['a', 'b', 'c', 'd']) harness.add(name)
    harness.ack(0)
    harness.refuse(2, 'OUT_OF_ORDER')
    harness.refuse(3, 'OUT_OF_ORDER')
    harness.pass(1_000)
    expect(harness.orders).toEqual(['1/0/1', '2/1/2', '3/2/3', '4/3/4'])
    harness.refuse(1, 'FORBIDDEN')
    expect(harness.orders.slice(4)).toEqual(['3/0/1', '4/3/2'])
  })

  it('pauses before it repeats a message that was out of order without a predecessor', () => {
    const harness = new Harness()
    harness.add('a')
    harness.refuse(0, 'OUT_OF_ORDER')
    expect(harness.sent).toHaveLength(1)
    harness.pass(200)
    expect(harness.sent).toHaveLength(2)
  })

  it('repeats a few messages of a silent session, and two more for each ACK', () => {
    const harness = new Harness()
    for (let i = 0; i < 100; i++) harness.add(`${i}`)
    harness.pass(8_100)
    expect(harness.sent).toHaveLength(108)
    harness.ack(0)
    expect(harness.sent).toHaveLength(110)
  })

  it('does not repeat messages while earlier ones are acknowledged', () => {
    const harness = new Harness()
    for (let i = 0; i < 5; i++) harness.add(`${i}`)
    for (let i = 0; i < 5; i++) {
      harness.pass(5_000)
      harness.ack(i)
    }
    expect(harness.sent).toHaveLength(5)
  })

  it('limits unacknowledged and waiting messages of all sessions together', () => {
    const harness = new Harness({ total: 3, queued: 2 })
    for (let i = 0; i < 6; i++) harness.add(`${i}`, `s${i}`)
    expect(harness.sent).toHaveLength(3)
    expect(harness.ends).toEqual([{ name: '5', msgid: 0, code: 'OVERLOADED' }])
    harness.ack(0)
    harness.ack(1)
    expect(harness.sent.map(({ name }) => name)).toEqual(['0', '1', '2', '3', '4'])
  })

  it('distinguishes certain rejections from unknown results', () => {
    const harness = new Harness()
    harness.add('sent', 's', 1_000)
    harness.add('refused')
    harness.refuse(1, 'FORBIDDEN')
    harness.connected = false
    harness.add('never sent', 't', 1_000)
    harness.pass(1_100)
    expect(harness.ends.map(({ name, code }) => [name, code])).toEqual([
      ['refused', 'FORBIDDEN'],
      ['sent', 'TIMEOUT'],
      ['never sent', 'UNREACHABLE']
    ])
    expect(harness.outbox.queued + harness.outbox.unacked).toBe(0)
  })

  it('gives the last refusal as the reason of a timeout', () => {
    const harness = new Harness()
    harness.add('a', 's', 1_000)
    harness.refuse(0, 'NO_LEADER', 5_000)
    harness.pass(1_100)
    expect(harness.errors).toMatchObject([{ code: 'TIMEOUT', facts: { reason: 'NO_LEADER' } }])
  })

  it('waits for the given time after a temporary error', () => {
    const harness = new Harness()
    harness.add('a')
    harness.refuse(0, 'OVERLOADED', 2_000)
    harness.pass(1_900)
    expect(harness.sent).toHaveLength(1)
    harness.pass(200)
    expect(harness.sent[1]).toEqual(harness.sent[0])
  })

  it('pauses only the sessions that an overloaded set has refused', () => {
    const harness = new Harness()
    harness.add('a')
    harness.refuse(0, 'SET_OVERLOADED', 2_000)
    harness.add('b')
    for (const name of ['x', 'y']) harness.add(name, 't')
    harness.pass(1_900)
    expect(harness.sent.map(({ name }) => name)).toEqual(['a', 'x', 'y'])
    harness.pass(200)
    expect(harness.sent.slice(3).map(({ name }) => name)).toEqual(['a'])
    harness.ack(3)
    expect(harness.sent.slice(4).map(({ name }) => name)).toEqual(['b'])
  })

  it('keeps the order of a session while a message waits for its retry', () => {
    const harness = new Harness()
    for (const name of ['a', 'b']) harness.add(name)
    harness.refuse(0, 'TIMEOUT', 1_000)
    harness.refuse(1, 'TIMEOUT')
    harness.add('c')
    harness.add('other', 't')
    expect(harness.sent.slice(2).map(({ name }) => name)).toEqual(['other'])
    harness.pass(1_200)
    harness.ack(3)
    harness.ack(4)
    expect(harness.sent.slice(3).map(({ name }) => name)).toEqual(['a', 'b', 'c'])
  })

  it('continues a session after a message that ended while it waited for its retry', () => {
    const harness = new Harness()
    harness.add('a', 's', 500)
    harness.add('b')
    harness.refuse(0, 'TIMEOUT', 2_000)
    harness.refuse(1, 'TIMEOUT')
    harness.add('c')
    harness.pass(700)
    expect(harness.sent.slice(2).map(({ name }) => name)).toEqual(['b', 'c'])
  })

  it('uses only ids below the ceiling', () => {
    const harness = new Harness({}, 1, 3)
    for (const name of ['a', 'b', 'c']) harness.add(name)
    expect(harness.sent).toHaveLength(2)
    expect(harness.outbox.idsLeft).toBe(0)
    harness.outbox.raiseCeiling(10)
    harness.pump()
    expect(harness.sent.at(-1)).toMatchObject({ name: 'c', clientMsgId: 3 })
  })

  it('does not reuse an id in a session whose queue was removed', () => {
    const harness = new Harness({ total: 2 })
    const used = new Set<string>()
    for (let i = 0; i < 60; i++) {
      harness.add('m', `s${i % 7}`)
      const { session, clientMsgId } = harness.sent.at(-1)!
      expect(used.has(`${session} ${clientMsgId}`)).toBe(false)
      used.add(`${session} ${clientMsgId}`)
      harness.ack(harness.sent.length - 1)
    }
  })

  it('ends all messages on request', () => {
    const harness = new Harness({ total: 1 })
    harness.add('a')
    harness.add('b')
    harness.outbox.cancelAll(new RingsetError('CANCELLED'))
    expect(harness.ends.map(({ code }) => code)).toEqual(['CANCELLED', 'CLIENT_CLOSED'])
    expect(harness.outbox.queued + harness.outbox.unacked).toBe(0)
  })

  it.each(['KICKED', 'TOKEN_EXPIRED', 'BAD_TOKEN'] as const)(
    'ended by %s, does not deny what may be done',
    code => {
      const harness = new Harness()
      harness.add('sent')
      harness.add('refused')
      harness.refuse(1, 'OVERLOADED', 2_000)
      harness.connected = false
      harness.add('never sent')
      const end = new RingsetError(code)
      harness.outbox.cancelAll(end)
      expect(harness.ends.map(end => [end.name, end.code])).toEqual([
        ['sent', 'CANCELLED'],
        ['refused', code],
        ['never sent', code]
      ])
      expect(harness.errors[0]).toMatchObject({ outcome: 'unknown', facts: { reason: code } })
      expect(harness.errors[0]!.cause).toBe(end)
    }
  )

  it.each([
    ['given up', (harness: Harness) => harness.outbox.cancelAll(new RingsetError('CANCELLED'))],
    ['past their deadline', (harness: Harness) => harness.pass(61_000)]
  ])('does not copy the queue for each of many messages that are %s', (_, end) => {
    const harness = new Harness()
    for (let i = 0; i < 20_000; i++) harness.add(`${i}`)
    const splice = vi.spyOn(Array.prototype, 'splice')
    end(harness)
    const calls = splice.mock.calls.length
    splice.mockRestore()
    expect(calls).toBeLessThan(1_000)
    expect(harness.ends.map(({ name }) => Number(name)).sort((a, b) => a - b)).toEqual(
      Array.from({ length: 20_000 }, (_, i) => i)
    )
  })

  it('distinguishes errors of a retry from those of the first transmission', () => {
    const harness = new Harness()
    harness.add('repeated')
    harness.pass(8_100)
    harness.refuse(1, 'FORBIDDEN')
    harness.add('lost')
    harness.outbox.reconnected(1_000)
    harness.pump()
    harness.refuse(3, 'DUPLICATE_EXPIRED')
    harness.add('answered')
    harness.refuse(4, 'OVERLOADED')
    harness.pass(200)
    harness.refuse(5, 'FORBIDDEN')
    harness.add('uncertain')
    harness.refuse(6, 'PROPOSAL_DROPPED')
    harness.pass(200)
    harness.refuse(7, 'FORBIDDEN')
    expect(harness.errors.map(({ code, facts }) => [code, facts.reason])).toEqual([
      ['CANCELLED', 'FORBIDDEN'],
      ['CANCELLED', 'DUPLICATE_EXPIRED'],
      ['FORBIDDEN', undefined],
      ['CANCELLED', 'FORBIDDEN']
    ])
  })

  it('rejects too large messages, but not with certainty after a transmission', () => {
    const harness = new Harness()
    harness.add('sent before')
    harness.outbox.reconnected(5)
    harness.add('short')
    harness.add('too long')
    harness.add('ok')
    expect(harness.sent.map(({ name }) => name)).toEqual(['sent before', 'short', 'ok'])
    expect(harness.errors.map(({ code, outcome }) => [code, outcome])).toEqual([
      ['CANCELLED', 'unknown'],
      ['BODY_TOO_LARGE', 'not-done']
    ])
    expect(harness.outbox.unacked).toBe(2)
  })

  it('ends every message exactly once with any sequence of events', async () => {
    const step = fc.oneof(
      fc.record({ op: fc.constant('add' as const), session: fc.constantFrom('s', 't') }),
      fc.record({ op: fc.constant('ack' as const), at: fc.nat(40) }),
      fc.record({
        op: fc.constant('refuse' as const),
        at: fc.nat(40),
        code: fc.constantFrom<ErrorCode[]>('OVERLOADED', 'TIMEOUT', 'FORBIDDEN', 'INTERNAL')
      }),
      fc.record({ op: fc.constant('link' as const), up: fc.boolean() }),
      fc.record({ op: fc.constant('full' as const), full: fc.boolean() }),
      fc.record({ op: fc.constant('pass' as const), ms: fc.nat(12_000) })
    )
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), steps => {
        const harness = new Harness({ total: 4, queued: 10 })
        let added = 0
        for (const step of steps) {
          if (step.op === 'add') harness.add(`${added++}`, step.session, 20_000)
          else if (step.op === 'ack' && harness.sent[step.at]) harness.ack(step.at)
          else if (step.op === 'refuse' && harness.sent[step.at]) harness.refuse(step.at, step.code)
          else if (step.op === 'pass') harness.pass(step.ms)
          else if (step.op === 'full') harness.full = step.full
          else if (step.op === 'link') {
            harness.connected = step.up
            if (step.up) harness.outbox.reconnected(1_000)
            harness.pump()
          }
          expect(harness.outbox.unacked).toBeLessThanOrEqual(4)
        }
        harness.pass(20_100)
        expect(harness.ends.map(({ name }) => Number(name)).sort((a, b) => a - b)).toEqual(
          Array.from({ length: added }, (_, i) => i)
        )
        const ids = new Map(
          harness.sent.map(one => [one.name, `${one.session} ${one.clientMsgId}`])
        )
        expect(new Set(ids.values()).size).toBe(ids.size)
        for (const one of harness.sent) {
          expect(ids.get(one.name)).toBe(`${one.session} ${one.clientMsgId}`)
        }
      })
    )
  })
})

describe('after its last fault', () => {
  const sessions = ['a', 'b', 'c', 'd', 'e', 'f']
  const codes = ['OVERLOADED', 'SET_OVERLOADED', 'SET_UNAVAILABLE', 'TIMEOUT', 'FORBIDDEN'] as const
  const patientMs = 86_400_000
  const step = fc.oneof(
    fc.record({
      op: fc.constant('add' as const),
      session: fc.constantFrom(...sessions),
      count: fc.constantFrom(1, 3, 12),
      sizeBytes: fc.constantFrom(1, 70_000),
      deadlineMs: fc.constantFrom(500, 9_000, patientMs)
    }),
    fc.record({
      op: fc.constant('answer' as const),
      count: fc.nat(20),
      code: fc.constantFrom(...codes, 'OUT_OF_ORDER' as const, 'ack' as const, 'lost' as const),
      retryAfterMs: fc.constantFrom(0, 250, 3_000)
    }),
    fc.record({ op: fc.constant('abort' as const), at: fc.nat(10) }),
    fc.record({ op: fc.constant('link' as const), up: fc.boolean(), full: fc.boolean() }),
    fc.record({ op: fc.constant('pass' as const), ms: fc.constantFrom(50, 1_000, 9_000) })
  )

  it('an outbox drains, and has all its places again', async () => {
    const drains = fc.property(fc.array(step, { maxLength: 50, size: 'max' }), steps => {
      const harness = new Harness({ total: 8, totalBytes: 200_000, queued: 40 })
      const { outbox, sent } = harness
      const link = (up: boolean, full: boolean): void => {
        if (up && !harness.connected) outbox.reconnected(100_000)
        Object.assign(harness, { connected: up, full }).pump()
      }
      let [added, answered] = [0, 0]
      for (const step of steps) {
        if (step.op === 'add') {
          for (let i = 0; i < step.count; i++, added++)
            harness.add('x'.repeat(step.sizeBytes), step.session, step.deadlineMs)
        } else if (step.op === 'answer') {
          for (
            const end = Math.min(answered + step.count, sent.length);
            answered < end;
            answered++
          ) {
            if (step.code === 'ack') harness.ack(answered)
            else if (step.code !== 'lost') harness.refuse(answered, step.code, step.retryAfterMs)
          }
        } else if (step.op === 'abort') {
          const item = [...outbox.items()][step.at]
          if (item) outbox.cancel(item, new RingsetError('CANCELLED'))
        } else if (step.op === 'link') link(step.up, step.full)
        else harness.pass(step.ms)
      }
      link(true, false)
      for (let passedMs = 0; passedMs < 30_000; passedMs += 50) {
        while (answered < sent.length) harness.ack(answered++)
        harness.pass(50)
      }
      expect([harness.ends.length, outbox.queued, outbox.unacked]).toEqual([added, 0, 0])
      // After a reconnect, no slow start limits the window.
      outbox.reconnected(100_000)
      for (let i = 0; i < 60; i++) harness.add('x'.repeat(28_000), sessions[i] ?? `new ${i}`)
      expect([outbox.unacked, outbox.queued]).toEqual([8, 40])
    })
    await fc.assert(drains, { numRuns: 300, seed: 1 })
  })
})

describe('after OVERLOADED', () => {
  it('a backlog skips the messages whose answers would come too late, but not its last one', () => {
    const harness = new Harness()
    harness.add('refused', 's', 1_000)
    harness.outbox.refused(0, harness.sent[0]!.sequence, 'OVERLOADED', '', 500)
    harness.add('old', 's', 1_000)
    harness.add('fresh', 's', 2_000)
    harness.add('last', 's', 1_000)
    harness.pass(600)
    harness.ack(1)
    expect(harness.sent.map(({ name }) => name)).toEqual(['refused', 'fresh', 'last'])
    expect(harness.errors.map(({ code }) => code)).toEqual(['OVERLOADED', 'OVERLOADED'])
  })

  it('no session sends until the stated time, and then answers allow more and more', () => {
    const harness = new Harness()
    harness.add('first', 'a')
    harness.add('earlier', 'b')
    harness.outbox.refused(0, harness.sent[0]!.sequence, 'OVERLOADED', '', 500)
    harness.ack(1)
    for (let i = 0; i < 200; i++) harness.add('later', `s${i}`)
    harness.add('brief', 'c', 100)
    harness.pass(450)
    expect(harness.sent).toHaveLength(2)
    expect(harness.ends.at(-1)).toMatchObject({ name: 'brief', code: 'OVERLOADED' })
    harness.pass(500)
    expect(harness.sent.slice(2).map(({ name }) => name)).toEqual(['first'])
    harness.pass(600)
    expect(harness.sent, 'an unanswered message does not stop the others').toHaveLength(4)
    harness.ack(3)
    harness.pump()
    expect(harness.sent).toHaveLength(8)
    for (let at = 4; at < 60; at++) {
      harness.ack(at)
      harness.pump()
    }
    expect(harness.sent).toHaveLength(203)
  })
})
