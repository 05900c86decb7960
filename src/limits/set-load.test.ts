import { errorCodes } from '@ringset/base'
import { p2pSession, parseSession } from '@ringset/protocol'
import { packet } from '@ringset/protocol/packets'
import { position } from '@ringset/test/support/heartbeats.ts'
import { TransferHarness } from '@ringset/test/support/transfer-harness.ts'
import { describe, expect, it } from 'vitest'
import { type Sender, SetLoad } from './set-load.ts'

const stored = { msgid: 1, duplicate: false, atMs: 1 }

/** A gateway with 200 users, who write to a set whose responses the test controls. */
class LoadedGateway extends TransferHarness {
  readonly users: { connId: number; uid: string; session: string }[] = []
  readonly unanswered: ReturnType<typeof this.take<'APPEND'>> = []
  #sequence = 0

  constructor() {
    super()
    for (let i = 0; this.users.length < 200; i++) {
      const uid = `u${i}`
      if (this.#setOf(uid) !== 's1') continue
      this.users.push({ connId: this.online(uid), uid, session: this.#sessionOf(uid) })
    }
  }

  /** Returns a session whose home is the gateway's set. */
  #sessionOf(uid: string): string {
    for (let i = 0; ; i++) {
      for (const session of [p2pSession(uid, `a${i}`), p2pSession(uid, `z${i}`)]) {
        if (this.#setOf(parseSession(session).routingKey) === 's1') return session
      }
    }
  }

  #setOf(key: string): string | undefined {
    return this.view.owner(this.view.slotOf(key))?.setId
  }

  /** Sends messages round-robin from the first `users` users. Returns how many were forwarded. */
  offer(messages: number, users = this.users.length): number {
    for (let i = 0; i < messages; i++) {
      const { connId, session } = this.users[i % users]!
      this.send(connId, ++this.#sequence, undefined, session)
    }
    const forwarded = this.take('APPEND')
    this.unanswered.push(...forwarded)
    return forwarded.length
  }

  /** Fills the queue until the gateway refuses messages. */
  overload(): void {
    expect(this.offer(4_000)).toBeLessThan(3_600)
  }

  answer(count: number): void {
    for (const append of this.unanswered.splice(0, count)) this.reply(append, 'APPEND_OK', stored)
  }

  /** Sends a signal, a read and a heartbeat, and signs in. Returns what was forwarded. */
  others(): string[] {
    const { connId, uid, session } = this.users[++this.#sequence % this.users.length]!
    const ids = { bootId: 9, sequence: this.#sequence }
    const ping = {
      intervalMs: 10_000,
      share: 0,
      cursors: [],
      fromNewest: false,
      position,
      periodic: false
    }
    this.client(connId, packet('SIGNAL', { uid, session, name: 'typing' }))
    this.client(connId, packet('HISTORY', { session, from: 1, limit: 4 }, ids))
    this.client(connId, packet('PING', ping, ids))
    this.connect(this.open(), uid, `device ${this.#sequence}`)
    return this.forwarded()
  }

  forwarded(): string[] {
    const kinds = ['SIGNAL', 'HISTORY_READ', 'REGISTER', 'SYNC'] as const
    return kinds.filter(kind => this.take(kind).length > 0)
  }
}

describe('an overloaded gateway', () => {
  it('sheds signals, then reads, then messages, and never heartbeats or admitted sign-ins', () => {
    const gateway = new LoadedGateway()
    expect(gateway.others()).toEqual(['SIGNAL', 'HISTORY_READ', 'REGISTER', 'SYNC'])
    expect(gateway.offer(200)).toBe(200)
    expect(gateway.others()).toEqual(['HISTORY_READ', 'REGISTER', 'SYNC'])
    expect(gateway.offer(400)).toBe(400)
    for (const { connId, session } of gateway.users) {
      const range = { session, from: 1, limit: 4 }
      gateway.client(connId, packet('HISTORY', range, { bootId: 9, sequence: 9_999 }))
    }
    expect(gateway.take('HISTORY_READ'), 'an eighth of the queue').toHaveLength(85)
    gateway.overload()
    expect(gateway.others()).toEqual(['REGISTER', 'SYNC'])
    const refusals = gateway.links.sent.flatMap(({ packet: p }) => (p.kind === 'ERROR' ? p : []))
    expect(refusals.length).toBeGreaterThan(1_100)
    for (const { payload } of refusals) {
      expect(payload.code).toBe(errorCodes.SET_OVERLOADED.number)
      expect(payload.retryAfterMs).toBeGreaterThan(100)
    }
    gateway.answer(4_000)
    expect(gateway.forwarded(), 'they have waited').toEqual(['HISTORY_READ'])
  })

  it('refuses a read that has waited for two seconds, and says when to retry', () => {
    const gateway = new LoadedGateway()
    gateway.overload()
    gateway.others()
    for (let turn = 0; turn < 205; turn++) {
      gateway.answer(10)
      gateway.offer(200)
      gateway.pass(10)
      gateway.links.sent.splice(0, turn < 195 ? gateway.links.sent.length : 0)
    }
    expect(gateway.forwarded()).not.toContain('HISTORY_READ')
    const refusal = gateway.links.sent.find(({ packet: sent }) => sent.sequence === 4_001)?.packet
    expect(refusal?.kind === 'ERROR' && refusal.payload.retryAfterMs).toBeGreaterThanOrEqual(1_000)
  })

  it('does not refuse others because of a few users, or because a set is down', () => {
    const gateway = new LoadedGateway()
    expect(gateway.offer(5_400, 6)).toBeLessThan(3_600)
    expect(gateway.offer(200)).toBeGreaterThanOrEqual(194)
    const ofDeadSet = new LoadedGateway()
    ofDeadSet.offer(200)
    ofDeadSet.pass(200)
    expect(ofDeadSet.offer(5_000)).toBe(5_000)
  })

  it('admits no flood during a stall, or in place of requests that have timed out', () => {
    const gateway = new LoadedGateway()
    gateway.overload()
    for (let turn = 0; turn < 6; turn++) {
      gateway.answer(1)
      gateway.pass(500)
      gateway.take('APPEND')
      expect(gateway.offer(200)).toBe(0)
    }
  })
})

describe('the load of a set', () => {
  it('does not count the time at a hook as a queue', () => {
    const load = new SetLoad(0)
    const hookMs = 400
    // Five messages arrive per 10 ms tick. The set answers each as soon as the hook returns.
    for (let nowMs = 10; nowMs <= 20_000; nowMs += 10) {
      for (let i = 0; i < 5; i++) {
        load.entered(`u${nowMs + i}`)
        if (nowMs <= hookMs) continue
        load.left(`u${nowMs - hookMs + i}`)
        load.answered(hookMs)
      }
      load.tick(nowMs)
    }
    expect(load.delayMs).toBeLessThan(10)
  })

  /** Offers five times the capacity for 20 s. Refused senders wait as they were asked to. */
  function overload(perTick: number, users: number) {
    const load = new SetLoad(0)
    const senders = Array.from({ length: users }, (_, i) => {
      return { uid: `u${i}`, pause: undefined as Sender['pause'], retryAtMs: 0, served: 0 }
    })
    const queue: (typeof senders)[number][] = []
    let next = 0
    let longest = 0
    let refusals = 0
    for (let nowMs = 20; nowMs <= 20_000; nowMs += 20) {
      for (let i = 0; i < 5 * perTick; i++) {
        const sender = senders[next++ % users]!
        if (nowMs < sender.retryAtMs) continue
        sender.retryAtMs = nowMs + load.retryAfterMs(sender, nowMs)
        if (sender.retryAtMs > nowMs) refusals++
        else load.entered(queue[queue.push(sender) - 1]!.uid)
      }
      if (nowMs > 5_000) longest = Math.max(longest, queue.length)
      for (const sender of queue.splice(0, perTick)) {
        load.answered()
        load.left(sender.uid)
        sender.served++
      }
      load.tick(nowMs)
    }
    const served = senders.map(sender => sender.served)
    return { served, delayMs: (20 * longest) / perTick, refusals }
  }

  it.each([10, 400])('keeps a set of %i answers a tick busy with a short queue', perTick => {
    const { served, delayMs, refusals } = overload(perTick, 200)
    expect(served.reduce((sum, count) => sum + count)).toBeGreaterThan(0.95 * perTick * 1_000)
    expect(delayMs).toBeLessThan(350)
    expect(refusals).toBeLessThan(0.5 * perTick * 1_000)
    expect(Math.min(...served), 'each user has a turn').toBeGreaterThan(perTick)
  })

  it('shares the allowance for a burst with the other sets, unless they are down', () => {
    const loads: SetLoad[] = []
    loads.push(new SetLoad(0, loads), new SetLoad(0, loads))
    for (const load of loads) for (let i = 0; i < 400; i++) load.entered(`u${i}`)
    const [slow, other] = loads as [SetLoad, SetLoad]
    for (let nowMs = 10; nowMs <= 200; nowMs += 10) {
      slow.answered()
      for (const load of loads) load.tick(nowMs)
    }
    const sender: Sender = { uid: 'alice', pause: undefined }
    expect(slow.retryAfterMs(sender, 200)).toBe(0)
    other.answered()
    expect(slow.retryAfterMs(sender, 200)).toBeGreaterThan(0)
  })

  it('refuses all messages of a sender until its retry, although the queue is empty', () => {
    const load = new SetLoad(0)
    const sender: Sender = { uid: 'alice', pause: undefined }
    for (let i = 0; i < 4_000; i++) load.entered(`u${i}`)
    const pauseMs = load.retryAfterMs(sender, 0)
    for (let i = 0; i < 4_000; i++) load.left(`u${i}`)
    expect(new SetLoad(0).retryAfterMs(sender, 0), 'another set').toBe(0)
    expect(load.retryAfterMs(sender, pauseMs - 1)).toBe(1)
    expect(load.retryAfterMs(sender, pauseMs)).toBe(0)
  })
})
