import { join } from 'node:path'
import { setFlagsFromString } from 'node:v8'
import { noMetrics } from '@ringset/base'
import type { faultyParsers } from '@ringset/test/support/faulty-parsers.ts'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { ParserThread, parsingLimits } from './parser-thread.ts'

describe('the thread', () => {
  const none = Buffer.alloc(0)
  function threadWith(limits: Partial<typeof parsingLimits>) {
    const thread = new ParserThread<typeof faultyParsers>(
      join(import.meta.dirname, '../../../../test/support/faulty-parsers.ts'),
      { nowMs: () => performance.now(), metrics: noMetrics },
      { ...parsingLimits, timeoutMs: 600_000, busyPercent: 100, ...limits }
    )
    onTestFinished(() => thread.close())
    return thread
  }

  it('is replaced when it runs out of memory, but not after an error', async () => {
    const thread = threadWith({})
    const first = await thread.parse('ann', 'thread', none)
    await expect(thread.parse('eve', 'fail', none)).rejects.toMatchObject({ code: 'BAD_REQUEST' })
    expect(await thread.parse('ann', 'thread', none)).toBe(first)
    const hostile = thread.parse('eve', 'allocate', none)
    const next = thread.parse('ann', 'thread', none)
    await expect(hostile).rejects.toThrow('too much time or memory')
    expect(await next).not.toBe(first)
  })

  it('ends a job at its deadline, and all jobs when it is closed', async () => {
    const thread = threadWith({ timeoutMs: 50 })
    await expect(thread.parse('eve', 'loop', none)).rejects.toThrow('too much time or memory')
    const jobs = Promise.allSettled([1, 2].map(() => thread.parse('eve', 'loop', none)))
    await thread.close()
    expect(await jobs).toMatchObject(Array(2).fill({ reason: { code: 'OVERLOADED' } }))
  })

  it('charges the pause after a long job to its user', async () => {
    // With these limits, the pause after the job would last more than an hour.
    const thread = threadWith({ timeoutMs: 1_000, busyPercent: 0.01, pauseMs: 1 })
    const users = ['eve', 'eve', 'ann'] as const
    const jobs = users.map(uid => thread.parse(uid, uid === 'eve' ? 'loop' : 'thread', none))
    expect(await Promise.allSettled(jobs)).toMatchObject([
      { reason: { code: 'BAD_REQUEST' } },
      { reason: { code: 'RATE_LIMITED' } },
      { status: 'fulfilled' }
    ])
  })

  it('keeps its limit of memory if the process has a larger one', async () => {
    vi.stubEnv('NODE_OPTIONS', '--max-old-space-size=4096 --max-semi-space-size=512')
    onTestFinished(() => void vi.unstubAllEnvs())
    setFlagsFromString('--max-old-space-size=4096 --max-semi-space-size=512')
    expect(await threadWith({}).parse('ann', 'heapMiB', none)).toBeLessThan(1_000)
  })

  it("bounds the queue, and serves others before one user's backlog", async () => {
    const thread = threadWith({ queueBytes: 4_000_000 })
    const ended: string[] = []
    const submit = (uid: string, sizeBytes: number) =>
      thread.parse(uid, 'thread', Buffer.alloc(sizeBytes)).then(
        () => ended.push(uid),
        error => ended.push(error.code)
      )
    await Promise.all([
      ...Array.from({ length: 10 }, () => submit('eve', 100_000)),
      submit('ann', 9)
    ])
    expect(ended.slice(0, 4)).toEqual(['RATE_LIMITED', 'RATE_LIMITED', 'eve', 'ann'])
  })

  it('ends when it is idle', async () => {
    const thread = threadWith({ idleMs: 0 })
    const first = await thread.parse('ann', 'thread', none)
    await expect.poll(() => thread.parse('ann', 'thread', none)).not.toBe(first)
  })
})
