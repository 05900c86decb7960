import { Prng } from '@ringset/base'
import { describe, expect, it } from 'vitest'
import { type Sender, SetLoad } from './set-load.ts'

const tickMs = 10
/** The set answers in batches, as it does with group commit. */
const batchMs = 40

interface User extends Sender {
  readonly gateway: SetLoad
  /** When each unsent message was written. */
  backlog: number[]
  /** How many messages the user may send. This models the SDK's slow start after a refusal. */
  credits: number
  retryAtMs: number
}

/** A set with a fixed capacity and one queue, behind gateways. Random users write messages. */
class QueueModel {
  readonly #perSecond: number
  readonly #gateways: SetLoad[]
  readonly #users: User[]
  readonly #random = new Prng(1)
  readonly #backlogged = new Set<User>()
  readonly #queue: { user: User; sentAtMs: number }[] = []
  #unanswered = 0
  #nowMs = 0

  constructor(perSecond: number, gateways: number, users = 500) {
    this.#perSecond = perSecond
    this.#gateways = Array.from({ length: gateways }, () => new SetLoad(0))
    this.#users = Array.from({ length: users }, (_, i) => ({
      uid: `u${i}`,
      pause: undefined,
      gateway: this.#gateways[i % gateways]!,
      backlog: [],
      credits: Infinity,
      retryAtMs: 0
    }))
  }

  /** Runs a closed loop: each caller sends a message once its previous message is answered. */
  closedLoop(callers: number, seconds: number) {
    return this.#run(seconds, () => callers - this.#unanswered)
  }

  /** Runs an open loop: messages arrive at `factor` times the capacity. */
  openLoop(factor: number, seconds: number) {
    return this.#run(seconds, () => (factor * this.#perSecond * tickMs) / 1_000)
  }

  #run(seconds: number, arrivals: () => number) {
    const result = { refusals: 0, goodput: 0, longestMs: 0 }
    for (let ticks = (seconds * 1_000) / tickMs; ticks > 0; ticks--) {
      this.#nowMs += tickMs
      for (let left = arrivals(); left > 0; left--) this.#write()
      for (const user of this.#backlogged) if (!this.#send(user)) result.refusals++
      const batch = this.#nowMs % batchMs === 0 ? (this.#perSecond * batchMs) / 1_000 : 0
      for (const { user, sentAtMs } of this.#queue.splice(0, batch)) {
        user.gateway.answered()
        user.gateway.roundTrip.sample(this.#nowMs - sentAtMs)
        user.gateway.left(user.uid)
        if (this.#nowMs >= user.retryAtMs) user.credits += 4
        this.#unanswered--
        result.goodput += 1 / (this.#perSecond * seconds)
        result.longestMs = Math.max(result.longestMs, this.#nowMs - sentAtMs)
      }
      for (const gateway of this.#gateways) gateway.tick(this.#nowMs)
    }
    return result
  }

  #write(): void {
    const user = this.#users[Math.floor(this.#random.float() * this.#users.length)]!
    user.backlog.push(this.#nowMs)
    this.#backlogged.add(user)
    this.#unanswered++
  }

  /** Returns false after a refusal. A user gives up on a message that is unsent after 2 s. */
  #send(user: User): boolean {
    const nowMs = this.#nowMs
    if (nowMs < user.retryAtMs) return true
    for (; user.backlog.length > 0 && user.credits > 0; user.backlog.shift()) {
      if (nowMs - user.backlog[0]! > 2_000) {
        this.#unanswered--
        continue
      }
      user.retryAtMs = nowMs + user.gateway.retryAfterMs(user, nowMs)
      if (user.retryAtMs > nowMs) {
        user.credits = 1
        return false
      }
      user.credits--
      user.gateway.entered(user.uid)
      this.#queue.push({ user, sentAtMs: nowMs })
    }
    if (user.backlog.length === 0) this.#backlogged.delete(user)
    return true
  }
}

describe.each([1, 3])('a set behind %i gateways', gateways => {
  it.each([250, 1_000, 2_700])(
    'queues 512 waiting callers at %i messages per second',
    perSecond => {
      const { refusals, longestMs } = new QueueModel(perSecond, gateways).closedLoop(512, 25)
      expect(refusals).toBe(0)
      expect(longestMs).toBeLessThan(512_000 / perSecond + 2 * batchMs)
    }
  )

  it('accepts a standing queue of a length at which it stops a growing one', () => {
    const model = new QueueModel(10_000, gateways)
    model.closedLoop(1_000, 2)
    const standing = model.closedLoop(5_500, 3)
    const growing = new QueueModel(10_000, gateways).openLoop(1.2, 4)
    expect(standing.refusals).toBe(0)
    expect(growing.longestMs).toBeLessThan(standing.longestMs)
  })

  it.each([
    [1.2, 500],
    [5, 500],
    [5, 3_000]
  ])('stays busy and fast at %f times its capacity from %i users', (factor, users) => {
    const { goodput, longestMs } = new QueueModel(2_700, gateways, users).openLoop(factor, 10)
    expect(goodput).toBeGreaterThan(0.95)
    expect(longestMs).toBeLessThan(1_000)
  })

  it('keeps the queue of a slow machine short after the first burst', () => {
    const model = new QueueModel(1_000, gateways)
    model.openLoop(5, 4)
    const { goodput, longestMs } = model.openLoop(5, 15)
    expect(goodput).toBeGreaterThan(0.95)
    expect(longestMs).toBeLessThan(1_000)
  })

  it.each([250, 1_000, 2_700])('stops refusing after an overload, at %i a second', perSecond => {
    const model = new QueueModel(perSecond, gateways)
    expect(model.openLoop(5, 5).refusals).toBeGreaterThan(0)
    model.closedLoop(512, 15)
    expect(model.closedLoop(512, 10).refusals).toBe(0)
  })
})
