import { execFileSync } from 'node:child_process'
import {
  closeSync,
  constants,
  mkdtempSync,
  openSync,
  readFileSync,
  readSync,
  rmSync,
  writeFileSync
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { RingsetError } from '@ringset/base'
import { eventually } from '@ringset/test/support/eventually.ts'
import { afterAll, describe, expect, it } from 'vitest'
import { createLog } from './log.ts'
import { createMetrics } from './metrics.ts'
import { ProcessMeter } from './process-meter.ts'

const folder = mkdtempSync(join(tmpdir(), 'ringset-observe-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

describe('log', () => {
  it('writes one JSON line per event immediately, with facts, level and time', () => {
    const path = join(folder, 'node.log')
    const file = openSync(path, 'a')
    const log = createLog({ level: 'info', file, base: { node: 'n1' } })
    log.debug('unseen')
    log.info('started', { port: 7 })
    const cause = new Error('EACCES')
    log.error('failed', { error: new RingsetError('DISK_FAILED', 'no', { file: 'x' }, cause) })
    closeSync(file)
    const lines = readFileSync(path, 'utf8')
      .trimEnd()
      .split('\n')
      .map(line => JSON.parse(line))
    expect(lines).toMatchObject([
      { level: 'info', node: 'n1', event: 'started', port: 7 },
      {
        level: 'error',
        event: 'failed',
        error: { code: 'DISK_FAILED', facts: { file: 'x' }, cause: { message: 'EACCES' } }
      }
    ])
    expect(Date.parse(lines[0].time)).not.toBeNaN()
    expect(lines[1].error.stack).toContain('observe.test.ts')
  })

  it('does not throw when a write fails', () => {
    const path = join(folder, 'closed.log')
    writeFileSync(path, '')
    const file = openSync(path, 'r')
    const log = createLog({ level: 'info', file })
    log.info('first')
    log.error('second', { error: new Error('no') })
    closeSync(file)
  })

  it('keeps lines for a blocked reader, and reports those that exceed the backlog', async () => {
    const path = join(folder, 'pipe')
    execFileSync('mkfifo', [path])
    const file = openSync(path, constants.O_RDWR | constants.O_NONBLOCK)
    const log = createLog({ level: 'info', file })
    const bytes = Buffer.alloc(1024 * 1024)
    const text = 'x'.repeat(0.6 * bytes.length)
    for (const event of ['first', 'second', 'lost', 'lost']) log.info(event, { text })
    let output = ''
    await eventually('the gap is reported', 20_000, () => {
      output += bytes.toString('utf8', 0, readSync(file, bytes))
      return output.includes('log_lines_lost')
    })
    log.info('heard')
    output += bytes.toString('utf8', 0, readSync(file, bytes))
    closeSync(file)
    expect(output.match(/.+/g)!.map(line => JSON.parse(line))).toMatchObject([
      { event: 'first' },
      { event: 'second' },
      { level: 'warn', event: 'log_lines_lost', lines: 2 },
      { event: 'heard' }
    ])
  })
})

describe('metrics', () => {
  it('count the refusals of the users of a drill, but report only those of real callers', () => {
    const metrics = createMetrics()
    const limit = { name: 'signals', counts: 'signals per user' }
    metrics.limited(limit, 'ringset-probe-7b24-check-ann', 'refused')
    expect(metrics.limitedCallers.report()).toEqual([])
    metrics.limited(limit, 'ann', 'refused')
    expect(metrics.limitedCallers.report()).toMatchObject([{ refused: 1, callers: ['ann'] }])
    expect(metrics.limitedCallers.totals.get('signals')?.refused).toBe(2)
  })

  it('have counters, gauges and distributions', () => {
    const metrics = createMetrics()
    metrics.count('appends_total')
    metrics.count('appends_total', 4)
    metrics.gauge('connections', 7)
    metrics.gauge('connections', 3)
    for (const size of [1, 1, 1, 100]) metrics.observe('batch_size', size)
    expect(metrics.snapshot()).toEqual({
      appends_total: 5,
      connections: 3,
      batch_size_count: 4,
      batch_size_mean: 25.75,
      batch_size_p50: 1,
      batch_size_p99: 100,
      batch_size_max: 100
    })
  })

  it('put every value into the right bucket', () => {
    for (const value of [-5, 0, 0.001, 0.0078125, 0.5, 1, 1.5, 2, 3, 1e6, 2 ** 24, 1e9]) {
      const metrics = createMetrics()
      metrics.observe('x', value)
      const { p50, max } = metrics.distribution('x')
      expect(p50).toBe(Math.max(0, value))
      expect(max).toBe(Math.max(0, value))
    }
    expect(createMetrics().distribution('never').count).toBe(0)
  })

  it('keep at most 1,000 names, to limit the memory', () => {
    const metrics = createMetrics()
    for (let i = 0; i < 1100; i++) metrics.count(`n${i}`)
    expect(Object.keys(metrics.snapshot())).toHaveLength(1000)
  })
})

describe('process meter', () => {
  it('reads memory and CPU time', () => {
    const meter = new ProcessMeter()
    const first = meter.read()
    let sum = 0
    for (let i = 0; i < 3e6; i++) sum += Math.sqrt(i)
    const second = meter.read()
    expect(sum).toBeGreaterThan(0)
    expect(first.rssBytes).toBeGreaterThan(first.heapUsedBytes)
    expect(second.cpuMicros).toBeGreaterThan(first.cpuMicros)
  })

  it('summarises the delays of the event loop', () => {
    const meter = new ProcessMeter()
    for (const lateMs of [-0.2, 1, 1, 1, 40]) meter.late(lateMs)
    const { count, p50, max } = meter.read().eventLoopDelayMs
    expect(count).toBe(5)
    expect(p50).toBeCloseTo(1, 1)
    expect(max).toBeCloseTo(40, 0)
  })
})
