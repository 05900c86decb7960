import { Prng } from '@ringset/base'
import { uint } from '@ringset/base/encoding'
import { describe, expect, it } from 'vitest'
import { passesKey } from '../comparison/comparison-codec.ts'
import { damagedKey, decodeStored, encodeRow, rowDamage } from '../replica/row-format.ts'
import type { LiveRow, Rows, StateMachine } from '../replica/state-machine.ts'
import { MemoryDisk } from '../storage/memory/memory-store.ts'
import { groupRaftConfig, ReplicaGroup } from '../testing/replica-group.ts'
import { markedKeys, marksKey } from './marks.ts'

const turnMs = 120 * groupRaftConfig.electionTicks * 10
const format = { name: 'count', version: 1, codec: uint() } as const
const garbage = Buffer.from([1])

/**
 * An entry names a counter to increase. Like a router, the machine first changes another row in
 * place, which is encoded only when it is written.
 */
class Counters implements StateMachine {
  #total: (LiveRow & { count: number }) | undefined

  apply(_index: number, data: Buffer, rows: Rows): unknown[] {
    const read = (key: string): number => countIn(rows.get(key), key)
    const total = this.#total ?? {
      count: read('total'),
      encode: (): Buffer => encodeRow(format, total.count)
    }
    this.#total = total
    total.count++
    rows.put('total', total)
    const key = data.toString()
    try {
      rows.put(key, encodeRow(format, read(key) + 1))
      return ['counted']
    } catch (error) {
      if (!markedKeys(rows).includes(damagedKey(error)!)) throw error
      total.count--
      return ['refused']
    }
  }

  reset(): void {
    this.#total = undefined
  }
}

const countIn = (row: Buffer | undefined, key: string): number =>
  row === undefined ? 0 : decodeStored(format, key, row)

class World extends ReplicaGroup {
  /** Starts with the counters `a`, `b` and `c` at 1, of which `a` is garbled on some replicas. */
  constructor(damaged: number[], options: ConstructorParameters<typeof ReplicaGroup>[0] = {}) {
    super({ machine: () => new Counters(), ...options })
    this.write(['a', 'b', 'c'])
    this.pass(1_000)
    for (const id of damaged) this.garble(id, 'a')
  }

  garble(id: number, key: string): void {
    this.tamper(id, new Map([[key, garbage]]))
    this.passUntil(() => !this.replica(id).status().quarantined)
  }

  lead(id: number): void {
    this.pass(500)
    this.leader().replica!.handOverLeadership(id)
    this.passUntil(() => this.replica(id).leading())
  }

  count(key: string): unknown {
    let result: unknown
    this.propose(this.leader().id, key, outcome => {
      result = outcome === 'lost' ? outcome : outcome.results[0]
    })
    this.passUntil(() => result !== undefined)
    return result
  }

  counts(id: number): unknown[] {
    return ['a', 'b', 'total'].map(key => {
      const row = this.replica(id).getRow(key)
      return row?.equals(garbage) ? 'garbled' : countIn(row, key)
    })
  }

  isStalled(id: number): boolean {
    return this.replica(id).damage().stalledAt > 0
  }

  isMarked(id: number): boolean {
    return this.replica(id).getRow(marksKey) !== undefined
  }

  expectCounts(expected: unknown[], ids = [1, 2, 3]): void {
    this.leader()
    this.pass(1_000)
    expect(ids.map(id => this.counts(id))).toEqual(ids.map(() => expected))
    expect(ids.filter(id => this.isStalled(id))).toEqual([])
  }
}

describe('a row that is damaged on one replica', () => {
  it.each([
    ['follower', 1, 'counted'],
    ['leader', 3, 'lost']
  ])('stalls a %s, which is rebuilt after its row was kept', (_, leader, outcome) => {
    const world = new World([3])
    world.lead(leader)
    world.write(['b'])
    expect(world.count('a')).toBe(outcome)
    world.write(['b'])
    expect(world.leader().id).not.toBe(3)
    world.pass(1_000)
    expect(world.isStalled(3)).toBe(true)
    expect(world.counts(3), 'only the failed entry is undone').toEqual(['garbled', 2, 4])

    world.passUntil(() => !world.isStalled(3), 3 * turnMs)
    expect(world.kept.flatMap(({ rows }) => rows)).toEqual([
      { key: 'a', values: new Map([[3, garbage]]), outvoted: [3] }
    ])
    world.expectCounts([2, 3, 6])
    expect(world.isMarked(1)).toBe(false)
  })

  it('is not overwritten if it cannot be kept, or while no majority contradicts it', () => {
    const world = new World([3])
    world.lead(1)
    world.isFull = true
    world.write(['a'])
    world.pass(3 * turnMs)
    expect(world.isStalled(3)).toBe(true)
    world.isFull = false
    world.crash(2)
    world.crash(3, 1_000)
    world.start(3)
    world.pass(3 * turnMs)
    world.write(['b'])
    expect([world.kept, world.counts(3)]).toEqual([[], ['garbled', 1, 3]])
  })

  it('only costs the leadership while older programs may run', () => {
    const world = new World([3])
    world.settlesDamage = false
    world.lose = ({ type }) => {
      expect(type).not.toMatch(/^stall/)
      return false
    }
    world.lead(3)
    expect(world.count('a')).toBe('lost')
    world.write(['b'])
    world.pass(2 * turnMs)
    expect(world.isStalled(3)).toBe(true)
    world.heal()
    world.settlesDamage = true
    world.passUntil(() => !world.isStalled(3), 3 * turnMs)
    world.expectCounts([2, 2, 5])
  })
})

describe('a row that is damaged on a majority', () => {
  it('is marked on all replicas, and only its commands are refused', () => {
    const world = new World([1, 2, 3])
    const { id } = world.leader()
    for (const key of ['b', 'a', 'b']) world.propose(id, key, () => {})
    world.passUntil(() => [1, 2, 3].every(id => world.isMarked(id)))
    world.expectCounts(['garbled', 3, 5])
    const term = world.leader().replica!.term()
    expect([world.count('a'), world.count('b')]).toEqual(['refused', 'counted'])
    expect(world.leader().replica!.term()).toBe(term)

    world.crash(2)
    world.replaceDisk(2, new MemoryDisk())
    world.start(2)
    world.pass(2_000)
    world.expectCounts(['garbled', 4, 6])
  })

  it('is marked by an only replica, which keeps the other entries that it replays', () => {
    const world = new World([], { founders: [1] })
    world.write(['b', 'a', 'b'])
    world.garble(1, 'a')
    world.expectCounts(['garbled', 3, 5], [1])
    expect(world.count('a')).toBe('refused')
  })

  it('is marked after a restart of all replicas, with a change of the members behind it', () => {
    const world = new World([1, 2, 3])
    world.settlesDamage = false
    world.lose = ({ to }) => to === 4
    const { id, replica } = world.leader()
    world.propose(id, 'a', () => {})
    expect(replica!.changeMembers({ voters: [1, 2, 3], learners: [4] })).toBeUndefined()
    world.passUntil(() => [1, 2, 3].every(id => world.isStalled(id)))
    world.pass(1_000)
    for (const id of [1, 2, 3]) world.crash(id, 1_000)
    world.settlesDamage = true
    for (const id of [1, 2, 3]) world.start(id)
    world.passUntil(() => [1, 2, 3].every(id => world.isMarked(id)))
    expect([world.count('a'), world.count('b')]).toEqual(['refused', 'counted'])
    expect(world.leader().replica!.status().membership.learners).toEqual([4])
  })

  it.each([1, 3])('is served by the replica that has it, if replica %i leads at first', leader => {
    const world = new World([1, 2])
    world.lead(leader)
    world.count('a')
    expect([world.count('a'), world.leader().id]).toEqual(['counted', 3])
    world.pass(2 * turnMs)
    expect([1, 2].map(id => world.counts(id)[0])).toEqual(['garbled', 'garbled'])

    // The acknowledged entries survive an outage of that replica.
    world.crash(3, 1_000)
    world.pass(turnMs)
    expect([world.isMarked(1), world.isMarked(2)]).toEqual([false, false])
    world.start(3)
    world.leader()

    // The operator replaces one replica, which gives the row a majority.
    world.crash(2)
    world.replaceDisk(2, new MemoryDisk())
    world.start(2)
    world.passUntil(() => !world.isStalled(1), 3 * turnMs)
    world.expectCounts([3, 1, 5])
  })

  it('is marked without a silent replica, whose version is kept before it is rebuilt', () => {
    const world = new World([1, 2])
    world.lead(1)
    world.crash(3, 1_000)
    expect(world.count('a')).toBe('lost')
    world.write(['b'])
    world.start(3)
    world.passUntil(() => world.isStalled(3))
    world.passUntil(() => !world.isStalled(3), 3 * turnMs)
    expect(world.kept[0]!.rows[0]!.values).toEqual(new Map([[3, encodeRow(format, 2)]]))
    world.expectCounts(['garbled', 2, 4])
  })

  it.each([1, 2, 3, 4, 5, 6])('leaves equal replicas despite loss and crashes: seed %i', seed => {
    const random = new Prng(seed, 'faults')
    const world = new World([1, 2, 3], { seed, thrifty: seed % 2 === 0 })
    for (const id of [1, 2, 3]) world.garble(id, 'c')
    let acknowledged = 0
    world.lose = () => random.below(20) === 0
    for (let step = 0; step < 600; step++) {
      const { id, replica } = world.nodes[random.below(3)]!
      const key = 'abbbbbbc'[random.below(8)]!
      if (replica === undefined) world.start(id)
      else if (random.below(30) === 0) world.crash(id, random.below(3))
      else if (replica.leading()) {
        world.propose(id, key, outcome => {
          if (outcome !== 'lost' && key === 'b') acknowledged++
        })
      }
      world.pass(20)
    }
    for (const { id, replica } of world.nodes) if (replica === undefined) world.start(id)
    world.heal()
    world.pass(2_000)
    const count = world.counts(world.leader().id)[1] as number
    expect(acknowledged).toBeGreaterThan(0)
    expect(count).toBeGreaterThan(acknowledged)
    world.expectCounts(['garbled', count, count + 2])
    expect(new Set([1, 2, 3].map(id => `${world.replica(id).getRow(marksKey)}`)).size).toBe(1)
    expect(world.kept).toEqual([])
  })
})

describe.each(['group/lineage', passesKey])("the library's own row %s", key => {
  it('stalls a replica that cannot decode it, which is rebuilt', () => {
    const world = new World([])
    world.garble(3, key)
    world.write(['b'])
    world.passUntil(() => world.isStalled(3))
    world.passUntil(() => !world.isStalled(3), 3 * turnMs)
    world.expectCounts([1, 2, 4])
    expect(world.replica(3).getRow(key)).not.toEqual(garbage)
  })

  it.each([[[1]], [[1, 2, 3]]])('begins anew if the replicas %j all have the damage', ids => {
    const world = new World([], { founders: ids })
    for (const id of ids) world.tamper(id, new Map([[key, garbage]]))
    world.passUntil(() => ids.every(id => world.isMarked(id)))
    expect(world.count('b')).toBe('counted')
    world.expectCounts([1, 2, 4], ids)
  })
})

describe('a stalled replica that is the last of its group', () => {
  function survivor() {
    const world = new World([3])
    world.lead(1)
    world.write(['a', 'b'])
    world.passUntil(() => world.isStalled(3))
    world.pass(200)
    for (const id of [1, 2]) world.crash(id)
    return world
  }

  it('applies the rest of its log when it is abandoned', () => {
    const world = survivor()
    world.passUntil(() => world.replica(3).abandon())
    expect(world.counts(3)).toEqual(['garbled', 2, 4])
  })

  it('founds the group anew', () => {
    const world = survivor()
    const { term, lastIndex } = world.replica(3).status()
    const request = { learners: [], term: term + 1, index: lastIndex + 10, keepsTail: true }
    expect(world.replica(3).refound({ ...request, data: () => Buffer.from('c') }, () => {})).toBe(
      true
    )
    world.passUntil(() => world.replica(3).leading())
    expect([world.count('a'), world.count('b')]).toEqual(['refused', 'counted'])
    expect(world.counts(3)).toEqual(['garbled', 3, 6])
  })
})

it.each([
  [[1, 2, 3], true],
  [[1], false]
])('a damaged row that was just read on the replicas %j awaits a repair: %s', (ids, awaits) => {
  const world = new World(ids, { founders: ids })
  const replica = world.leader().replica!
  const read = (): boolean => {
    replica.reportDamage(rowDamage('a', 'garbled'))
    return replica.awaitsRepair()
  }
  expect(read()).toBe(awaits)
  world.pass(3_000)
  expect(read()).toBe(false)
})

it('a leader that reads a damaged row has the replicas compared, and is replaced', () => {
  const world = new World([3])
  world.lead(3)
  try {
    countIn(world.replica(3).getRow('a'), 'a')
  } catch (error) {
    world.replica(3).reportDamage(error as never)
  }
  expect(world.replica(3).damage()).toEqual({ stalledAt: 0, rows: 1 })
  world.passUntil(() => world.leader().id !== 3, 2_000)
  world.passUntil(() => world.replica(3).damage().rows === 0, 3 * turnMs)
  world.expectCounts([1, 1, 3])
})
