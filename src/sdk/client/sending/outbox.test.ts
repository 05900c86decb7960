import fc from 'fast-check'
import { describe, expect, it, vi } from 'vitest'
import type { ErrorCode } from '../../../base/error-codes/error-codes.ts'
import { RingsetError } from '../../../base/errors.ts'
import { firstKeyId } from '../../../protocol/message-key.ts'
import {
  defaultOutboxOptions,
  Outbox,
  type OutboxOptions,
  Outgoing,
  type SendResult
} from './outbox.ts'

/** An outbox with a connection that the test controls. */
class Bench {
  now = 0
  connected = true
  /** The connection accepts no more data. */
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
    for (const end = this.now + ms; this.now < end; ) {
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

describe('an outbox', () => {
  it('uses the id of the key for keyed messages', () => {
    const bench = new Bench({}, 5)
    bench.add('a')
    bench.add('keyed', 's', 60_000, firstKeyId + 7)
    bench.add('again', 's', 60_000, firstKeyId + 7)
    bench.add('b')
    expect(bench.sent.map(one => one.clientMsgId)).toEqual([5, firstKeyId + 7, firstKeyId + 7, 6])
    for (const at of [0, 1, 2, 3]) bench.ack(at, at + 1)
    expect(bench.ends.map(({ msgid }) => msgid)).toEqual([1, 2, 3, 4])
    expect(bench.outbox.idsLeft).toBe(1_000_000 - 7)
  })

  it.each([
    [512, () => 0],
    [128, (i: number) => firstKeyId + i]
  ])('sends %i messages from the oldest unacknowledged one', (limit, keyOf) => {
    const bench = new Bench()
    for (let i = 0; i < 600; i++) bench.add(`${i}`, 's', 60_000, keyOf(i))
    for (let at = 1; at < bench.sent.length; at++) bench.ack(at)
    expect(bench.sent).toHaveLength(limit)
    bench.ack(0)
    expect(bench.sent).toHaveLength(Math.min(2 * limit, 600))
  })

  it('increases ids within a session, and ends with ACK', () => {
    const bench = new Bench({}, 5)
    for (const session of ['s', 's', 't']) bench.add('m', session)
    expect(bench.sent.map(one => [one.session, one.clientMsgId])).toEqual([
      ['s', 5],
      ['s', 6],
      ['t', 5]
    ])
    bench.ack(1, 9)
    bench.ack(1, 9)
    expect(bench.ends).toEqual([{ name: 'm', msgid: 9, code: undefined }])
    expect(bench.outbox.unacked).toBe(2)
  })

  it('retries with the same id and sequence, and in order after a reconnect', () => {
    const bench = new Bench()
    bench.add('a')
    bench.add('b')
    bench.pass(8_100)
    expect(bench.sent.slice(2)).toEqual(bench.sent.slice(0, 2))
    bench.connected = false
    bench.add('c')
    bench.pass(1_000)
    expect(bench.sent).toHaveLength(4)
    bench.connected = true
    bench.outbox.reconnected(1_000)
    bench.pump()
    expect(bench.sent.slice(4).map(({ name }) => name)).toEqual(['a', 'b', 'c'])
    expect(bench.sent[4]).toEqual(bench.sent[0])
  })

  it('sends no new messages while the unacknowledged bodies are large', () => {
    const bench = new Bench({ totalBytes: 10 })
    for (const session of ['s', 't', 'u', 'v']) bench.add('sixfold', session)
    expect(bench.sent).toHaveLength(2)
    bench.ack(0)
    expect(bench.sent).toHaveLength(3)
    bench.refuse(1, 'FORBIDDEN')
    expect(bench.sent).toHaveLength(4)
  })

  it('keeps the order when the connection is temporarily full', () => {
    const bench = new Bench()
    bench.add('a')
    bench.full = true
    bench.add('b')
    bench.add('c')
    bench.add('d', 's', 1_000)
    bench.pass(2_000)
    bench.full = false
    bench.add('e')
    expect(bench.sent.map(({ name }) => name)).toEqual(['a', 'b', 'c', 'e'])
    expect(bench.ends).toEqual([{ name: 'd', msgid: 0, code: 'UNREACHABLE' }])
    bench.full = true
    bench.outbox.reconnected(1_000)
    bench.pump()
    bench.pass(9_000)
    bench.full = false
    bench.ack(0)
    expect(bench.sent.slice(4).map(({ name }) => name)).toEqual(['b', 'c', 'e'])
  })

  it('leaves room for other sessions', () => {
    const bench = new Bench()
    for (const session of ['s', 't']) for (let i = 0; i < 600; i++) bench.add('m', session)
    expect(bench.sent).toHaveLength(500 + 250)
  })

  it('repeats early messages when their predecessor has ended, and then skips it', () => {
    const bench = new Bench()
    for (const name of ['a', 'b', 'c', 'd']) bench.add(name)
    bench.ack(0)
    bench.refuse(2, 'OUT_OF_ORDER')
    bench.refuse(3, 'OUT_OF_ORDER')
    bench.pass(1_000)
    expect(bench.orders).toEqual(['1/0/1', '2/1/2', '3/2/3', '4/3/4'])
    bench.refuse(1, 'FORBIDDEN')
    expect(bench.orders.slice(4)).toEqual(['3/0/1', '4/3/2'])
  })

  it('pauses before it repeats a message that was out of order without a predecessor', () => {
    const bench = new Bench()
    bench.add('a')
    bench.refuse(0, 'OUT_OF_ORDER')
    expect(bench.sent).toHaveLength(1)
    bench.pass(200)
    expect(bench.sent).toHaveLength(2)
  })

  it('repeats a few messages of a silent session, and two more for each ACK', () => {
    const bench = new Bench()
    for (let i = 0; i < 100; i++) bench.add(`${i}`)
    bench.pass(8_100)
    expect(bench.sent).toHaveLength(108)
    bench.ack(0)
    expect(bench.sent).toHaveLength(110)
  })

  it('does not repeat messages while earlier ones are acknowledged', () => {
    const bench = new Bench()
    for (let i = 0; i < 5; i++) bench.add(`${i}`)
    for (let i = 0; i < 5; i++) {
      bench.pass(5_000)
      bench.ack(i)
    }
    expect(bench.sent).toHaveLength(5)
  })

  it('limits unacknowledged and waiting messages of all sessions together', () => {
    const bench = new Bench({ total: 3, queued: 2 })
    for (let i = 0; i < 6; i++) bench.add(`${i}`, `s${i}`)
    expect(bench.sent).toHaveLength(3)
    expect(bench.ends).toEqual([{ name: '5', msgid: 0, code: 'OVERLOADED' }])
    bench.ack(0)
    bench.ack(1)
    expect(bench.sent.map(({ name }) => name)).toEqual(['0', '1', '2', '3', '4'])
  })

  it('distinguishes certain rejections from unknown results', () => {
    const bench = new Bench()
    bench.add('sent', 's', 1_000)
    bench.add('refused')
    bench.refuse(1, 'FORBIDDEN')
    bench.connected = false
    bench.add('never sent', 't', 1_000)
    bench.pass(1_100)
    expect(bench.ends.map(({ name, code }) => [name, code])).toEqual([
      ['refused', 'FORBIDDEN'],
      ['sent', 'TIMEOUT'],
      ['never sent', 'UNREACHABLE']
    ])
    expect(bench.outbox.queued + bench.outbox.unacked).toBe(0)
  })

  it('gives the last refusal as the reason of a timeout', () => {
    const bench = new Bench()
    bench.add('a', 's', 1_000)
    bench.refuse(0, 'NO_LEADER', 5_000)
    bench.pass(1_100)
    expect(bench.errors).toMatchObject([{ code: 'TIMEOUT', facts: { reason: 'NO_LEADER' } }])
  })

  it('waits for the given time after a temporary error', () => {
    const bench = new Bench()
    bench.add('a')
    bench.refuse(0, 'OVERLOADED', 2_000)
    bench.pass(1_900)
    expect(bench.sent).toHaveLength(1)
    bench.pass(200)
    expect(bench.sent[1]).toEqual(bench.sent[0])
  })

  it('pauses only the sessions that an overloaded set has refused', () => {
    const bench = new Bench()
    bench.add('a')
    bench.refuse(0, 'SET_OVERLOADED', 2_000)
    bench.add('b')
    for (const name of ['x', 'y']) bench.add(name, 't')
    bench.pass(1_900)
    expect(bench.sent.map(({ name }) => name)).toEqual(['a', 'x', 'y'])
    bench.pass(200)
    expect(bench.sent.slice(3).map(({ name }) => name)).toEqual(['a'])
    bench.ack(3)
    expect(bench.sent.slice(4).map(({ name }) => name)).toEqual(['b'])
  })

  it('keeps the order of a session while a message waits for its retry', () => {
    const bench = new Bench()
    for (const name of ['a', 'b']) bench.add(name)
    bench.refuse(0, 'TIMEOUT', 1_000)
    bench.refuse(1, 'TIMEOUT')
    bench.add('c')
    bench.add('other', 't')
    expect(bench.sent.slice(2).map(({ name }) => name)).toEqual(['other'])
    bench.pass(1_200)
    bench.ack(3)
    bench.ack(4)
    expect(bench.sent.slice(3).map(({ name }) => name)).toEqual(['a', 'b', 'c'])
  })

  it('continues a session after a message that ended while it waited for its retry', () => {
    const bench = new Bench()
    bench.add('a', 's', 500)
    bench.add('b')
    bench.refuse(0, 'TIMEOUT', 2_000)
    bench.refuse(1, 'TIMEOUT')
    bench.add('c')
    bench.pass(700)
    expect(bench.sent.slice(2).map(({ name }) => name)).toEqual(['b', 'c'])
  })

  it('uses only ids below the ceiling', () => {
    const bench = new Bench({}, 1, 3)
    for (const name of ['a', 'b', 'c']) bench.add(name)
    expect(bench.sent).toHaveLength(2)
    expect(bench.outbox.idsLeft).toBe(0)
    bench.outbox.raiseCeiling(10)
    bench.pump()
    expect(bench.sent.at(-1)).toMatchObject({ name: 'c', clientMsgId: 3 })
  })

  it('does not reuse an id in a session whose queue was removed', () => {
    const bench = new Bench({ total: 2 })
    const used = new Set<string>()
    for (let i = 0; i < 60; i++) {
      bench.add('m', `s${i % 7}`)
      const { session, clientMsgId } = bench.sent.at(-1)!
      expect(used.has(`${session} ${clientMsgId}`)).toBe(false)
      used.add(`${session} ${clientMsgId}`)
      bench.ack(bench.sent.length - 1)
    }
  })

  it('ends all messages on request', () => {
    const bench = new Bench({ total: 1 })
    bench.add('a')
    bench.add('b')
    bench.outbox.cancelAll(new RingsetError('CANCELLED'))
    expect(bench.ends.map(({ code }) => code)).toEqual(['CANCELLED', 'CLIENT_CLOSED'])
    expect(bench.outbox.queued + bench.outbox.unacked).toBe(0)
  })

  it.each(['KICKED', 'TOKEN_EXPIRED', 'BAD_TOKEN'] as const)(
    'ended by %s, does not deny what may be done',
    code => {
      const bench = new Bench()
      bench.add('sent')
      bench.add('refused')
      bench.refuse(1, 'OVERLOADED', 2_000)
      bench.connected = false
      bench.add('never sent')
      const end = new RingsetError(code)
      bench.outbox.cancelAll(end)
      expect(bench.ends.map(end => [end.name, end.code])).toEqual([
        ['sent', 'CANCELLED'],
        ['refused', code],
        ['never sent', code]
      ])
      expect(bench.errors[0]).toMatchObject({ outcome: 'unknown', facts: { reason: code } })
      expect(bench.errors[0]!.cause).toBe(end)
    }
  )

  it.each([
    ['given up', (bench: Bench) => bench.outbox.cancelAll(new RingsetError('CANCELLED'))],
    ['past their deadline', (bench: Bench) => bench.pass(61_000)]
  ])('does not copy the queue for each of many messages that are %s', (_, end) => {
    const bench = new Bench()
    for (let i = 0; i < 20_000; i++) bench.add(`${i}`)
    const splice = vi.spyOn(Array.prototype, 'splice')
    end(bench)
    const calls = splice.mock.calls.length
    splice.mockRestore()
    expect(calls).toBeLessThan(1_000)
    expect(bench.ends.map(({ name }) => Number(name)).sort((a, b) => a - b)).toEqual(
      Array.from({ length: 20_000 }, (_, i) => i)
    )
  })

  it('distinguishes errors of a retry from those of the first transmission', () => {
    const bench = new Bench()
    bench.add('repeated')
    bench.pass(8_100)
    bench.refuse(1, 'FORBIDDEN')
    bench.add('lost')
    bench.outbox.reconnected(1_000)
    bench.pump()
    bench.refuse(3, 'DUPLICATE_EXPIRED')
    bench.add('answered')
    bench.refuse(4, 'OVERLOADED')
    bench.pass(200)
    bench.refuse(5, 'FORBIDDEN')
    bench.add('uncertain')
    bench.refuse(6, 'PROPOSAL_DROPPED')
    bench.pass(200)
    bench.refuse(7, 'FORBIDDEN')
    expect(bench.errors.map(({ code, facts }) => [code, facts.reason])).toEqual([
      ['CANCELLED', 'FORBIDDEN'],
      ['CANCELLED', 'DUPLICATE_EXPIRED'],
      ['FORBIDDEN', undefined],
      ['CANCELLED', 'FORBIDDEN']
    ])
  })

  it('rejects too large messages, but not with certainty after a transmission', () => {
    const bench = new Bench()
    bench.add('sent before')
    bench.outbox.reconnected(5)
    bench.add('short')
    bench.add('too long')
    bench.add('ok')
    expect(bench.sent.map(({ name }) => name)).toEqual(['sent before', 'short', 'ok'])
    expect(bench.errors.map(({ code, outcome }) => [code, outcome])).toEqual([
      ['CANCELLED', 'unknown'],
      ['BODY_TOO_LARGE', 'not-done']
    ])
    expect(bench.outbox.unacked).toBe(2)
  })

  it('ends every message exactly once with any sequence of events', () => {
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
    fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), steps => {
        const bench = new Bench({ total: 4, queued: 10 })
        let added = 0
        for (const step of steps) {
          if (step.op === 'add') bench.add(`${added++}`, step.session, 20_000)
          else if (step.op === 'ack' && bench.sent[step.at]) bench.ack(step.at)
          else if (step.op === 'refuse' && bench.sent[step.at]) bench.refuse(step.at, step.code)
          else if (step.op === 'pass') bench.pass(step.ms)
          else if (step.op === 'full') bench.full = step.full
          else if (step.op === 'link') {
            bench.connected = step.up
            if (step.up) bench.outbox.reconnected(1_000)
            bench.pump()
          }
          expect(bench.outbox.unacked).toBeLessThanOrEqual(4)
        }
        bench.pass(20_100)
        expect(bench.ends.map(({ name }) => Number(name)).sort((a, b) => a - b)).toEqual(
          Array.from({ length: added }, (_, i) => i)
        )
        const ids = new Map(bench.sent.map(one => [one.name, `${one.session} ${one.clientMsgId}`]))
        expect(new Set(ids.values()).size).toBe(ids.size)
        for (const one of bench.sent) {
          expect(ids.get(one.name)).toBe(`${one.session} ${one.clientMsgId}`)
        }
      })
    )
  })
})

describe('after OVERLOADED', () => {
  it('no session sends until the stated time, and then answers allow more and more', () => {
    const bench = new Bench()
    bench.add('first', 'a')
    bench.add('earlier', 'b')
    bench.outbox.refused(0, bench.sent[0]!.sequence, 'OVERLOADED', '', 500)
    bench.ack(1)
    for (let i = 0; i < 200; i++) bench.add('later', `s${i}`)
    bench.add('brief', 'c', 100)
    bench.pass(450)
    expect(bench.sent).toHaveLength(2)
    expect(bench.ends.at(-1)).toMatchObject({ name: 'brief', code: 'OVERLOADED' })
    bench.pass(500)
    expect(bench.sent.slice(2).map(({ name }) => name)).toEqual(['first'])
    bench.pass(600)
    expect(bench.sent, 'an unanswered message does not stop the others').toHaveLength(4)
    bench.ack(3)
    bench.pump()
    expect(bench.sent).toHaveLength(8)
    for (let at = 4; at < 60; at++) {
      bench.ack(at)
      bench.pump()
    }
    expect(bench.sent).toHaveLength(203)
  })
})
