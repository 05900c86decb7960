import { facts, kill, oneAcknowledged, traffic } from '@ringset/test/support/drill-facts.ts'
import { describe, expect, it } from 'vitest'
import { buildReport, type ChaosReport } from '../report.ts'
import type { RunFacts } from '../report-checks.ts'
import { adviceText, longestWaitText, verdictText } from '../report-words.ts'
import { reportPage } from './report-page.ts'

const pageOf = (change: Partial<RunFacts> = {}): string => reportPage(buildReport(facts(change)))

/** Injects markup into every string and key of a report, except those that the program defines. */
function hostile(report: ChaosReport): ChaosReport {
  const evil = (text: string): string => `${text}"><img src=x onerror=alert(1)>&'`
  const changed = (value: unknown): unknown => {
    if (typeof value === 'string') return evil(value)
    if (Array.isArray(value)) return value.map(changed)
    if (typeof value !== 'object' || value === null) return value
    return Object.fromEntries(Object.entries(value).map(([key, own]) => [key, changed(own)]))
  }
  const keyed = <V>(map: Readonly<Record<string, V>>): Record<string, V> =>
    Object.fromEntries(Object.entries(map).map(([key, value]) => [evil(key), value]))
  const { seconds, messages, recoveryMs, verdict, checks } = report
  return {
    ...(changed(report) as ChaosReport),
    verdict,
    checks: (changed(checks) as ChaosReport['checks']).map((check, i) => {
      return { ...check, ok: checks[i]!.ok }
    }),
    messages: { ...messages, errors: keyed(messages.errors) },
    recoveryMs: keyed(recoveryMs),
    seconds
  }
}

describe('the page of a report', () => {
  it('begins with the verdict in words and the longest wait', () => {
    const passed = buildReport(facts())
    expect(verdictText(passed)).toBe(
      'All 22 checks passed under 1 fault. All 1,100 acknowledged messages arrived once, in the same order on all devices.'
    )
    expect(longestWaitText(passed)).toBe(
      'Longest wait: a waited 205\u00a0ms for the acknowledgement of a message to b, starting at 5.0 s (fault 1: kill s1-a, 5.0 to 6.0 s). None of the 2 test users waited more than a second.'
    )
    const lossy = buildReport(facts({ judgement: oneAcknowledged().judge(), missing: ['x'] }))
    expect(verdictText(lossy)).toMatch(
      /^2 of 18 checks failed \(1 delivery lost\): acknowledged messages did not arrive; devices .*\. First findings: loss \(.*p2p\/a\/b.*\), settled \(x\)\.$/
    )
    expect(adviceText(lossy)).toMatch(/^Do not deploy/)
    expect(adviceText(passed)).toMatch(/^A pass covers only the faults/)
    const alone = buildReport(facts({ faults: [{ ...kill, sets: ['s1', 's2'] }] }))
    expect(verdictText(alone)).toBe(
      'No check failed, but 1 of 22 checks could not be decided: untouched. All 1,100 acknowledged messages arrived once, in the same order on all devices.'
    )
    const saturated = { ...alone, conditions: { ...alone.conditions, saturated: true } }
    expect(adviceText(saturated)).toMatch(/^The undecided checks/)
  })

  it('has one sentence and the timeline first, and links a violation to its diagram', () => {
    const lossy = buildReport(facts({ judgement: oneAcknowledged().judge() }))
    const [of] = lossy.checks.find(({ name }) => name === 'loss')!.examples
    const steps = [
      { at: 1, kind: 'hop', from: 'logic', to: 'router', text: 'APPEND' },
      { at: 2, kind: 'log', from: 's1-a', text: '<img>' }
    ] as const
    const page = reportPage({
      ...lossy,
      journeys: [{ of: of!, summary: 'Lost.', steps, omitted: 0 }]
    })
    expect(page).toMatch(
      /<\/h2><p>Under 1 fault, acknowledged messages did not arrive\.<\/p><\/section>\n<div class="wide"><svg/
    )
    expect(page).toMatch(
      /never received <a href="#message-1">.*id="message-1">Lost\..*<svg.*APPEND/s
    )
    expect(page).not.toContain('<img>')
  })

  it('prefers an unexpected death to a fault that was over as the cause of the longest wait', () => {
    const causeOf = (change: Partial<RunFacts>): string | undefined =>
      /\((.*)\)/.exec(longestWaitText(buildReport(facts(change)))!)?.[1]
    const samples = traffic(9_000, 9_900, 12_000)
    const died = (atMs: number) => [{ node: 's1-c', atMs, cause: 'SIGKILL' }]
    const planned = 'fault 1: kill s1-a, 5.0 to 6.0 s'
    expect(causeOf({ samples })).toBe(`shortly after ${planned}`)
    expect(causeOf({ samples, deaths: died(11_000) })).toBe(`shortly after ${planned}`)
    expect(causeOf({ samples, deaths: died(9_300) })).toBe('s1-c had crashed')
    expect(causeOf({ deaths: died(5_000) })).toBe(`${planned}; s1-c had crashed`)
  })

  it('names each fault that overlaps the longest wait', () => {
    const kill = facts().faults[0]!
    const arbiter = { ...kill, nodes: ['a1'], sets: [], ledGroups: [], atMs: 3_000 }
    const faults = [{ ...arbiter, atMs: 2_000, repairedMs: 2_500 }, arbiter, kill]
    expect(longestWaitText(buildReport(facts({ faults })))).toContain(
      '(fault 3: kill s1-a, 5.0 to 6.0 s; meanwhile fault 2: kill a1, 2.0 to 6.0 s)'
    )
  })

  it('begins an inconclusive verdict with its reason', () => {
    const busy = { count: 2, busyShare: 1, waitShare: 0.7 }
    const samples = traffic(6_000, 6_600, 12_000)
    const late = buildReport(facts({ samples, processors: busy }))
    expect(verdictText(late)).toMatch(
      /^The machine was saturated .* Too slow: first-ack \(p99 605 ms .*All 1,100 acknowledged/
    )
    expect(adviceText(late)).toContain('less busy machine')
    expect(reportPage(late)).toContain('>too slow</b>')
    expect(reportPage(late)).not.toContain('>fail</b>')
  })

  it('names the first dead process before the failures that follow from it', () => {
    const deaths = ['s1-b', 's1-c'].map(node => ({ node, atMs: 4_000, cause: 'SIGKILL' }))
    expect(verdictText(buildReport(facts({ deaths, missing: ['x'] })))).toContain(
      'First findings: processes (2 processes died unexpectedly, first s1-b at 3.0 s: SIGKILL), settled'
    )
  })

  it('begins with the number of messages that wrong users received', () => {
    const history = oneAcknowledged()
    const message = { session: 'p2p/a/b', msgid: 1, clientMsgId: 1, sender: 'a', senderDevice: 'd' }
    history.add('c/d', 'ok', 'receive', null, { ...message, uid: 'c', device: 'd' })
    const report = buildReport(facts({ judgement: history.judge() }))
    expect(verdictText(report)).toMatch(
      /failed \(1 delivery to wrong users, 1 delivery lost\): users received messages from other people's conversations; .* First findings: recipients/
    )
    expect(reportPage(report)).toContain('<dt>shown to wrong users</dt><dd>1</dd>')
  })

  it('draws no rate for an incomplete second', () => {
    const points = (endMs: number) =>
      /class="due" points="([^"]*)"/.exec(pageOf({ endMs }))![1]!.trim().split(' ').length
    expect([points(12_000), points(12_200)]).toEqual([11, 11])
  })

  it('shows failed checks first', () => {
    const page = pageOf({ missing: ['b/d holds 0 of 1'] })
    const checks = page.slice(page.indexOf('<h2>Checks</h2>'))
    expect(checks.indexOf('b/d holds 0 of 1')).toBeGreaterThan(0)
    expect(checks.indexOf('b/d holds 0 of 1')).toBeLessThan(checks.indexOf('>pass<'))
  })

  it('draws faults, leaders, rates and latencies', () => {
    const page = pageOf()
    for (const words of [
      '<title>1: kill s1-a, 5.0 to 6.0 s',
      's1-b leads s1 in term 2 from 5.2 s',
      'messages per second',
      '<polyline class="slowest" points="1'
    ]) {
      expect(page).toContain(words)
    }
  })

  it('contains all parts of the report', () => {
    const done = { action: 'moveSlots', text: '8 of 8 slots moved', ok: true }
    const page = pageOf({ sealedMs: [41, 20], outcomes: [done] })
    for (const words of [
      'slots sealed for',
      '2 cores, 88 % busy',
      'first-ack',
      'leader of s1',
      'TIMEOUT 2 times',
      '8 of 8 slots moved',
      'set s1 (led by s1-a, then s1-b)',
      'message 501 of p2p/a/b'
    ]) {
      expect(page).toContain(words)
    }
  })

  it('escapes all texts, and loads nothing', () => {
    const outcomes = [{ action: 'moveSlots', text: 'refused', ok: false }]
    const errors = new Map([['TIMEOUT', 3]])
    const report = buildReport(facts({ missing: ['b holds 0 of 1'], outcomes, errors }))
    const page = reportPage(hostile(report))
    expect(page.split('&quot;&gt;&lt;img src=x').length).toBeGreaterThan(40)
    expect(page).not.toContain('<img')
    for (const one of [page, pageOf()]) {
      expect(one.replaceAll('&lt;img src=', '')).not.toMatch(/(?:src|href)=|url\(|@import|<script/)
    }
  })
})
