import { describe, expect, it } from 'vitest'
import { judgeLiveness, sparesOthers, testedKinds, type Wait, wereSetsServing } from './liveness.ts'
import type { TimedFaults } from './reachability.ts'
import { clients, dutyOf, type Faults, type Layout } from './reachability.ts'

const setOn = (...voters: string[]) => {
  return { voters, gateways: voters.slice(0, 2), logics: voters.slice(0, 2) }
}
const layout: Layout = {
  nodes: [...'abcxyz', 'arbiter'],
  sets: new Map([
    ['s1', setOn(...'abc')],
    ['s2', setOn(...'xyz')]
  ])
}
const cut = (one: string[], other = layout.nodes.filter(node => !one.includes(node))): Faults => ({
  cuts: one.flatMap(a => other.flatMap(b => [[a, b] as const, [b, a] as const]))
})

it.each<[string, Faults, string, string]>([
  ['dead arbiters', { crashed: ['arbiter'] }, 'prompt', 'prompt'],
  ['a minority of each set', { crashed: ['a'], silent: ['x'] }, 'prompt', 'prompt'],
  ['a majority of their own set', { crashed: ['a'], silent: ['c'] }, 'none', 'none'],
  ['a majority of the other set', { crashed: ['x', 'y'] }, 'prompt', 'none'],
  ['an isolated node', cut(['a']), 'prompt', 'prompt'],
  ['an isolated set', cut([...'abc']), 'prompt', 'none'],
  ['one unreachable gateway', cut(['a'], [clients]), 'prompt', 'prompt'],
  ['only unreachable gateways', cut(['a', 'b'], [clients]), 'none', 'none'],
  ['pressure in the other set', { degraded: ['z'] }, 'prompt', 'progress'],
  ['one broken link', cut(['a'], ['b']), 'prompt', 'prompt']
])('the duty within a set and across sets, with %s', (_, faults, within, across) => {
  expect(dutyOf(layout, faults, { sets: ['s1'] })).toBe(within)
  expect(dutyOf(layout, faults, { sets: ['s1', 's2'] })).toBe(across)
})

describe('with a bound of 8 s and a heartbeat of 10 s', () => {
  const timeouts = {
    electionMinMs: 250,
    linkMs: 1_500,
    retryMs: 5_000,
    heartbeatMs: 10_000,
    idleHeartbeatMs: 40_000
  }
  const period = (from: number, until: number) => ({ fromMs: from * 1e3, untilMs: until * 1e3 })
  const wait = (from: number, until: number, more: Partial<Wait> = {}): Wait => {
    return {
      kind: 'send',
      who: 'u',
      sets: ['s1'],
      outcome: 'done',
      ...period(from, until),
      ...more
    }
  }
  const late = (faults: TimedFaults[], ...waits: Wait[]): number =>
    judgeLiveness(layout, faults, waits, timeouts).overdue.length
  const minute = period(0, 60)

  it.each<[string, TimedFaults[], number, Partial<Wait>?]>([
    ['a crash', [{ crashed: ['a'], ...minute }], 9],
    ['a crash that may lose a push', [{ crashed: ['a'], ...minute }], 19, { kind: 'delivery' }],
    ['a silent router', [{ silent: ['c'], ...minute }], 9],
    ['a silent gateway', [{ silent: ['a'], ...minute }], 19],
    ['a silent gateway, for a back end', [{ silent: ['a'], ...minute }], 9, { backend: 'b0' }],
    ['a silent gateway of a receiver', [{ silent: ['a'], ...minute }], 49, { kind: 'delivery' }],
    ['faults elsewhere', [{ silent: ['arbiter', ...'xyz'], ...period(2, 5) }], 9],
    ['a further failover', [{ crashed: ['a'], ...period(5, 60) }], 12],
    ['an outage of the set', [{ crashed: ['a', 'b'], ...minute }], 78],
    ['a start while another set runs', [{ crashed: [...'abc'], ...period(0, 5) }], 23],
    [
      'a start of a majority alone',
      [
        { crashed: [...'ab'], ...period(0, 5) },
        { crashed: [...'xyz'], ...minute }
      ],
      23
    ],
    [
      'a start of the whole set alone',
      [
        { crashed: [...'abc'], ...period(0, 5) },
        { crashed: [...'xyz'], ...minute }
      ],
      78
    ]
  ])('limits a wait during %s', (_, faults, last, more = {}) => {
    expect(late(faults, wait(1, last, more))).toBe(0)
    expect(late(faults, wait(1, last + 0.1, more))).toBe(1)
  })

  it.each<[Faults, number, string]>([
    [{ crashed: ['a'] }, 9, ''],
    [{ crashed: ['a'] }, 10, 'send lookup'],
    [{ crashed: ['a'] }, 20, 'send delivery lookup'],
    [{ silent: ['a'] }, 10, 'lookup'],
    [{ silent: ['a'] }, 20, 'send lookup'],
    [{ degraded: ['a'] }, 10, ''],
    [{ crashed: [...'abc'] }, 10, 'send delivery lookup'],
    [{ crashed: [...'abcxyz'] }, 60, '']
  ])('%j for %d s tests "%s"', (fault, seconds, kinds) => {
    const waits = [['s1'], ['s2']].flatMap(sets => [
      wait(1, 1, { sets }),
      wait(1, 1, { sets, kind: 'delivery' }),
      wait(1, 1, { sets, kind: 'lookup', backend: 'b0' }),
      wait(-1, -1, { sets, kind: 'read' })
    ])
    const [tested] = testedKinds(layout, [{ ...fault, ...period(0, seconds) }], waits, timeouts)
    expect(tested!.join(' ')).toBe(kinds)
  })

  it('requires only progress under pressure', () => {
    const faults = [{ degraded: ['a'], ...minute }]
    expect(late(faults, wait(1, 30), wait(14, 15))).toBe(0)
    expect(late(faults, wait(1, 30))).toBe(1)
  })

  it('counts consecutive errors as one wait, unless a success or a fault separates them', () => {
    const errors = [1, 10].map(from => wait(from, from, { outcome: 'failed' }))
    expect(late([], ...errors)).toBe(1)
    expect(late([], ...errors, wait(5, 5))).toBe(0)
    expect(late([{ crashed: ['a'], ...period(9.5, 60) }], ...errors)).toBe(0)
  })

  it.each<[string, TimedFaults[], number, number]>([
    ['without a fault', [], 1, 1],
    ['during a failover', [{ crashed: ['a'], ...minute }], 8, 0],
    ['after a failover', [{ crashed: ['a'], ...minute }], 8.1, 1],
    ['after a restart', [{ crashed: ['a'], ...minute }], 68, 0],
    ['during a failover elsewhere', [{ crashed: ['x'], ...minute }], 1, 1],
    ['before a silent gateway is noticed', [{ silent: ['a'], ...minute }], 18, 0],
    ['after a silent gateway is noticed', [{ silent: ['a'], ...minute }], 18.1, 1],
    ['without a majority', [{ crashed: ['a', 'b'], ...minute }], 50, 0],
    ['soon after an outage', [{ crashed: ['a', 'b'], ...minute }], 78, 0],
    ['under pressure', [{ degraded: ['a'], ...minute }], 50, 0]
  ])('judges one error between successes %s', (_, faults, at, count) => {
    const waits = [wait(at - 1, at - 1), wait(at, at, { outcome: 'failed' }), wait(at + 1, at + 1)]
    expect(judgeLiveness(layout, faults, waits, timeouts).failed).toHaveLength(count)
  })

  it('takes only prompt sends in the same sets as evidence of service', () => {
    const failed = wait(10, 12, { kind: 'lookup', outcome: 'failed' })
    const elsewhere = wait(10, 15, { sets: ['s1', 's2'] })
    expect(wereSetsServing(failed, [wait(11, 11.1), elsewhere])).toBe(true)
    expect(wereSetsServing(failed, [wait(11, 11.1), wait(10, 12)])).toBe(false)
    expect(wereSetsServing(failed, [wait(9.5, 9.6), elsewhere])).toBe(false)
  })
})

it.each([
  ['are prompt', 20, 100, true],
  ['are slow too', 20, 3_000, false],
  ['stop too', 6, 100, false]
])('compares a late request with others that %s', (_, count, tookMs, spares) => {
  const waits = Array.from({ length: count }, (_, i) => {
    const times = { fromMs: 1_000 * i, untilMs: 1_000 * i + tookMs }
    return { kind: 'send', who: 'ann', sets: ['s1'], outcome: 'done', ...times } as const
  })
  const late = {
    wait: waits[0]!,
    duty: 'prompt',
    fromMs: 0,
    untilMs: 20_000,
    limitMs: 8_000
  } as const
  expect(sparesOthers(late, waits)).toBe(spares)
})
