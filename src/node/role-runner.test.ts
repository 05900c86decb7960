import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { noMetrics, silentLog } from '@ringset/base'
import { inSteps } from '@ringset/base/async'
import type { Role } from '@ringset/protocol'
import { packet } from '@ringset/protocol/packets'
import { expect, it, vi } from 'vitest'
import { createMetrics } from './observe/metrics.ts'
import { RoleRunner } from './role-runner.ts'

const tickMs = 20

function standStill(forMs: number): void {
  const untilMs = performance.now() + forMs
  while (performance.now() < untilMs);
}

/** A role that is controlled by the test. */
function roleThat(does: Partial<Role>): Role {
  return {
    start() {},
    tick() {},
    onPacket() {},
    onPeer() {},
    onTable() {},
    flush() {},
    stopping: () => true,
    ...does
  }
}

function rethrow(error: unknown): void {
  throw error
}

function runnerOf(role: Role, onFatal = rethrow, metrics = noMetrics): RoleRunner {
  const runner = new RoleRunner({
    tickMs,
    announceMs: 100,
    nowMs: () => performance.now(),
    log: silentLog,
    metrics,
    links: { deliverLocal: () => false, tick: () => {} },
    onLate: () => {},
    onFatal
  })
  runner.add('router/s/1', role)
  return runner
}

it('handles received packets before the tick after a stall', async () => {
  const events: string[] = []
  let stalled = false
  let ticked: () => void = () => {}
  const ticks = new Promise<void>(resolve => {
    ticked = resolve
  })
  const runner = runnerOf(
    roleThat({
      tick() {
        if (!stalled) return
        events.push('tick')
        ticked()
      },
      onPeer: () => events.push('heard')
    })
  )
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1')
  const [socket] = await once(server, 'connection')
  socket.on('data', () => runner.peer('router/s/2', true, false))
  runner.start()
  client.write('x')
  // The packet is in the socket, and the tick is due when the event loop continues.
  standStill(5 * tickMs)
  stalled = true
  await ticks
  expect(events[0]).toBe('heard')
  runner.stop()
  client.destroy()
  server.close()
})

it('flushes a role after a delay, never early, and not after the end', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setImmediate', 'clearImmediate'] })
  let nowMs = 100.7
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
  const pass = async (ms: number): Promise<void> => {
    nowMs += ms
    await vi.advanceTimersByTimeAsync(ms)
  }
  try {
    let flushes = 0
    const runner = runnerOf(roleThat({ flush: () => flushes++ }))
    runner.wakeIn('router/s/1', 6)
    runner.wakeIn('router/s/2', 6)
    await pass(5)
    expect(flushes).toBe(0)
    // Simulate a timer that fires early.
    nowMs -= 3
    await pass(1)
    await pass(1)
    expect(flushes).toBe(0)
    await pass(3)
    await pass(1)
    expect(flushes).toBe(1)
    runner.wakeIn('router/s/1', 6)
    runner.stop()
    await pass(20)
    expect(flushes).toBe(1)
  } finally {
    clock.mockRestore()
    vi.useRealTimers()
  }
})

it('keeps the timer when a packet brings the next tick of an idle process forward', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setImmediate', 'clearImmediate'] })
  let nowMs = 0
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
  const cancelled = vi.spyOn(globalThis, 'clearTimeout')
  const pass = async (ms: number): Promise<void> => {
    for (let i = 0; i < ms; i++) {
      nowMs++
      await vi.advanceTimersByTimeAsync(1)
    }
  }
  try {
    const ticks: number[] = []
    const runner = runnerOf(roleThat({ tick: () => ticks.push(nowMs) }))
    runner.start()
    await pass(1_500)
    await pass(ticks.at(-1)! + 60 - nowMs)
    cancelled.mockClear()
    const before = ticks.length
    runner.packet('router/s/1', 'router/s/2', packet('RAFT', { data: Buffer.alloc(0) }))
    await pass(1)
    expect(ticks.length).toBe(before + 1)
    expect(cancelled).not.toHaveBeenCalled()
    await pass(300)
    const pauses = ticks.slice(before).map((atMs, i) => atMs - ticks[before + i - 1]!)
    expect(Math.max(...pauses)).toBeLessThanOrEqual(100)
    expect(pauses.length).toBeLessThanOrEqual(5)
    runner.stop()
  } finally {
    clock.mockRestore()
    cancelled.mockRestore()
    vi.useRealTimers()
  }
})

it('ticks no further role after one has broken an invariant', async () => {
  const tick = vi.fn()
  await new Promise(resolve => {
    const runner = runnerOf(roleThat({ tick: () => rethrow(new Error('broken')) }), resolve)
    runner.add('router/t/1', roleThat({ tick }))
    runner.start()
  })
  expect(tick).not.toHaveBeenCalled()
})

it('runs background work after the writes of a turn, and finishes it after a stop', async () => {
  const runner = runnerOf(roleThat({}))
  const events: string[] = []
  const finished = inSteps(runner.budget, 'scrub', ['a', 'b', 'c'], name => {
    events.push(name)
    standStill(1)
    runner.stop()
  })
  runner.turnEnd(() => events.push('written'))
  await finished
  expect(events).toEqual(['written', 'a', 'b', 'c'])
})

it('counts the time of a long turn under its cause', async () => {
  const metrics = createMetrics()
  const runner = runnerOf(roleThat({}), rethrow, metrics)
  await inSteps(runner.budget, 'statistics', [50], standStill)
  await expect
    .poll(() => metrics.snapshot().long_turn_statistics_ms_total)
    .toBeGreaterThanOrEqual(50)
})
