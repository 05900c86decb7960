import { noMetrics } from '@ringset/base'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { type Outcome, queueLimits, SendQueue } from './send-queue.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const done: Outcome = { isHostFault: false }
const never = new Promise<Outcome>(() => {})

function queueWith(answer: (item: string) => Outcome | Promise<Outcome>) {
  const attempts: string[] = []
  const attempt = async (item: string) => {
    attempts.push(item)
    return await answer(item)
  }
  return { attempts, queue: new SendQueue({ attempt, metrics: noMetrics, nowMs: Date.now }) }
}

describe('the queue of a sender', () => {
  it('serves a working host while hundreds of others hang and the queue is full', async () => {
    const { queue, attempts } = queueWith(item => (item === 'hangs' ? never : done))
    queue.add('good', 'first', 'works')
    await vi.runAllTimersAsync()
    for (let i = 0; i < queueLimits.waiting; i++) queue.add(`bad${i % 300}`, `${i}`, 'hangs')
    for (let i = 0; i < 40; i++) queue.add('good', `good${i}`, 'works')
    await vi.runAllTimersAsync()
    expect(attempts.filter(item => item === 'works')).toHaveLength(41)
    expect(attempts.filter(item => item === 'hangs')).toHaveLength(queueLimits.doubtfulRequests)
  })

  it('repeats an item three times, and replaces it by a newer one with its key', async () => {
    const { queue, attempts } = queueWith(() => ({ isHostFault: true, retryAfterMs: 5_000 }))
    queue.add('host', 'key', 'old')
    await vi.advanceTimersByTimeAsync(4_000)
    queue.add('host', 'key', 'new')
    expect(attempts).toEqual(['old'])
    await vi.runAllTimersAsync()
    expect(attempts).toEqual(['old', 'new', 'new', 'new', 'new'])
  })
})
