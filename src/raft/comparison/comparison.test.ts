import { Prng } from '@ringset/base'
import { describe, expect, it } from 'vitest'
import { groupRaftConfig, ReplicaGroup } from '../testing/replica-group.ts'
import type { KeyRange, RangeCheck } from './comparison-api.ts'
import { passesKey } from './comparison-codec.ts'

const turnMs = 120 * groupRaftConfig.electionTicks * 10
const texts = (count: number): string[] => Array.from({ length: count }, (_, at) => `text ${at}`)

function filledGroup(options: ConstructorParameters<typeof ReplicaGroup>[0] = {}): ReplicaGroup {
  const group = new ReplicaGroup({ trim: { trailingEntries: 20, trailingBytes: 1e6 }, ...options })
  group.write(texts(100))
  group.pass(1_000)
  return group
}

/** Changes a stored row behind the replica's back. */
function tamper(group: ReplicaGroup, id: number, key: string, text: string | undefined): void {
  const rows = new Map([[key, text === undefined ? undefined : Buffer.from(text)]])
  group.crash(id, 1_000)
  const store = group.node(id).disk.group('g')
  store.write({ rows, applied: store.recovered.applied, sync: true }, () => {})
  group.crash(id, 1_000)
  group.start(id)
  group.passUntil(() => !group.replica(id).status().quarantined)
}

function lead(group: ReplicaGroup, id: number): void {
  group.pass(500)
  group.leader().replica!.handOverLeadership(id)
  group.passUntil(() => group.replica(id).leading())
}

const passes = (group: ReplicaGroup) => group.leader().replica!.comparison()

function compare(group: ReplicaGroup, chosen?: number) {
  const number = group.leader().replica!.compare(undefined, chosen)!
  group.passUntil(() => {
    group.leader().replica!.compare(number, chosen)
    return (passes(group).last?.number ?? 0) >= number
  }, 60_000)
  return passes(group).last!
}

const rowOf = (group: ReplicaGroup, id: number, key: string) =>
  group.replica(id).getRow(key)?.toString()

const faults = {
  changed: ['entry/50', 'wrong'],
  added: ['entry/50x', 'wrong'],
  removed: ['entry/50', undefined],
  'added after the last row': ['zzz', ''],
  'added before the first row': ['a', 'wrong']
} as const

describe.each(['follower', 'leader'])('a wrong row on a %s', role => {
  it.each(Object.entries(faults))('is found, kept and repaired: %s', (_, [key, text]) => {
    const group = filledGroup()
    const right = rowOf(group, 1, key)
    tamper(group, 3, key, text)
    lead(group, role === 'leader' ? 3 : 1)

    expect(compare(group)).toMatchObject({ differingRows: 1, outvoted: [{ id: 3 }], missed: [] })
    expect(group.kept.flatMap(({ rows }) => rows.map(row => row.key))).toEqual([key])
    const kept = [...group.kept[0]!.rows[0]!.values].map(([id, value]) => [id, value?.toString()])
    expect(kept).toEqual([
      [1, right],
      [2, right],
      [3, text]
    ])
    group.pass(100)
    expect(group.leader().id).not.toBe(3)

    group.passUntil(() => {
      group.write(['traffic'])
      return passes(group).last!.differingRows === 0
    }, 3 * turnMs)
    expect(rowOf(group, 3, key)).toBe(right)
    expect(passes(group)).toMatchObject({ last: { missed: [] }, lastDiffering: { number: 1 } })
    expect(group.replica(3).comparison().isOutvoted).toBe(false)
  })
})

describe('an outvoted replica', () => {
  function withOutvoted(): ReplicaGroup {
    const group = filledGroup()
    tamper(group, 3, 'entry/50', 'wrong')
    lead(group, 1)
    compare(group)
    group.pass(100)
    return group
  }

  it('is not rebuilt while the group needs it, and stays outvoted after a restart', () => {
    const group = withOutvoted()
    group.crash(2)
    group.pass(1_000)
    group.crash(3, 1_000)
    group.start(3)
    group.pass(3 * turnMs)
    group.write(['still served'])
    expect(rowOf(group, 3, 'entry/50')).toBe('wrong')
    expect(group.replica(3).comparison().isOutvoted).toBe(true)
    group.start(2)
    group.passUntil(() => rowOf(group, 3, 'entry/50') === 'text 48', 3 * turnMs)
  })

  it.each([true, false])('stays outvoted after a pass without it; extended: %s', isExtended => {
    const group = filledGroup()
    group.isExtended = isExtended
    tamper(group, 3, 'entry/50', 'wrong')
    lead(group, 1)
    compare(group)
    group.crash(3, 1_000)
    const covered = isExtended ? [1, 2] : []
    expect(compare(group)).toMatchObject({ differingRows: 0, missed: [3], covered })
    group.pass(1_000)
    group.crash(1, 1_000)
    group.start(1)
    expect(passes(group)).toMatchObject({ outvoted: [3], isDiffering: true })
    group.lose = ({ type }) => type === 'compareAgain'
    group.start(3)
    group.pass(1_000)
    expect(group.replica(3).comparison().isOutvoted).toBe(true)
    group.heal()
    group.passUntil(() => !passes(group).isDiffering, 3 * turnMs)
    expect(rowOf(group, 3, 'entry/50')).toBe('text 48')
  })

  it('is cleared by a pass that finds it equal', () => {
    const group = withOutvoted()
    tamper(group, 3, 'entry/50', 'text 48')
    expect(compare(group)).toMatchObject({ outvoted: [], covered: [1, 2, 3] })
  })

  it('is forgotten once it is removed', () => {
    const group = withOutvoted()
    group.crash(3)
    group.replica(1).changeMembers({ voters: [1, 2], learners: [] })
    group.passUntil(() => !passes(group).isDiffering)
    expect(passes(group).last).toMatchObject({ outvoted: [], covered: [1, 2], missed: [] })
  })

  it('serves a backup if no better replica can lead', () => {
    const group = filledGroup()
    for (const id of [2, 3]) tamper(group, id, 'entry/50', `wrong ${id}`)
    lead(group, 1)
    compare(group, 1)
    group.pass(100)
    group.crash(1)
    group.pass(2_000)
    expect(passes(group).isOutvoted).toBe(true)
    let source: unknown
    group.leader().replica!.openSnapshot(opened => (source = opened))
    group.passUntil(() => source !== undefined)
  })

  it('gives no snapshot to a follower or a backup while it has to lead', () => {
    const group = withOutvoted()
    group.crash(2)
    group.write(texts(100))
    group.pass(1_000)
    group.crash(1)
    group.start(2)
    group.passUntil(() => group.replica(3).status().role === 'leader')
    let source: unknown = 'not called'
    group.replica(3).openSnapshot(opened => (source = opened))
    group.pass(5_000)
    expect(source).toBeUndefined()
    expect(group.replica(2).status().applied).toBeLessThan(group.replica(3).status().applied)
    expect(rowOf(group, 2, 'entry/50')).toBe('text 48')
  })

  it('keeps its log until a majority without it has every entry, and votes if its leader dies', () => {
    const group = withOutvoted()
    group.lose = ({ type, to }) => type === 'append' && to === 2
    group.write(['only on 1 and 3'])
    const { lastIndex } = group.replica(1).status()
    // The leader takes replica 2 for healthy, because it answers heartbeats.
    group.alter = message =>
      message.type === 'heartbeat' && message.to === 3 ? { ...message, mayRepair: true } : message
    group.passUntil(() => group.replica(3).status().quarantined)
    group.pass(1_000)
    group.crash(1)
    group.heal()
    group.alter = message => message
    group.write(['after the failover'])
    expect(rowOf(group, 2, `entry/${lastIndex}`)).toBe('only on 1 and 3')
  })

  it('has all its differing rows kept before the rebuild, however many they are', () => {
    const group = filledGroup()
    const keys = [...texts(40).map(text => `entry/7/${text}`), 'entry/10', 'entry/99']
    for (const key of keys) tamper(group, 3, key, 'x'.repeat(100))
    expect(compare(group).differingRows).toBe(keys.length)
    expect(group.kept.flatMap(({ rows }) => rows.map(row => row.key)).sort()).toEqual(keys.sort())
  })
})

describe('nothing is overwritten', () => {
  function expectUnchanged(group: ReplicaGroup): void {
    group.pass(3 * turnMs)
    group.write(['still served'])
    expect(rowOf(group, 3, 'entry/50')).toBe('wrong')
  }

  it('if any row has no majority', () => {
    const group = filledGroup()
    tamper(group, 3, 'entry/50', 'wrong')
    tamper(group, 2, 'entry/90', 'one')
    tamper(group, 3, 'entry/90', 'another')
    expect(compare(group)).toMatchObject({ differingRows: 2, undecidedRows: 1 })
    expectUnchanged(group)
  })

  it('if the rows could not be kept', () => {
    const group = filledGroup()
    tamper(group, 3, 'entry/50', 'wrong')
    group.isFull = true
    expect(compare(group)).toMatchObject({ undecidedRows: 1, keptBy: [] })
    expectUnchanged(group)
  })

  it('if every voter is wrong somewhere, and then all of them may lead', () => {
    const group = filledGroup()
    for (const id of [1, 2, 3]) tamper(group, id, `entry/${20 + 10 * id}`, 'wrong')
    expect(compare(group).outvoted).toHaveLength(3)
    expectUnchanged(group)
    expect(passes(group).isOutvoted).toBe(false)
  })

  it('until an absent replica has returned to decide', () => {
    const group = filledGroup()
    tamper(group, 3, 'entry/50', 'wrong')
    group.crash(2)
    expect(compare(group)).toMatchObject({ undecidedRows: 1, outvoted: [], missed: [2] })
    expectUnchanged(group)
    group.start(2)
    group.passUntil(() => rowOf(group, 3, 'entry/50') === 'text 48', 3 * turnMs)
  })
})

describe('a dispute without a majority', () => {
  /** Replicas 1 and 3 disagree, and 2 is down and too far behind for the log. */
  function withDispute(): ReplicaGroup {
    const group = filledGroup()
    tamper(group, 3, 'entry/50', 'wrong')
    lead(group, 1)
    group.crash(2)
    group.write(texts(100))
    group.pass(1_000)
    expect(compare(group).disputed).toMatchObject([{ id: 1 }, { id: 3 }])
    return group
  }

  const hasCaughtUp = (group: ReplicaGroup): boolean =>
    group.replica(2).status().applied === group.replica(1).status().lastIndex

  it('is not settled by a snapshot', () => {
    const group = withDispute()
    group.start(2)
    group.pass(5_000)
    expect(hasCaughtUp(group)).toBe(false)
    compare(group, 1)
    group.passUntil(() => !passes(group).isDiffering, 3 * turnMs)
    expect([1, 2, 3].map(id => rowOf(group, id, 'entry/50'))).toEqual(Array(3).fill('text 48'))
  })

  it('can be settled although the choice cannot be committed without a snapshot', () => {
    const group = withDispute()
    group.start(2)
    group.crash(3)
    group.pass(2_000)
    expect(hasCaughtUp(group)).toBe(false)
    group.replica(1).compare(undefined, 1)
    group.passUntil(() => hasCaughtUp(group))
  })

  it('stays open for a party that the next pass misses', () => {
    const group = filledGroup()
    tamper(group, 3, 'entry/50', 'wrong')
    group.crash(2)
    compare(group)
    group.lose = ({ type }) => type === 'compareAgain'
    group.start(2)
    group.pass(1_000)
    group.crash(3, 1_000)
    expect(compare(group)).toMatchObject({ differingRows: 0, disputed: [{ id: 3 }] })
  })

  it('ends with the rows of the chosen replica everywhere, and all versions kept', () => {
    const group = filledGroup()
    for (const id of [1, 2, 3]) tamper(group, id, `entry/${20 + 10 * id}`, 'wrong')
    lead(group, 1)
    compare(group)
    expect(passes(group).isDisputed).toBe(true)
    expect(compare(group, 2)).toMatchObject({ chosen: 2, undecidedRows: 0 })
    group.passUntil(() => !passes(group).isDiffering, 4 * turnMs)
    for (const id of [1, 2, 3]) {
      const rows = [30, 40, 50].map(index => rowOf(group, id, `entry/${index}`))
      expect(rows).toEqual(['text 28', 'wrong', 'text 48'])
    }
    expect(group.kept.some(({ rows }) => rows.some(({ key }) => key === 'entry/40'))).toBe(true)
    expect(passes(group).last!.chosen).toBe(0)
  })
})

describe('a range check', () => {
  const ranges = [
    { after: 'entry/70', through: 'entry/99' },
    { after: 'entry/20', through: 'entry/55' }
  ]

  function check(group: ReplicaGroup, asked: readonly KeyRange[] = ranges): RangeCheck {
    let result: RangeCheck | undefined
    group.leader().replica!.checkRanges(asked, given => (result = given))
    group.settle()
    group.passUntil(() => result !== undefined)
    return result!.outcome === 'equal' && result!.rest.length > 0
      ? check(group, result!.rest)
      : result!
  }

  it('ignores other rows, and does not wait for the heartbeat of a thrifty leader', () => {
    const group = filledGroup({ thrifty: true })
    for (const key of ['entry/20', 'entry/60']) tamper(group, 3, key, 'wrong')
    lead(group, 1)
    group.write(['one follower is now spare'])
    const startMs = group.nowMs
    expect(check(group)).toEqual({ outcome: 'equal', rest: [], missed: [] })
    expect(group.nowMs - startMs).toBeLessThan(groupRaftConfig.heartbeatTicks * 10)
  })

  it.each([
    [1, 'entry/99', 'wrong'],
    [3, 'entry/21', undefined],
    [3, 'entry/50x', 'x'.repeat(400)]
  ])('finds a difference on replica %i in %s, and starts a pass', (id, key, text) => {
    const group = filledGroup()
    tamper(group, id, key, text)
    lead(group, 1)
    expect(check(group).outcome).toBe('differing')
    group.passUntil(() => passes(group).last !== undefined && group.leader().id !== id)
    expect(passes(group).outvoted).toEqual([id])
    expect(check(group).outcome).toBe('equal')
  })

  it('waits once for a replica that does not answer, and needs a majority', () => {
    const group = filledGroup()
    lead(group, 1)
    group.lose = ({ type, from }) => type === 'compareAnswer' && from === 3
    const startMs = group.nowMs
    expect(check(group)).toMatchObject({ outcome: 'equal', missed: [3] })
    expect(group.nowMs - startMs).toBeLessThan(1_100)
    group.lose = ({ type }) => type === 'compareAnswer'
    expect(check(group).outcome).toBe('unanswered')
  })
})

describe('until all replicas know the extension', () => {
  it('a pass stores the released bytes, and a range check logs nothing', () => {
    const group = filledGroup()
    group.isExtended = false
    tamper(group, 3, 'entry/50', 'wrong')
    group.crash(2)
    compare(group)
    const leader = group.leader().replica!
    // The row ends with `keptBy` of the last pass that has found a difference.
    expect([...leader.getRow(passesKey)!.subarray(-2)]).toEqual([1, group.leader().id])
    const { lastIndex } = leader.status()
    let result: RangeCheck | undefined
    leader.checkRanges([{ after: 'a', through: 'b' }], given => (result = given))
    expect([result?.outcome, leader.status().lastIndex]).toEqual(['differing', lastIndex])
  })
})

describe('a background pass', () => {
  const compareMs = 100_000

  it('begins once in each period, and continues under a new leader', () => {
    const group = filledGroup({ compareMs })
    group.passUntil(() => passes(group).last !== undefined)
    const { startedMs, rows } = passes(group).last!
    group.passUntil(() => Boolean(passes(group).running?.after), compareMs)
    expect(passes(group).running!.startedMs - startedMs).toBeGreaterThanOrEqual(compareMs)
    lead(group, group.follower().id)
    group.passUntil(() => passes(group).running === undefined)
    expect(passes(group).last).toMatchObject({ number: 2, rows, differingRows: 0 })
    // The entries, the checksum, the lineage and the passes themselves.
    expect(rows).toBe(103)
  })

  it.each([1, 2, 3, 4, 5])('finds no difference under traffic, loss and crashes: seed %i', seed => {
    const random = new Prng(seed, 'faults')
    const group = filledGroup({ seed, compareMs: 1_000, thrifty: seed % 2 === 0 })
    group.lose = () => random.below(50) === 0
    for (let step = 0; step < 1_500; step++) {
      const { id, replica } = group.nodes[random.below(3)]!
      if (replica === undefined) group.start(id)
      else if (random.below(150) === 0) group.crash(id, random.below(3))
      else group.propose(id, `step ${step}`, () => {})
      group.pass(20)
    }
    for (const { id, replica } of group.nodes) if (replica === undefined) group.start(id)
    group.heal()
    expect(compare(group).number).toBeGreaterThan(3)
    expect(group.kept).toEqual([])
  })
})
