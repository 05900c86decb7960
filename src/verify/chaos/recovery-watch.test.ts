import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { Progress } from './progress.ts'
import { RecoveryWatch, type RecoveryWatchOptions, tellingLines } from './recovery-watch.ts'

beforeEach(
  () =>
    void vi.useFakeTimers({
      toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'performance']
    })
)
afterEach(() => void vi.useRealTimers())

function watching(change: Partial<RecoveryWatchOptions>): RecoveryWatch {
  const sound = { isDisturbed: () => false, crashed: () => [], stoppedGroups: async () => [] }
  const watch = new RecoveryWatch({ ...sound, ...change })
  watch.start()
  return watch
}

describe('a cluster is certain not to recover', () => {
  const stoppedGroups = async () => ['s1 has stopped']

  it.each([
    [{ stoppedGroups }, { stoppedGroups: ['s1 has stopped'], reasons: [] }],
    [{ crashed: () => ['a1'] }, { stoppedGroups: [], reasons: ['node a1 has exited'] }]
  ])('after eight seconds with a problem: %#', async (problem, found) => {
    const watch = watching(problem)
    await vi.advanceTimersByTimeAsync(7_000)
    expect(watch.hasFailed).toBe(false)
    await vi.advanceTimersByTimeAsync(1_000)
    expect(watch).toMatchObject({ hasFailed: true, ...found })
  })

  it.each<[string, Partial<RecoveryWatchOptions>]>([
    ['during a fault', { stoppedGroups, crashed: () => ['a1'], isDisturbed: () => true }],
    ['if it passes', { crashed: () => (performance.now() % 7_000 < 1_000 ? [] : ['a1']) }],
    ['without a status', { stoppedGroups: () => Promise.reject(new Error('no answer')) }]
  ])('but not %s', async (_, change) => {
    const watch = watching(change)
    await vi.advanceTimersByTimeAsync(60_000)
    expect(watch.hasFailed).toBe(false)
  })
})

it('quotes errors before warnings, each event once, and nothing from before the load', () => {
  const line = (second: number, level: string, event: string) =>
    JSON.stringify({
      level,
      time: new Date(second * 1_000).toISOString(),
      node: 'x',
      event,
      n: second
    })
  const refused = [line(3, 'warn', 'refused'), line(4, 'warn', 'refused')]
  const tails = new Map([
    ['a', [line(0, 'error', 'old'), ...refused, line(5, 'warn', 'node_disturbed'), '{"lev']],
    ['b', [line(2, 'error', 'halted'), line(3, 'info', 'elected')]]
  ])
  expect(tellingLines(tails, 1_000)).toEqual([
    'log of b: 1970-01-01T00:00:02.000Z error halted {"n":2}',
    'log of a: 1970-01-01T00:00:04.000Z warn refused {"n":4}'
  ])
})

it('reports progress in a phase in which nothing happens', () => {
  const phases: string[] = []
  const progress = new Progress(({ phase }) => phases.push(phase))
  progress.enter('settling')
  vi.advanceTimersByTime(1_000)
  progress.end()
  vi.advanceTimersByTime(1_000)
  expect(phases).toEqual(['settling', 'settling', 'settling'])
})
