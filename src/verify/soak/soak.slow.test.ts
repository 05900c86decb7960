import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { isGrowing, isNearlySorted, problemOf, type Series, seriesOf } from './growth.ts'
import { takeCensus } from './heap-census.ts'
import { judgeSoak } from './soak.ts'

it.each([
  ['a leak', true, [0, 10, 20, 30, 40, 50, 60, 70, 80]],
  ['a leak below peaks', true, [500, 10, 20, 30, 900, 50, 60, 70, 80]],
  ['a table that doubles', true, [32, 32, 64, 64, 64, 64, 128, 128, 128]],
  ['noise', false, [0, 90, 20, 80, 10, 70, 90, 20, 99]],
  ['one step', false, [0, 0, 0, 0, 90, 90, 90, 90, 90]],
  ['a cache that has filled', false, [0, 50, 80, 90, 91, 91, 92, 92, 92]]
])('%s grows: %s', (_, expected, values) => {
  expect(isGrowing(values, 30)).toBe(expected)
})

it('tells a noisy leak from a holder that fluctuates', () => {
  expect(isNearlySorted([0, 25, 20, 30, 55, 50, 60, 60, 80])).toBe(true)
  expect(isNearlySorted([185, 93, 112, 221, 156, 116, 170, 157, 186])).toBe(false)
})

it.each([
  'Store.#log > RaftGroupLog.#records',
  'Replica.#ahead > ReadAhead.#young',
  'IndexCache.#cached > TableIndex.#filters'
])('%s may fill, but not beyond its ceiling', holder => {
  const problems = (...sizesMib: number[]): string[] => {
    const counts = { timers: 0, listeners: 0, descriptors: 0 }
    const sizes = sizesMib.map(mib => ({
      ...counts,
      holders: new Map([[holder, mib * 2 ** 20]])
    }))
    return seriesOf(sizes).flatMap(series => problemOf(series) ?? [])
  }
  expect(problems(0, 1, 2)).toEqual([])
  expect(problems(300, 600, 900)).toEqual([expect.stringContaining('the ceiling is')])
  expect(problems(900, 900, 900)).toHaveLength(1)
})

it.each([
  ['pass', 60, { holder: 'Delivery.#unsent > UnsentChanges.#recent' }],
  ['inconclusive', 12, { holder: 'Gateway.#closed' }],
  ['fail', 60, { holder: 'Gateway.#closed' }],
  ['fail', 12, { timers: 20 }],
  ['inconclusive', 60, { timers: 20, wasSaturated: true }],
  ['fail', 60, { holder: 'Gateway.#closed', wasSaturated: true }],
  ['fail', 12, { failed: 5 }],
  ['inconclusive', 60, { failed: 5, wasSaturated: true }]
])('is %s after %i minutes with %j', (verdict, minutes, change) => {
  const sound = { holder: '', timers: 0, failed: 0, wasSaturated: false }
  const { holder, timers, failed, wasSaturated } = { ...sound, ...change }
  const sizes = [1, 2, 3].map(round => ({
    holders: new Map(holder ? [[holder, round * 35_000]] : []),
    timers: round * timers,
    listeners: 0,
    descriptors: 0
  }))
  const operations = { send: { succeeded: 5, failed: { TIMEOUT: failed } } }
  const facts = { nodes: { m1: seriesOf(sizes) }, operations, quietLogBytes: [0] }
  const report = judgeSoak(facts, { durationMs: minutes * 60_000, wasSaturated })
  expect(report).toMatchObject({ verdict, ok: verdict === 'pass' })
})

it('tells a count that grows from one that follows the open connections', () => {
  const isReported = (counts: number[]) =>
    seriesOf(
      counts.map(listeners => ({ holders: new Map(), timers: 0, descriptors: 0, listeners }))
    ).some(series => series.isGrowing)
  const fluctuating = [702, 611, 627, 621, 663, 674, 690, 656, 652]
  expect(isReported(fluctuating)).toBe(false)
  expect(isReported(fluctuating.map((count, round) => count + 10 * round))).toBe(true)
})

/** Runs a program that writes heap snapshots to the files `0`, `1` and `2`, and compares them. */
function seriesOfProgram(program: string): Series[] {
  const cwd = mkdtempSync(join(tmpdir(), 'ringset-heaps-'))
  // An optimized frame that takes the snapshot would hold the objects itself, under no name.
  execFileSync(process.execPath, ['--no-opt', '--eval', program], { cwd })
  const sizes = ['0', '1', '2'].map(name => ({
    ...takeCensus(JSON.parse(readFileSync(join(cwd, name), 'utf8'))),
    descriptors: 20
  }))
  return seriesOf(sizes)
}

it('finds a leaking map by its name, and leaking timers and listeners, in a real heap', () => {
  const program = `
    class Gateway { #closed = new Map(); close(id) { this.#closed.set(id, Buffer.alloc(100).toString()) } }
    globalThis.gateway = new Gateway()
    process.setMaxListeners(0)
    for (let round = 0; round < 3; round++) {
      for (let i = 0; i < 200; i++) gateway.close(round * 200 + i)
      for (let i = 0; i < 20; i++) process.on('never', () => {}), setTimeout(() => {}, 1e6).unref()
      require('node:v8').writeHeapSnapshot(String(round))
    }`
  const growing = seriesOfProgram(program).flatMap(series => (series.isGrowing ? series.name : []))
  expect(growing).toEqual(['timers', 'listeners', expect.stringContaining('Gateway.#closed')])
})

it('knows buffers whose variables and classes the bundler has renamed, in a real heap', () => {
  const program = `
    class History$2 { #points = []; add(point) { this.#points.push(point) } }
    const partsOf$1 = new Map()
    const history = new History$2()
    globalThis.add = id => { partsOf$1.set(id, [id]); history.add([id]) }
    for (let round = 0; round < 3; round++) {
      for (let i = 0; i < 2_000; i++) add(round * 2_000 + i)
      require('node:v8').writeHeapSnapshot(String(round))
    }`
  const growing = seriesOfProgram(program).flatMap(series => (series.isGrowing ? series.name : []))
  expect(growing).toEqual(['earlier routing tables', 'chart points'])
})

it('lets the header tables of HTTP/2 connections fill, in a real heap', () => {
  const program = `
    const { once } = require('node:events')
    const { connect, createServer } = require('node:http2')
    const server = createServer().on('stream', (stream, { turn }) => {
      stream.respond({ turn }, { endStream: true, sendDate: false })
    })
    server.listen(0, '127.0.0.1', async () => {
      const url = 'http://127.0.0.1:' + server.address().port
      const clients = Array.from({ length: 4 }, () => connect(url))
      for (let round = 0; round < 3; round++) {
        for (let turn = round * 30; turn < (round + 1) * 30; turn++) {
          await Promise.all(clients.map(client => once(client.request({ turn }).resume(), 'close')))
        }
        require('node:v8').writeHeapSnapshot(String(round))
      }
      process.exit()
    })`
  const tables = seriesOfProgram(program).find(({ name }) => name === 'HTTP/2 header tables')!
  expect(tables.isGrowing).toBe(true)
  expect(problemOf(tables)).toBeUndefined()
})
