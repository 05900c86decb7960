import { afterEach, expect, it, vi } from 'vitest'
import { contractOf, printReport, printSuite, showProgress } from '../../cmd/output/chaos-output.ts'
import { buildReport } from '../../src/verify/chaos/report/report.ts'
import { rowOf } from '../../src/verify/chaos/report/suite-rows.ts'
import { facts, kill, traffic } from '../support/drill-facts.ts'
import { outdatedWords } from '../support/shown-output.ts'
import { blocks, readText } from '../tidy/files.ts'

afterEach(() => vi.unstubAllEnvs())

function outputOf(work: () => void, columns = 1_000): string {
  vi.stubEnv('COLUMNS', `${columns}`)
  using write = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
  work()
  return write.mock.calls.map(([text]) => `${text}`.replaceAll('\u00a0', ' ')).join('')
}

const textOf = (change: Parameters<typeof facts>[0]): string =>
  outputOf(() => printReport(buildReport(facts(change)), true))

/** One kill, one that had no effect, and nine slot moves of which `done` have finished. */
function withMoves(done: number) {
  const action = 'moveSlots' as const
  const outcomes = Array.from({ length: 9 }, (_, i) => {
    return { action, text: '', ok: i < done, isUnfinished: i >= done }
  })
  const moves = outcomes.map(() => ({ ...kill, action, nodes: [], sets: [], ledGroups: [] }))
  return { outcomes, faults: [kill, { ...kill, inForceMs: 0 }, ...moves] }
}

it('counts only the faults and the operations that took place', () => {
  expect(textOf(withMoves(8))).toMatch(/ 1 fault injected.*under 1 fault and 8 of 9 operations/s)
  expect(contractOf(buildReport(facts(withMoves(8))))).toMatchObject({ faults: 1 })
  expect(textOf(withMoves(2))).toMatch(/^unknown +operations: 2 of 9 .*^inconclusive/ms)
})

it('excuses a long wait only by an outage of the set, or by a saturated machine', () => {
  const samples = traffic(6_000, 6_200, 12_000)
  const late = samples.find(({ dueMs }) => dueMs === kill.atMs)!
  late.deliveredMs = late.ackedMs + 23_000
  const lasting = { ...kill, undoneMs: 30_000, repairedMs: 30_000 }
  expect(textOf({ samples, faults: [lasting] })).toMatch(
    /^FAILED +liveness: 1 of .*delivery of b waited for 23.*^refuted: Users who.*time: fail/ms
  )
  const faults = [{ ...lasting, nodes: ['s1-a', 's1-b'] }]
  expect(textOf({ samples, faults })).toMatch(/^holds: Users who.*time: pass/ms)
  const cpuUsageDuring = () => ({ count: 2, busyShare: 1, waitShare: 0.9 })
  expect(textOf({ samples, cpuUsageDuring })).toMatch(/^undecided: Users.*time: inconclusive/ms)
})

it('claims liveness only for the faults and requests that could have violated it', () => {
  expect(textOf({})).toMatch(/^not tested: liveness during 1 fault.*time: pass/ms)
  const slowRestart = { ...kill, repairedMs: 16_000 }
  expect(textOf({ faults: [slowRestart] })).not.toContain('Users who can be served')
  const lasting = textOf({ faults: [{ ...slowRestart, undoneMs: 16_000 }] })
  expect(lasting).toMatch(/^holds: Users who.* Tested: sends during kill s1-a\.$/m)
  expect(lasting).not.toContain('not tested: liveness')
})

it('refutes liveness if lookups fail that could be served, unless a delay may explain it', () => {
  const lasting = { ...kill, undoneMs: 16_000, repairedMs: 16_000 }
  const lookupsWith = (error: string, untilMs = 16_000) =>
    Array.from({ length: (untilMs - 6_000) / 250 }, (_, i) => {
      const lookup = { uid: 's1', set: 's1', isBackend: true, atMs: 6_000 + 250 * i, ms: 1 }
      return i % 2 === 0 ? lookup : { ...lookup, error }
    })
  const run = { faults: [lasting], samples: traffic(6_000, 6_200, 20_000), endMs: 20_000 }
  const refuted = /^FAILED +liveness: .* 4 ended in an error.*^refuted: Users who.*time: fail/ms
  expect(textOf({ ...run, lookups: lookupsWith('INTERNAL') })).toMatch(refuted)
  expect(textOf({ ...run, lookups: lookupsWith('TIMEOUT') })).toMatch(refuted)
  const holds = /^holds: Users who/m
  expect(textOf({ ...run, lookups: lookupsWith('INTERNAL', 14_000) })).toMatch(holds)
  const faults = [lasting, { ...lasting, action: 'moveSlots' as const, nodes: [] }]
  expect(textOf({ ...run, faults, lookups: lookupsWith('TIMEOUT') })).toMatch(holds)
  const samples = run.samples.map(one => ({ ...one, ackedMs: one.ackedMs + 1_500 }))
  expect(textOf({ ...run, samples, lookups: lookupsWith('TIMEOUT') })).toMatch(holds)
})

it('does not pass if a claim had no data', () => {
  const { judgement } = facts()
  const checks = judgement.checks.map(one =>
    one.name === 'presence' ? { ...one, judged: 0 } : one
  )
  expect(textOf({ judgement: { ...judgement, checks } })).toMatch(
    /^unknown +presence: not tested.*^not tested: A lookup that.*safety: inconclusive/ms
  )
})

it('ends the wait of a sender at the error', () => {
  const samples = traffic(6_000, 6_200, 12_000)
  samples[0] = { ...samples[0]!, ackedMs: 0, failedMs: samples[0]!.dueMs + 300 }
  expect(textOf({ samples })).toContain('a waited 300 ms for')
})

it('has the same recovery time in the check and in the table', () => {
  const samples = traffic(6_000, 7_000, 12_000).filter(({ dueMs }) => dueMs % 260 === 0)
  const text = textOf({ samples, rate: 4 })
  expect(text).toMatch(/first-ack.* p99 1005 ms .*limit: 500 ms, plus 240 ms/)
  expect(text).toMatch(/^kill .* 1005 /m)
})

it('docs/operate/chaos.md shows the current scenario file and output', () => {
  const page = readText('docs/operate/chaos.md')
  expect(blocks(page, 'yaml')).toContain(readText('cluster-configs/chaos/leader-kill.yaml'))
  const processors = { count: 2, busyShare: 1, waitShare: 0.9 }
  const samples = traffic(6_000, 7_000, 12_000)
  const text = textOf({ samples, processors, cpuUsageDuring: () => processors })
  expect(outdatedWords(blocks(page, 'text')[0]!, text)).toEqual([])
})

it('is never silent for ten seconds, even if its output is no terminal', () => {
  const now = vi.spyOn(performance, 'now')
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  const counts = { secondsLeft: 0, acked: 3, delivered: 2, ackedPerSecond: 0, disturbed: [] }
  for (let nowMs = 0; nowMs < 20_000; nowMs += 500) {
    now.mockReturnValue(nowMs)
    showProgress({ phase: 'settling', ...counts })
  }
  const lines = write.mock.calls.map(([text]) => `${text}`.trim().split(',')[0])
  write.mockRestore()
  now.mockRestore()
  expect(lines).toEqual(['settling', 'settling for 8 s', 'settling for 16 s'])
})

it.each([50, 80])('fits a drill and a suite into %i columns', columns => {
  const missing = ['a device is behind, '.repeat(30), 'x'.repeat(300)]
  const seen = buildReport(facts({ missing, samples: traffic(6_000, 9_000, 12_000) }))
  const run = { scenario: 'slot-move-with-leader-kill', seed: 1, faults: 1, seconds: 9, seen }
  const rows = [rowOf([{ ...run, verdict: 'inconclusive', failures: ['settled'] }])]
  const suite = { rows, runs: 2, notRun: ['zone-down'], stopped: false, seconds: 9 }
  const text = outputOf(() => {
    printReport(seen, true)
    printSuite({ format: 1, verdict: 'inconclusive', ...suite })
  }, columns)
  expect(text.split('\n').filter(line => line.length > columns)).toEqual([])
  expect(text).toContain('80/300')
})
