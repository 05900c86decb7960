import { noMetrics, silentLog } from '@ringset/base'
import { eventsSection, sinkTypes } from '@ringset/control/testing'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import type { PublicEvent } from '../../foundation/events/event-format.ts'
import { RequestLog } from './request-log.ts'
import type { Sink } from './sink.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const call = { type: 'request.api', name: 'SendMessage', outcome: 'ok', durationMs: 1 } as const

function open() {
  const state = { dropped: 0, isPaused: false }
  const count = (name: string, by = 1): void => {
    if (name === 'request_log_dropped_total') state.dropped += by
  }
  const log = new RequestLog({
    nodeId: 'n1',
    bootId: 1,
    clock: { nowMs: Date.now, wallMs: Date.now },
    log: silentLog,
    metrics: { ...noMetrics, count },
    tenants: () => ({ tenants: [{ id: 'acme', prefix: 'acme-', first: 0, count: 1 }] }),
    isPaused: () => state.isPaused
  })
  const add = (filter: object, before = async () => {}): PublicEvent[] => {
    const stored: PublicEvent[] = []
    const sink: Pick<Sink, 'log'> = { log: all => before().then(() => void stored.push(...all)) }
    log.add(
      eventsSection(sinkTypes()).parse({ sinks: [{ id: 's', ...filter }] }).sinks[0]!,
      sink as Sink
    )
    return stored
  }
  return { log, add, state }
}

it('a sink gets only the types that it names, and only those of its prefixes', async () => {
  const { log, add, state } = open()
  const sinks = [{}, { types: ['request.handler'] }, { types: ['request.*'], prefixes: ['acme-'] }]
  const stored = sinks.map(filter => add(filter))
  state.isPaused = true
  for (const who of [{ uid: 'ann' }, { uid: 'acme-ann' }, { tenant: 'acme' }, {}]) {
    log.record({ ...call, ...who })
  }
  await vi.advanceTimersByTimeAsync(5_000)
  expect(stored.flat()).toEqual([])
  state.isPaused = false
  await log.flush()
  expect(stored.map(records => records.length)).toEqual([0, 0, 2])
})

it('a sink that hangs or fails costs bounded memory, and affects no other sink', async () => {
  const { log, add, state } = open()
  const filter = { types: ['request.*'] }
  let isDown = true
  add(filter, () => new Promise(() => {}))
  const failing = add(filter, async () => {
    if (isDown) throw new Error('down')
  })
  const healthy = add(filter)
  for (let second = 0; second < 3; second++) {
    for (let i = 0; i < 10_000; i++) log.record(call)
    await vi.advanceTimersByTimeAsync(1_000)
  }
  isDown = false
  await vi.advanceTimersByTimeAsync(20_000)
  expect(healthy).toHaveLength(30_000)
  expect(failing.length).toBeGreaterThan(15_000)
  expect(state.dropped).toBe(10_000 + 30_000 - failing.length)
  const flushed = log.flush()
  await vi.advanceTimersByTimeAsync(1_000)
  await flushed
})
