import { expect, it } from 'vitest'
import { inSteps } from '../wait.ts'
import { TickList } from './tick-list.ts'
import { type LongTurn, TurnBudget } from './turn-budget.ts'

/** An event loop on a virtual clock. */
class Loop {
  nowMs = 0
  requestedInMs: number | undefined
  readonly longTurns: LongTurn[] = []
  readonly budget = new TurnBudget({
    nowMs: () => this.nowMs,
    requestTurn: delayMs => {
      this.requestedInMs = delayMs
    },
    onLongTurn: turn => this.longTurns.push(turn)
  })

  take(ms: number): number {
    this.nowMs += ms
    return 0
  }

  /** Queues a job with steps of 0.125 ms. */
  queue(steps: number): { left: number } {
    const job = { left: steps }
    this.budget.run('checkpoint', () => {
      this.take(0.125)
      return --job.left > 0
    })
    return job
  }

  /** Runs a turn, and returns the time of its queued work. */
  turn(work: () => unknown = () => {}): number {
    this.budget.begin()
    work()
    const beforeMs = this.nowMs
    this.requestedInMs = undefined
    this.budget.end()
    return this.nowMs - beforeMs
  }

  /** Runs the turns that the budget asks for, and returns the time of each. */
  idle(): number[] {
    const turnsMs: number[] = []
    while (this.requestedInMs !== undefined) {
      this.take(this.requestedInMs)
      turnsMs.push(this.turn())
    }
    return turnsMs
  }
}

it('jobs share one slice for each turn, and rest between slices', () => {
  const loop = new Loop()
  const jobs = [loop.queue(100), loop.queue(100)]
  expect(loop.turn()).toBe(0.5)
  expect(jobs).toEqual([{ left: 98 }, { left: 98 }])
  expect(loop.turn(() => loop.take(0.25))).toBe(0)
  expect(Math.max(...loop.idle())).toBe(0.5)
  expect(jobs).toEqual([{ left: 0 }, { left: 0 }])
  expect(loop.nowMs).toBeGreaterThan(6 * 25)
  expect(loop.longTurns).toEqual([])
})

it('work that a request waits for takes no rests, but still yields after each slice', () => {
  const loop = new Loop()
  loop.queue(200)
  loop.budget.hurry()
  expect(Math.max(...loop.idle())).toBe(0.5)
  expect(loop.nowMs).toBe(25)
  loop.queue(200)
  loop.idle()
  expect(loop.nowMs).toBeGreaterThan(100)
})

it.each([0.25, 2, 50])('a process that is busy in turns of %f ms keeps up', turnMs => {
  const loop = new Loop()
  const job = loop.queue(8_000)
  while (job.left > 0) loop.turn(() => loop.take(turnMs))
  expect(1_000 / loop.nowMs).toBeCloseTo(1 / 3, 1)
})

it('measured work leaves less time for the queue', () => {
  const loop = new Loop()
  loop.queue(100)
  expect(loop.turn(() => loop.budget.measure('reads', () => loop.take(0.25)))).toBe(0.25)
})

it('a background tick waits for one tick if the budget is spent; other ticks never wait', () => {
  const loop = new Loop()
  const ticks: string[] = []
  const part = (name: string) => ({ tick: () => loop.take(ticks.push(name) && 1) })
  const list = new TickList(
    [{ ...part('a'), workKind: 'receipts' }, { ...part('b'), workKind: 'sweep' }, part('c')],
    loop.budget
  )
  for (let i = 0; i < 4; i++) loop.turn(() => list.tick(loop.nowMs))
  expect(ticks.join('')).toBe('acabcacabc')
})

it('a long turn is attributed to the innermost work that took most of it', () => {
  const loop = new Loop()
  const tick = (ownMs: number, sweepMs: number) =>
    loop.budget.measure('tick', () => {
      loop.take(ownMs)
      loop.budget.measure('sweep', () => loop.take(sweepMs))
    })
  loop.turn(() => tick(2, 4))
  loop.turn(() => tick(4, 2))
  loop.turn(() => tick(2, 2))
  loop.turn(() => [tick(2, 2), loop.take(3)])
  expect(loop.longTurns.map(({ cause }) => cause)).toEqual(['sweep', 'tick', 'requests'])
})

it('a job that throws is dropped, and the others continue', async () => {
  const loop = new Loop()
  const failing = inSteps(loop.budget, 'scrub', [1, 2], item => expect(item).toBe(1))
  loop.budget.run('sweep', () => JSON.parse('{'))
  const job = loop.queue(10)
  expect(() => loop.turn()).toThrow(SyntaxError)
  loop.idle()
  expect(job.left).toBe(0)
  await expect(failing).rejects.toThrow('expected 2 to be 1')
})
