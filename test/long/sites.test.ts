import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathCells } from '@ringset/verify/chaos'
import { expect, it, onTestFinished } from 'vitest'
import { percentiles } from '../../src/verify/chaos/report/recovery.ts'
import { pathRows } from '../../src/verify/chaos/report/sites.ts'
import { benchmark, isBenchmarkRun } from '../support/benchmark.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import type { UserEvent } from '../support/machines/site-users.ts'
import { runOnMachines } from '../support/machines.ts'
import { programPath } from '../support/programs.ts'
import { readText } from '../tidy/files.ts'

const defaultRoundTrips = isBenchmarkRun ? '150,30,2' : '150'
/** The cluster is installed with the first of these. */
const roundTripsMs = (process.env.RINGSET_ROUND_TRIPS ?? defaultRoundTrips).split(',').map(Number)
const runSeconds = hangTimeoutMs(600_000 + 300_000 * roundTripsMs.length) / 1_000
/** As in sites.sh. */
const outageMinMs = 25_000
/** For each path, the round trips until the acknowledgement and until the delivery. */
const tripsOfPaths = [
  { ack: 1, delivery: 1 },
  { ack: 1, delivery: 2.5 },
  { ack: 2, delivery: 1.5 }
]
const sets = ['s1', 's2', 's3']
/** Its home is the site that is lost. */
const lostSet = 's1'

function measurement(folder: string, roundTripMs: number) {
  const events = ['marks', ...sets].flatMap(name =>
    readFileSync(join(folder, `${name}-${roundTripMs}.jsonl`), 'utf8')
      .trim()
      .split('\n')
      .map((line): UserEvent => JSON.parse(line))
  )
  const all = (name: string) => events.filter(({ event }) => event === name)
  const timesOf = (name: string) => new Map(all(name).map(({ text, atMs }) => [text, atMs]))
  const acked = timesOf('acknowledged')
  const delivered = timesOf('delivered')
  const messages = all('sent').map(({ text, atMs, path }) => ({
    ...path!,
    dueMs: atMs,
    ackedMs: acked.get(text)!,
    deliveredMs: delivered.get(text)!
  }))
  const mark = (name: string) => all(name)[0]!
  const between = (from: string, to: string) =>
    messages.filter(({ dueMs }) => dueMs > mark(from).atMs && dueMs < mark(to).atMs)
  const outage = between('lost', 'repaired')
  const ofLostSet = outage.filter(
    ({ senderSet, receiverSet }) => senderSet === lostSet && receiverSet === lostSet
  )
  /** For each user: from the loss until a new message to a user of the same set has arrived. */
  const servedMs = [...new Set(ofLostSet.map(({ sender }) => sender))].map(uid => {
    const sent = ofLostSet.filter(({ sender }) => sender === uid)
    return Math.min(...sent.map(({ deliveredMs }) => deliveredMs)) - mark('lost').atMs
  })
  const deliveries = (some: typeof messages) =>
    percentiles(some.map(({ dueMs, deliveredMs }) => Math.round(deliveredMs - dueMs)))
  const unaffected = outage.filter(
    ({ senderSet, receiverSet }) => ![senderSet, receiverSet].includes(lostSet)
  )
  return {
    texts: (name: string) =>
      all(name)
        .map(({ text }) => text)
        .sort(),
    mark,
    paths: pathRows(between('steady', 'measured')),
    lostUsers: percentiles(servedMs.map(Math.round)),
    otherUsers: deliveries(unaffected),
    slowestMs: deliveries(messages).maxMs
  }
}

it(
  'a deployment in three sites serves all users without one of them, and its leaders return',
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ringset-sites-'))
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
    programPath('Python')
    mkdirSync(join(folder, 'programs'))
    symlinkSync(programPath('SeaweedFS'), join(folder, 'programs', 'weed'))
    writeFileSync(join(folder, 'round-trips'), `${roundTripsMs.join(' ')}\n`)
    const script = readText('test/support/machines/sites.sh')
    const { code, transcript } = await runOnMachines(folder, script, runSeconds, ['d', 'e'])
    expect(code, transcript).toBe(0)

    for (const roundTripMs of roundTripsMs) {
      const measured = measurement(folder, roundTripMs)
      const { texts, mark, paths, lostUsers, otherUsers, slowestMs } = measured
      const afterLossMs = (name: string) => mark(name).atMs - mark('lost').atMs
      const lines = [
        `${roundTripMs} ms between the sites, load average ${mark('load').text}, ${mark('lags').text} starved leaders`,
        ...paths.map(row => pathCells(row, roundTripMs).join(' | ')),
        `users of the lost site were served after ${lostUsers.p50Ms} ms, the last after ${lostUsers.maxMs} ms`,
        `messages among the others took ${otherUsers.p50Ms} ms, at most ${otherUsers.maxMs} ms`,
        `both other sites had served an old file after ${afterLossMs('download')} ms, and stored a new one after ${afterLossMs('upload')} ms`,
        `leaders were at home ${mark('home').atMs - mark('repaired').atMs} ms after the repair`,
        `the slowest of ${texts('sent').length} messages took ${slowestMs} ms`
      ]
      console.log(lines.join('\n  '))
      expect.soft(texts('failed')).toEqual([])
      expect.soft(texts('delivered')).toEqual(texts('sent'))
      if (mark('lags').text === '0')
        expect.soft(mark('measured').text, 'leaders and terms').toBe(mark('steady').text)
      expect
        .soft(slowestMs, 'no message waits for the repair')
        .toBeLessThan(afterLossMs('repaired'))
      benchmark('ms for the slowest message', slowestMs, outageMinMs)
      benchmark('ms until an old file is served', afterLossMs('download'), 60_000)
      // As in docs/operate/files.md.
      benchmark('ms until a new file is stored', afterLossMs('upload'), 180_000)
      // At this distance, processing on an idle machine takes less than half a round trip.
      if (roundTripMs < 150) continue
      expect(paths).toHaveLength(tripsOfPaths.length)
      for (const [i, trips] of tripsOfPaths.entries()) {
        for (const step of ['ack', 'delivery'] as const) {
          const { p50Ms } = paths[i]![step]
          expect.soft(p50Ms).toBeGreaterThanOrEqual(trips[step] * roundTripMs)
          benchmark(`ms until the ${step} on path ${i}`, p50Ms, (trips[step] + 0.5) * roundTripMs)
        }
      }
    }
  },
  (runSeconds + 20) * 1_000
)
