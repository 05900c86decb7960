import { facts, kill, oneAcknowledged, traffic } from '@ringset/test/support/drill-facts.ts'
import { describe, expect, it } from 'vitest'
import { judgeRun } from '../observe/judge-run.ts'
import { junitOfDrill } from './junit.ts'
import { reportPage } from './page/report-page.ts'
import { buildReport } from './report.ts'
import type { RunFacts } from './report-checks.ts'
import { adviceText, verdictText } from './report-words.ts'

/** Builds traffic in which a set stops acknowledging messages at `fromMs`. */
function mute(set: string, fromMs: number) {
  return traffic(6_000, 6_200, 12_000).map(message => {
    return message.homeSet === set && message.dueMs >= fromMs ? { ...message, ackedMs: 0 } : message
  })
}

const returnOf = (uid: string, attempts = 1) => ({
  outages: [
    { device: `${uid}/d1`, transfer: 's1-t1', sinceMs: 0, lostMs: 6_000, backMs: 7_000, attempts }
  ]
})

describe('a report', () => {
  const { scenario } = facts()
  const twoLines = { ...scenario, faults: [...scenario.faults, ...scenario.faults] }
  const operation = { ...scenario.faults[0]!, do: 'moveSlots' as const }
  const withOperation = { ...scenario, faults: [...scenario.faults, operation] }

  it('passes only if every check passes', () => {
    const report = buildReport(facts())
    expect(report.checks.filter(({ ok }) => ok !== true)).toEqual([])
    expect(report).toMatchObject({ verdict: 'pass', scenario: 't', durationSeconds: 11 })
    expect(report.messages).toMatchObject({ lost: 0, duplicated: 0, errors: { TIMEOUT: 2 } })
    expect(report.seconds).toHaveLength(11)
    expect(report.seconds.reduce((sum, { acked }) => sum + acked, 0)).toBe(1_100)
    expect(report.recoveryMs.kill).toMatchObject({ firstAck: { count: 1, p50Ms: 205 } })
  })

  it.each([
    ['settled', { missing: ['b/d holds 0 of 1'] }],
    ['faults', { faults: [] }],
    ['resumed', { lastingErrors: [{ kind: 'look up users', count: 91, lastCode: 'TIMEOUT' }] }],
    ['serving', { healedMs: 6_100, samples: mute('s2', 11_900) }],
    ['first-ack', { healedMs: 11_985, samples: mute('s1', 6_000) }],
    ['errors', { errors: new Map([['TIMEOUT', 3]]) }],
    ['carried-out', { failures: ['kill: NOT_RUNNING, node s1-a does not run'] }],
    ['first-ack', { samples: traffic(6_000, 6_600, 12_000) }]
  ] as const)('fails by %s', (name, change) => {
    const report = buildReport(facts(change))
    expect(report.verdict).toBe('fail')
    expect(report.checks.filter(({ ok }) => ok === false).map(check => check.name)).toEqual([name])
  })

  const use = (busyShare: number, waitShare: number) => ({ count: 2, busyShare, waitShare })
  it.each([
    ['inconclusive', use(0.89, 0.63), use(1, 0.7)],
    ['inconclusive', use(0.5, 0.1), use(0.89, 0.63)],
    ['inconclusive', use(0.5, 0.1), use(0.7, 0.63)],
    ['inconclusive', use(0.5, 0.1), null],
    ['fail', use(1, 0.7), use(0.3, 0.1)]
  ])('is %s for a late recovery, by the load during it', (verdict, processors, during) => {
    const cpuUsageDuring = (fromMs: number, untilMs: number) =>
      fromMs === kill.atMs && untilMs < kill.atMs + 1_000 ? during : processors
    const samples = traffic(6_000, 6_600, 12_000)
    expect(buildReport(facts({ samples, processors, cpuUsageDuring })).verdict).toBe(verdict)
  })

  it.each([
    ['serving', { healedMs: 12_000 }],
    ['operations', { scenario: withOperation, faults: [kill, { ...kill, line: 1 }] }],
    ['faults', { scenario: twoLines }],
    ['faults', { scenario: twoLines, faults: [kill, { ...kill, line: 1, inForceMs: 0 }] }]
  ] as const)('cannot decide %s', (name, change) => {
    const report = buildReport(facts(change))
    expect(report.verdict).toBe('inconclusive')
    expect(report.checks.filter(({ ok }) => ok !== true).map(check => check.name)).toEqual([name])
  })

  const done = { action: 'moveSlots', text: '8 of 8 slots moved', ok: true }
  const refused = { action: 'moveSlots', text: 'CANCELLED, 0 of 8 slots moved', ok: false }
  const fullDisk = (stopped: boolean) => {
    return { action: 'diskFull' as const, node: 's1-a', stopped }
  }
  const expecting = (expect: object): Pick<RunFacts, 'scenario'> => {
    const { scenario } = facts()
    return { scenario: { ...scenario, expect: { ...scenario.expect, ...expect } } }
  }

  /** Messages that are acknowledged in this period arrive with a heartbeat. */
  const heartbeatsAlone = (fromMs: number, toMs: number, liveWaitMs = 10_600) =>
    traffic(6_000, 6_200, 12_000).map(message => {
      const isLate = message.ackedMs >= fromMs && message.ackedMs <= toMs
      return isLate ? { ...message, receiverSet: 's1', liveWaitMs } : message
    })

  const heartbeatsUntilRepair = { samples: heartbeatsAlone(6_000, 9_900) }

  /** After the fault, `count` messages of the unaffected set go unacknowledged. */
  const unanswered = (count: number) => {
    const samples = traffic(6_000, 6_200, 12_000)
    const due = samples.filter(({ dueMs, homeSet }) => dueMs > 6_000 && homeSet === 's2')
    for (const message of due.slice(0, count)) message.ackedMs = 0
    return samples
  }

  const sight = (node: string, atMs: number) => {
    const memory = [
      { atMs: 8_000, rssBytes: 2_000_000 },
      { atMs: 11_000, rssBytes: 3_000_000 }
    ]
    const epochs = [
      { atMs: 1_000, epoch: 4, beforeMs: 1_000 },
      { atMs, epoch: 5, beforeMs: atMs - 100 }
    ]
    return { node, pid: 1, epochs, memory, answered: [], lastMs: 11_000 }
  }
  const spread = {
    epochChanges: [
      { atMs: 1_000, epoch: 4 },
      { atMs: 6_300, epoch: 5 }
    ],
    sights: [sight('a', 6_300), sight('b', 6_700)]
  }

  const neverDropped = { wrongOnline: [{ ...facts().wrongOnline[0]!, isDropped: false }] }
  const serviceCheck = { tried: ['connect', 'send'], wrong: [], late: [] }

  it.each([
    [true, 'operations', { outcomes: [done, refused] }],
    [false, 'operations', { outcomes: [refused] }],
    [false, 'operations', { ...expecting({ refusals: 0 }), outcomes: [done, refused] }],
    [true, 'operations', { ...expecting({ refusals: 1 }), outcomes: [done, refused] }],
    [true, 'operations', { ...expecting({ operations: 1 }), outcomes: [done, refused] }],
    [false, 'operations', { ...expecting({ operations: 2 }), outcomes: [done, refused] }],
    [false, 'operations', { ...expecting({ operations: 1 }), outcomes: [] }],
    [true, 'service', { serviceCheck }],
    [
      false,
      'service',
      { serviceCheck: { ...serviceCheck, wrong: ['a message carries a wrong time'] } }
    ],
    [false, 'service', { serviceCheck: { ...serviceCheck, late: ['a kick ends the connection'] } }],
    [false, 'service', { serviceCheck, connections: ['a device was cut off'] }],
    [true, 'delivery', {}],
    [true, 'delivery', expecting({ deliveryMs: 3 })],
    [false, 'delivery', expecting({ deliveryMs: 2 })],
    [false, 'delivery', { samples: heartbeatsAlone(0, 12_000) }],
    [false, 'delivery', { samples: heartbeatsAlone(9_000, 10_000) }],
    [true, 'delivery', { samples: heartbeatsAlone(5_000, 8_000) }],
    [false, 'delivery', { samples: heartbeatsAlone(9_000, 9_015) }],
    ['unknown', 'delivery', { faults: [{ ...kill, sets: ['s1', 's2'], atMs: 0, repairedMs: 0 }] }],
    [true, 'delivery', { ...heartbeatsUntilRepair, faults: [{ ...kill, repairedMs: 9_000 }] }],
    [false, 'delivery', { ...heartbeatsUntilRepair, faults: [{ ...kill, repairedMs: 8_000 }] }],
    [true, 'users-back', expecting({ usersBackMs: 300 })],
    [false, 'users-back', expecting({ usersBackMs: 299 })],
    ['unknown', 'users-back', { ...expecting({ usersBackMs: 300 }), usersBack: [] }],
    [true, 'attempts', { ...expecting({ attempts: 2 }), ...returnOf('b', 2) }],
    [false, 'attempts', { ...expecting({ attempts: 1.5 }), ...returnOf('b', 2) }],
    [true, 'connected', { ...expecting({ connectedTimes: 100 }), ...returnOf('b') }],
    [false, 'connected', { ...expecting({ connectedTimes: 5 }), ...returnOf('b') }],
    ['unknown', 'connected', { ...expecting({ connectedTimes: 5 }), ...returnOf('a') }],
    [true, 'wrong-online', expecting({ wrongOnlineMs: 700 })],
    [false, 'wrong-online', expecting({ wrongOnlineMs: 699 })],
    ['unknown', 'wrong-online', { ...expecting({ wrongOnlineMs: 700 }), ...neverDropped }],
    [false, 'wrong-online', { ...expecting({ wrongOnlineMs: 699 }), ...neverDropped }],
    [true, 'first-ack-median', expecting({ firstAckMedianMs: 205 })],
    [false, 'first-ack-median', expecting({ firstAckMedianMs: 204 })],
    [true, 'fail-stop', { failStops: [fullDisk(true)] }],
    ['unknown', 'power-loss', { powerLossUnable: 'no root' }],
    [false, 'fail-stop', { failStops: [fullDisk(true), fullDisk(false)] }],
    [true, 'sealed', { ...expecting({ sealedMs: 90 }), sealedMs: [90, 20, 30] }],
    [false, 'sealed', { ...expecting({ sealedMs: 89 }), sealedMs: [90, 20, 30] }],
    ['unknown', 'sealed', { ...expecting({ sealedMs: 90 }), sealedMs: [] }],
    ['unknown', 'sealed', expecting({ sealedMs: 90 })],
    [true, 'moves', { ...expecting({ slotsMoved: 3 }), sealedMs: [90, 20, 30] }],
    [false, 'moves', { ...expecting({ slotsMoved: 4 }), sealedMs: [90, 20, 30] }],
    ['unknown', 'moves', expecting({ slotsMoved: 1 })],
    [true, 'untouched', expecting({ untouchedTimes: 1 })],
    [false, 'untouched', { ...expecting({ untouchedTimes: 1 }), samples: unanswered(1) }],
    [false, 'untouched', { ...expecting({ untouchedTimes: 1 }), samples: unanswered(10_000) }],
    [true, 'during', expecting({ duringMs: 186 })],
    [false, 'during', expecting({ duringMs: 184 })],
    [true, 'during', { ...expecting({ duringMs: 300 }), samples: unanswered(1) }],
    [false, 'during', { ...expecting({ duringMs: 300 }), samples: unanswered(10_000) }],
    ['unknown', 'during', { ...expecting({ duringMs: 200 }), faults: [{ ...kill, atMs: 0 }] }],
    [true, 'converged', { ...expecting({ convergeMs: 400 }), ...spread }],
    [false, 'converged', { ...expecting({ convergeMs: 399 }), ...spread }],
    ['unknown', 'converged', { ...expecting({ convergeMs: 399 }), sights: spread.sights }],
    [true, 'memory', { ...expecting({ memoryTimes: 1.5 }), ...spread }],
    [false, 'memory', { ...expecting({ memoryTimes: 1.4 }), ...spread }],
    ['unknown', 'memory', expecting({ memoryTimes: 1.4 })],
    ['unknown', 'wrong-online', { ...expecting({ wrongOnlineMs: 700 }), wrongOnline: [] }]
  ] as const)('says %s of %s in case %#', (ok, name, change) => {
    const { checks } = buildReport(facts(change))
    expect(checks.find(check => check.name === name)?.ok).toBe(ok)
  })

  const busy = { processors: { count: 2, busyShare: 1, waitShare: 0.7 } }
  const slow = { samples: traffic(6_000, 6_600, 12_000) }
  const wrongStep = { serviceCheck: { ...serviceCheck, wrong: ['a receipt is not shown'] } }
  const behind = { missing: ['b/d holds 0 of 1'] }
  const unread = oneAcknowledged()
  unread.add('members', 'ok', 'unfinished', null, { uid: 'b', device: 'd' })

  it.each([
    ['pass', 'fail', slow],
    ['pass', 'inconclusive', { ...slow, ...busy }],
    ['pass', 'fail', { ...slow, wasStarvedAtEnd: true }],
    ['pass', 'pass', busy],
    ['pass', 'inconclusive', { ...busy, errors: new Map([['TIMEOUT', 9]]) }],
    ['pass', 'inconclusive', { ...busy, errors: new Map([['SLOT_SEALED', 9]]) }],
    ['fail', 'pass', { ...busy, errors: new Map([['INTERNAL', 9]]) }],
    ['pass', 'fail', behind],
    ['pass', 'fail', { ...behind, ...busy }],
    ['pass', 'fail', { ...busy, unrecovered: { stoppedGroups: [], reasons: ['TIMEOUT'] } }],
    ['fail', 'pass', { ...busy, unrecovered: { stoppedGroups: ['s1 has stopped'], reasons: [] } }],
    ['pass', 'inconclusive', { wasStarved: true, errors: new Map([['TIMEOUT', 9]]) }],
    ['fail', 'pass', { ...busy, judgement: oneAcknowledged().judge() }],
    ['inconclusive', 'fail', { ...busy, ...behind, judgement: unread.judge() }],
    ['inconclusive', 'pass', { unread: ['b could not read p2p/a/b'] }],
    ['inconclusive', 'inconclusive', { ...busy, faults: [] }],
    ['pass', 'inconclusive', { ...busy, samples: heartbeatsAlone(9_000, 9_015) }],
    ['pass', 'inconclusive', { ...busy, failures: ['NODE_FAILED, a1 was killed after 15020 ms'] }],
    ['fail', 'pass', wrongStep],
    ['pass', 'inconclusive', { ...busy, ...wrongStep }],
    ['pass', 'inconclusive', { wasStarvedAtEnd: true, ...wrongStep }],
    ['fail', 'pass', { ...busy, serviceCheck: { ...serviceCheck, violations: ['a ban is lost'] } }],
    ['inconclusive', 'inconclusive', { ...behind, failedBaseline: 'TIMEOUT' }]
  ] as const)('says %s of safety and %s of time in case %#', (safety, time, change) => {
    const report = buildReport(facts(change))
    const verdict = ['fail', 'inconclusive', 'pass'].find(one => one === safety || one === time)
    expect(report).toMatchObject({ safety, time, verdict })
    const isAccepted = !/<(failure|error) /.test(junitOfDrill(report, true))
    expect(isAccepted).toBe(safety === 'pass')
    expect(adviceText(report).includes('Do not deploy')).toBe(safety === 'fail')
  })

  it.each([
    ['isolation', expecting({ untouchedMs: 4 })],
    ['during', expecting({ duringMs: 100 })],
    ['acknowledgement', expecting({ ackMs: 4 })],
    ['reading', { reads: [{ uid: 'a', set: 's2', atMs: 2_000, ms: 3_500 }] }],
    ['wrong-online', expecting({ wrongOnlineMs: 699 })],
    ['sealed', { ...expecting({ sealedMs: 89 }), sealedMs: [90] }],
    ['converged', { ...expecting({ convergeMs: 399 }), ...spread }],
    ['connected', { ...expecting({ connectedTimes: 5 }), ...returnOf('b') }],
    ['delivery', { samples: heartbeatsAlone(9_000, 9_015, 4_000) }]
  ])('judges %s by the CPU use during the late messages', (name, change) => {
    const calm = buildReport(facts({ ...change, ...busy, cpuUsageDuring: () => use(0.3, 0.1) }))
    expect(calm.time).toBe('fail')
    const excused = buildReport(facts({ ...change, cpuUsageDuring: () => busy.processors }))
    expect(verdictText(excused)).toMatch(new RegExp(`during the late requests.* Too slow: ${name}`))
  })

  it.each([
    ['fail', { set: 's2', ms: 20 }],
    ['inconclusive', { set: 's2', ms: 200 }],
    ['inconclusive', { set: 's2', ms: 20, error: 'failed' }],
    ['inconclusive', { set: 's1', ms: 20 }]
  ])('is %s if s2 is late on a saturated machine, with the lookups %j', (time, lookup) => {
    const samples = traffic(6_000, 6_200, 12_000).map(message => {
      const isLate = message.homeSet === 's2' && message.dueMs > 6_000 && message.dueMs < 7_000
      return isLate ? { ...message, ackedMs: 9_000 } : message
    })
    const lookups = Array.from({ length: 16 }, (_, i) => ({
      uid: 'all',
      atMs: 5_500 + 250 * i,
      ...lookup
    }))
    const limits = expecting({ untouchedMs: 500, untouchedTimes: undefined })
    const cpuUsageDuring = () => busy.processors
    expect(buildReport(facts({ ...limits, ...busy, samples, lookups, cpuUsageDuring })).time).toBe(
      time
    )
  })

  it('quotes the logs of a cluster that does not recover, even after an interruption', () => {
    const logLines = ['log of s1-a: error halted']
    const failedBy = (change: Partial<RunFacts>) => {
      const report = buildReport(facts({ ...change, ...behind, logLines, interrupted: true }))
      expect(report.verdict).toBe('fail')
      return report.checks.filter(({ examples }) => examples.includes(logLines[0]!))
    }
    expect(failedBy({})).toMatchObject([{ name: 'settled', ok: false }])
    const unready = { stoppedGroups: [], reasons: ['TIMEOUT'] }
    expect(failedBy({ unrecovered: unready })).toMatchObject([{ name: 'recovery', ok: false }])
    const stopped = { ...unready, stoppedGroups: ['s1 has stopped'] }
    expect(failedBy({ unrecovered: stopped })).toMatchObject([{ name: 'durability', ok: false }])
  })

  it('names the reason of a failed baseline, and nothing else', () => {
    const failedBaseline = 'TIMEOUT, 9 of 50 devices did not connect'
    const report = buildReport(facts({ failedBaseline, faults: [], samples: [] }))
    expect(report.checks.map(({ name }) => name)).toEqual(['baseline'])
    for (const text of [junitOfDrill(report), reportPage(report)]) {
      expect(text).toContain(failedBaseline)
    }
  })

  it('fails when a process crashed unexpectedly, and quotes the cause of the first death', () => {
    const cause = 'error node_failed INVARIANT the outbox has a gap'
    const deaths = [
      { node: 's1-b', atMs: 4_000, cause },
      { node: 's1-c', atMs: 4_500, cause: 'another' }
    ]
    const { verdict, checks } = buildReport(facts({ deaths }))
    expect(verdict).toBe('fail')
    expect(checks.find(({ name }) => name === 'processes')).toMatchObject({
      ok: false,
      detail: `2 processes died unexpectedly, first s1-b at 3.0 s: ${cause}`,
      examples: ['s1-c at 3.5 s: another']
    })
    expect(reportPage(buildReport(facts({ deaths })))).toContain('s1-c found dead at 3.5 s')
    const diskFull = { ...kill, action: 'diskFull' as const, nodes: ['s1-b'], atMs: 3_900 }
    const hit = buildReport(facts({ deaths: deaths.slice(0, 1), faults: [kill, diskFull] }))
    expect(hit.checks.find(({ name }) => name === 'processes')).toMatchObject({ ok: true })
  })

  it('describes the longest wait and the fault that explains it', () => {
    const { longestWait } = buildReport(facts())
    const ack = { user: 'a', for: 'acknowledgement', peer: 'b', ms: 205, from: 5, fault: 0 }
    expect(longestWait).toEqual({
      ...ack,
      otherFaults: [],
      died: null,
      usualMs: null,
      ended: true,
      users: 2,
      waitedOverSecond: 0
    })
    const samples = traffic(6_000, 6_200, 12_000)
    const late = samples.find(({ dueMs, homeSet }) => dueMs > 9_000 && homeSet === 's2')!
    late.deliveredMs = late.ackedMs + 2_000
    const delivery = { user: 'b', for: 'delivery', peer: 'a', ms: 2_000, fault: null }
    const found = buildReport(facts({ samples })).longestWait
    expect(found).toMatchObject({ ...delivery, ended: true, waitedOverSecond: 1 })
    // The sender's laptop was the last device to receive the message.
    Object.assign(late, { liveWaitMs: 3_000, ownWait: true })
    const laptop = { user: 'a', for: 'delivery', peer: 'b', ms: 3_000, ended: true }
    expect(buildReport(facts({ samples })).longestWait).toMatchObject(laptop)
    Object.assign(late, { liveWaitMs: 3 })
    late.deliveredMs = 0
    expect(buildReport(facts({ samples })).longestWait).toMatchObject({ ended: false })
    expect(buildReport(facts({ samples: [] })).longestWait).toBeNull()
    const early = traffic(6_000, 6_200, 12_000)
    early.find(({ dueMs, homeSet }) => dueMs > 4_500 && homeSet === 's1')!.ackedMs = 9_000
    const before = { for: 'acknowledgement', from: 3.52, fault: null }
    expect(buildReport(facts({ samples: early })).longestWait).toMatchObject(before)
  })

  it('distinguishes a lost majority from an election', () => {
    const answering = (node: string, untilMs: number) => {
      const answered = [{ fromMs: 900, untilMs }]
      return { node, pid: 1, epochs: [], memory: [], answered, lastMs: untilMs }
    }
    const sights = (untilMs: number) => [
      answering('s1-a', 6_000),
      answering('s1-b', untilMs),
      answering('s1-c', 12_000)
    ]
    const gap = { group: 's1', from: 5, to: 5.15, leader: null, replicas: 3 }
    const election = buildReport(facts({ sights: sights(12_000) }))
    expect(election.stalls).toEqual([{ ...gap, answering: 2, lostMajority: null }])
    expect(reportPage(election)).not.toContain('majority lost')
    const lost = buildReport(facts({ sights: sights(6_000) }))
    expect(lost.stalls).toMatchObject([{ ...gap, answering: 1 }])
    expect(reportPage(lost)).toContain('s1: majority lost for 150\u00a0ms')
    const pageOf = (change: Partial<RunFacts>): string =>
      reportPage(buildReport(facts({ sights: sights(12_000), ...change })))
    const [first, second] = facts().leaderChanges
    expect(pageOf({ leaderChanges: [first!, { ...second!, atMs: 9_000 }] })).toMatch(
      /majority lost for 3.0.s from 5.0 s: 2 of 3 replicas respond, but cannot elect a leader/
    )
    const slowly = { leaderChanges: [first!, { ...second!, atMs: 11_000 }], electionMinMs: 2_000 }
    expect(pageOf(slowly)).not.toContain('majority lost')
    const restarted = sights(6_000).flatMap(({ node }) => [
      answering(node, 6_000),
      { ...answering(node, 12_000), answered: [{ fromMs: 8_000, untilMs: 12_000 }] }
    ])
    expect(buildReport(facts({ ...slowly, sights: restarted })).stalls).toMatchObject([
      { from: 5, to: 7, lostMajority: '0 of 3 replicas respond' },
      { from: 7, to: 10, answering: 3, lostMajority: null }
    ])
    const commitWaits = [{ group: 's1', node: 's1-b', fromMs: 7_000, untilMs: 9_000 }]
    expect(pageOf({ commitWaits })).toMatch(
      /majority lost .* no majority stores the entries of s1-b/
    )
  })

  it('fails if the history fails, and is unknown without data to compare', () => {
    const lossy = buildReport(facts({ judgement: oneAcknowledged().judge() }))
    expect(lossy).toMatchObject({ verdict: 'fail', messages: { lost: 1 } })
    const alone = buildReport(facts({ faults: [{ ...kill, sets: ['s1', 's2'] }] }))
    expect(alone.verdict).toBe('inconclusive')
  })

  it('fails if the cluster returned a value that no check can read', () => {
    const history = oneAcknowledged()
    history.add('a#0', 'invoke', 'latest', 'p2p/a/b', null)
    history.add('a#0', 'ok', 'latest', 'p2p/a/b', { msgid: -1 })
    const report = buildReport(facts(judgeRun(history, [])))
    expect(report.verdict).toBe('fail')
    const check = report.checks.find(({ name }) => name === 'history')
    expect(check).toMatchObject({
      ok: false,
      examples: [expect.stringContaining('line 7: latest')]
    })
  })

  it('has the rates and latencies of every second', () => {
    const { seconds } = buildReport(facts())
    expect(seconds[4]).toMatchObject({ sent: 100, ackP99Ms: 5 })
    expect(seconds[5]).toMatchObject({ sent: 100, ackP99Ms: 185, deliveryP99Ms: 188 })
  })

  it('lists the slowest message of each period and path', () => {
    const samples = traffic(6_000, 6_200, 12_000)
    const never = samples.find(({ dueMs, homeSet }) => dueMs > 9_000 && homeSet === 's2')!
    never.deliveredMs = 0
    const { worst } = buildReport(facts({ samples }))
    expect(worst[0]).toMatchObject({
      number: never.number,
      ackMs: 5,
      deliveryMs: null,
      path: ['a at s1-t1', 'set s2', 'b'],
      faults: []
    })
    expect(worst[1]).toEqual({
      number: 501,
      session: 'p2p/a/b',
      due: 5,
      ackMs: 205,
      deliveryMs: 208,
      path: ['a at s1-t1', 'set s1 (led by s1-a, then s1-b)', 'b'],
      faults: [0]
    })
    expect(worst.slice(2).every(({ due }) => Math.abs(due - 5) > 1)).toBe(true)
  })

  it('never excuses a process that writes on after its disk has failed', () => {
    const slowExit = buildReport(facts({ ...busy, failStops: [fullDisk(false)] }))
    expect(slowExit).toMatchObject({ safety: 'pass', time: 'inconclusive' })
    const failStops = [{ ...fullDisk(false), wroteOn: true }]
    expect(buildReport(facts({ ...busy, failStops })).safety).toBe('fail')
  })

  it.each([
    ['fail', 3],
    ['interrupted', 4]
  ])('says %s if a removed member has got msgid %i, and another is behind', (verdict, msgid) => {
    const history = oneAcknowledged()
    const got = (uid: string, entry: object) =>
      history.add(`${uid}/d`, 'ok', 'group.message', 'group/g', { uid, device: 'd', entry })
    const event = { kind: 'event', from: 'a', owner: 'a', history: 'joined' }
    got('b', { ...event, msgid: 1, action: 'create', uids: ['a', 'b'] })
    got('b', { ...event, msgid: 2, action: 'remove', uids: ['b'] })
    got('b', { kind: 'content', from: 'a', id: 'x', msgid })
    for (const uid of ['a', 'b'])
      history.add('members', 'ok', 'unfinished', null, { uid, device: 'd' })
    const { checks } = buildReport(facts({ interrupted: true, judgement: history.judge() }))
    expect(checks.find(({ name }) => name === 'groups')!.ok).toBe(verdict !== 'fail' && 'unknown')
  })

  it('decides only final checks of an interrupted drill', () => {
    const open = buildReport(facts({ interrupted: true, judgement: unread.judge() }))
    expect(open.verdict).toBe('interrupted')
    for (const name of ['loss', 'settled', 'serving']) {
      const check = open.checks.find(check => check.name === name)
      expect(check).toMatchObject({ ok: 'unknown', examples: [] })
    }
    const deaths = [{ node: 's1-b', atMs: 4_000, cause: 'SIGKILL' }]
    const lost = { judgement: oneAcknowledged().judge() }
    for (const certain of [{ deaths }, lost, slow, wrongStep, { failStops: [fullDisk(false)] }]) {
      expect(buildReport(facts({ interrupted: true, ...certain })).verdict).toBe('fail')
    }
    const pending = { endMs: 6_300, samples: mute('s1', 6_000).filter(it => it.dueMs < 6_300) }
    expect(buildReport(facts({ interrupted: true, ...pending })).verdict).toBe('interrupted')
    const history = oneAcknowledged()
    const received = { uid: 'b', device: 'd', session: 'p2p/a/b', msgid: 1, clientMsgId: 9 }
    history.add('b/d', 'ok', 'receive', null, { ...received, sender: 'a', senderDevice: 'd' })
    const wrong = buildReport(facts({ interrupted: true, judgement: history.judge() }))
    expect(wrong.verdict).toBe('fail')
  })
})

it('a drill whose messages may have expired neither passes nor reports a loss', () => {
  const history = oneAcknowledged()
  history.add('members', 'ok', 'member', null, {
    session: 'p2p/a/b',
    uid: 'b',
    device: 'd',
    from: 1
  })
  const judgement = history.judge()
  expect(buildReport(facts({ judgement })).verdict).toBe('fail')
  expect(
    buildReport(
      facts({ judgement, missing: ['b/d has 0 of 1 messages'], hasReachedRetention: true })
    ).verdict
  ).toBe('inconclusive')
})
