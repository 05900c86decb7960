import { describe, expect, it } from 'vitest'
import { ReplicaGroup } from '../testing/replica-group.ts'
import { isFromLeader } from '../types.ts'
import { branchesKept, isIdle, type LogLineage, refoundingIndex, relationOf } from './lineage.ts'

const all = [1, 2, 3]

class Group extends ReplicaGroup {
  /**
   * Stops all replicas.
   * @returns a function that restarts the given replicas from copies of their current disks.
   */
  coldCopy(): (...ids: number[]) => void {
    this.pass(2_000)
    for (const id of all) this.crash(id, Number.POSITIVE_INFINITY)
    const disks = this.nodes.map(({ disk }) => disk.copy())
    return (...ids) => {
      for (const id of ids) {
        this.replaceDisk(id, disks[id - 1]!.copy())
        this.start(id)
      }
      this.pass(1_500)
    }
  }

  get hasLeader(): boolean {
    return this.nodes.some(({ replica }) => replica?.leading())
  }

  sum(id: number): string {
    return this.rows(id, 0)[0]!
  }
}

/**
 * Replica 3 has one history and is down. The others run a different history with the same terms.
 */
function forked(newestEntries: number, olderEntries: number) {
  const group = new Group()
  group.write(['common'])
  const startStale = group.coldCopy()
  startStale(...all)
  group.write(Array(newestEntries).fill('newest'))
  const newestSum = group.sum(group.leader().id)
  const startNewest = group.coldCopy()
  startStale(1, 2)
  group.write(Array(olderEntries).fill('older'))
  group.pass(2_000)
  return { group, startNewest, newestSum, olderSum: group.sum(1) }
}

describe('replicas with two histories', () => {
  it.each([
    [5, 12],
    [12, 5],
    [5, 5],
    [5, 0]
  ])('halt, and keep %i and %i entries', (newest, older) => {
    const { group, startNewest, newestSum, olderSum } = forked(newest, older)
    startNewest(3)
    expect(group.hasLeader).toBe(false)
    expect(all.map(id => group.replica(id).lineage().rivals)).toEqual([[3], [3], [1, 2]])
    expect(all.map(id => group.sum(id))).toEqual([olderSum, olderSum, newestSum])
  })

  it('stay halted after a restart without the rival', () => {
    const { group, startNewest } = forked(5, 12)
    startNewest(3)
    group.coldCopy()(1, 2)
    expect(group.hasLeader).toBe(false)
  })

  it('continue when the newest disks are put back', () => {
    const { group, startNewest, newestSum } = forked(5, 12)
    startNewest(3)
    startNewest(1, 2)
    expect(group.sum(group.leader().id)).toBe(newestSum)
    expect(group.replica(3).lineage().rivals).toEqual([])
  })

  it.each([1, 3])('all get the history of replica %i, which no copy halts again', chosen => {
    const { group, startNewest } = forked(5, 12)
    startNewest(3)
    const startHalted = group.coldCopy()
    startHalted(...all)
    const learners = all.filter(id => id !== chosen)
    const request = { learners, term: 0, index: refoundingIndex(20), keepsTail: true }
    group.replica(chosen).refound({ ...request, data: () => Buffer.from('again') }, () => {})
    group.pass(1_500)
    group.replica(chosen).changeMembers({ voters: all, learners: [] })
    group.pass(500)
    startHalted(4 - chosen)
    group.write(['after'])
    group.pass(1_500)
    const texts = all.map(id => group.replica(id).getRow('entry/6')?.toString())
    expect(texts).toEqual(Array(3).fill(chosen === 3 ? 'newest' : 'older'))
    expect(new Set(all.map(id => group.sum(id))).size).toBe(1)
    expect(all.some(id => group.replica(id).status().quarantined)).toBe(false)
  })
})

describe('a stale replica that has elected itself', () => {
  /** Replica 1 starts in isolation, from a disk that predates the growth of its group. */
  function stale(texts: readonly string[], trailingEntries = 1_000): Group {
    const group = new Group({ founders: [1], trim: { trailingEntries, trailingBytes: 1 << 20 } })
    group.write(['common'])
    const startStale = group.coldCopy()
    startStale(...all)
    for (const voters of [[1], all]) {
      group.replica(1).changeMembers({ voters, learners: all.slice(voters.length) })
      group.pass(1_000)
    }
    group.write(Array(20).fill('newest'))
    group.crash(1)
    group.cut(1)
    startStale(1)
    expect(group.replica(1).leading()).toBe(true)
    for (const text of texts) group.propose(1, text, () => {})
    group.pass(2_000)
    return group
  }

  it.each([
    [0, 1_000],
    [100, 1_000],
    [100, 2]
  ])('yields after %i entries of housekeeping, with logs of %i entries', (count, kept) => {
    const group = stale(Array(count).fill('housekeeping'), kept)
    const sum = group.sum(2)
    group.heal()
    group.pass(2_000)
    expect(all.map(id => group.sum(id))).toEqual([sum, sum, sum])
    group.crash(3)
    group.write(['with the vote of replica 1'])
  })

  it('does not halt the others if it is switched off at the first contact', () => {
    const group = stale(['housekeeping'])
    group.lose = message => message.to === 1 && isFromLeader(message)
    const { id } = group.leader(1)
    const { branches, ...lineage } = group.replica(id).lineage()
    const sender = {
      from: id,
      term: 0,
      branch: branches.at(-1)!.id,
      lineage: { ...lineage, branches }
    }
    group.replica(1).step({ type: 'lineage', to: 1, wantsAnswer: true, ...sender })
    group.pass(2_000)
    expect(group.replica(1).lineage().rivals).not.toEqual([])
    group.heal()
    group.crash(1)
    group.write(['after'])
  })

  it('is a fork after one change, even if a restart and housekeeping follow', () => {
    const group = stale(['change', 'housekeeping'])
    const sum = group.sum(1)
    group.coldCopy()(...all)
    group.heal()
    group.pass(2_000)
    expect([group.hasLeader, group.sum(1)]).toEqual([false, sum])
  })
})

it.each([0, 5])('an idle replica yields to a stale majority with %i changes', changes => {
  const { group, startNewest, olderSum } = forked(0, changes)
  startNewest(3)
  group.pass(1_000)
  expect(group.sum(3)).toBe(olderSum)
  group.crash(1)
  group.write(['with the vote of replica 3'])
})

describe('the relation of two logs', () => {
  /** Builds a lineage in which each branch has ten entries, and the nth branch has term n. */
  const log = (ids: number[], commit = 10 * ids.length): LogLineage => {
    const branches = ids.map((id, at) => ({ id, term: at + 1, firstIndex: 10 * at + 1 }))
    return {
      branches: branches.slice(-branchesKept),
      commit,
      lastIndex: 10 * ids.length,
      refoundedAt: 0
    }
  }
  const many = Array.from({ length: 2 * branchesKept }, (_, at) => at + 1)

  it('is idle only if the fork and the last change are known', () => {
    const idle = (ids: number[], lastChangeIndex?: number) => ({ ...log(ids), lastChangeIndex })
    expect(isIdle(idle([1, 998], 10), log([1, 2]))).toBe(true)
    expect(isIdle(idle([1, 998], 11), log([1, 2]))).toBe(false)
    expect(isIdle(idle([1, 998]), log([1, 2]))).toBe(false)
    expect(isIdle(idle([1, 998], 15), log(many))).toBe(false)
  })

  it.each([
    ['a prefix', log([1]), log([1, 2]), 'compatible'],
    ['an empty log', log([]), log([1, 2]), 'compatible'],
    ['an uncommitted tail', { ...log([1]), lastIndex: 15 }, log([1, 2]), 'compatible'],
    ['a committed tail', { ...log([1], 11), lastIndex: 15 }, log([1, 2]), 'diverged'],
    ['an uncommitted branch of the same term', log([1, 3], 10), log([1, 2]), 'diverged'],
    ['a group that was founded again', log([3]), log([1, 2]), 'diverged'],
    ['a log before the remembered branches', log([1, 2]), log(many), 'compatible'],
    ['a fork after many branches', log([...many, 998]), log([...many, 999]), 'diverged']
  ])('with %s', (_, a, b, relation) => {
    expect([relationOf(a, b), relationOf(b, a)]).toEqual([relation, relation])
  })
})
