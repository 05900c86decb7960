import type { CanaryRule, ProcessEntry } from '@ringset/routing-table'
import { compileTable } from '@ringset/routing-table/codec'
import { imTable } from '@ringset/test/support/fake-im-table.ts'
import { FakeRoleEnv } from '@ringset/test/support/fake-role-env.ts'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { LogicPicker } from './logic-picker.ts'

const users = Array.from({ length: 2_000 }, (_, i) => `user-${i}`)
const rule = (version: string, change: Partial<CanaryRule> = {}): CanaryRule => {
  return { version, percent: 0, uids: [], prefixes: [], ...change }
}

/** A gateway of set s1 on node `n9`, on which no logic runs. */
class Harness {
  readonly env = new FakeRoleEnv('transfer/t1')
  readonly picker: LogicPicker
  #epoch = 1

  constructor(versions: Readonly<Record<string, string>>, nodeId = 'n9') {
    this.env.view = () => this.view
    this.set(versions, [])
    this.picker = new LogicPicker(this.env, 's1', nodeId)
  }

  view = imTable(1)

  set(versions: Readonly<Record<string, string>>, grey: readonly CanaryRule[], down = ''): void {
    const { table } = imTable(++this.#epoch)
    const [plain] = table!.sets[0]!.logics
    const logics = Object.entries(versions).map(([id, version], i): ProcessEntry => {
      const state = id === down ? 'down' : 'up'
      return { ...plain!, id, version, nodeId: `n${i + 1}`, state }
    })
    const sets = table!.sets.map((set, i) => (i === 0 ? { ...set, logics } : set))
    this.view = compileTable({ ...table!, sets, grey })
    this.picker?.onTable()
  }

  /** Number of picks by logic. */
  picks(of: readonly string[]): Record<string, number> {
    const counts: Record<string, number> = {}
    for (const uid of of) {
      const to = this.picker.pick(uid, '')!.slice('logic/'.length)
      counts[to] = (counts[to] ?? 0) + 1
    }
    return counts
  }
}

const versions = { a: '1', b: '1', c: '2', d: '2' }

describe('choosing a logic', () => {
  const evenly = (counts: Record<string, number>, among: readonly string[]): void => {
    const sum = among.reduce((all, id) => all + (counts[id] ?? 0), 0)
    const share = 1 / among.length
    const spread = 6 * Math.sqrt(share * (1 - share) * sum) + 1
    for (const id of among) {
      expect(Math.abs((counts[id] ?? 0) - share * sum)).toBeLessThanOrEqual(spread)
    }
  }

  it('avoids a drained zone, also against a rule, unless the other logics fail', () => {
    const harness = new Harness({ a: '1', b: '2' }, 'n2')
    const drainedZones = [{ zone: 'east', nodes: ['n2'] }]
    const grey = [rule('2', { percent: 100 })]
    harness.view = compileTable({ ...harness.view.table!, level: 5, grey, drainedZones })
    harness.picker.onTable()
    expect(harness.picks(users)).toEqual({ a: users.length })
    harness.picker.onPeer('logic/a', false)
    expect(harness.picks(users)).toEqual({ b: users.length })
  })

  it('uses all evenly while there is no rule, whatever their versions, and always the same for a user', () => {
    const harness = new Harness(versions)
    evenly(harness.picks(users), ['a', 'b', 'c', 'd'])
    const chosen = () => users.map(uid => harness.picker.pick(uid, ''))
    const before = chosen()
    expect(chosen()).toEqual(before)
    const { d, ...others } = versions
    expect(d).toBe('2')
    harness.set(others, [])
    const after = chosen()
    expect(after.filter((to, i) => to !== before[i] && before[i] !== 'logic/d')).toEqual([])
    evenly(harness.picks(users), ['a', 'b', 'c'])
  })

  it('sends the share of a rule to its version, always the same users, evenly', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: 100 }), percent => {
        const harness = new Harness(versions)
        harness.set(versions, [rule('2', { percent })])
        const isNew = (uid: string) =>
          ['logic/c', 'logic/d'].includes(harness.picker.pick(uid, '')!)
        const taken = users.filter(isNew)
        const p = percent / 100
        const spread = 6 * Math.sqrt(p * (1 - p) * users.length) + 1
        expect(Math.abs(taken.length - p * users.length)).toBeLessThanOrEqual(spread)
        expect(users.filter(isNew)).toEqual(taken)
        const counts = harness.picks(users)
        evenly(counts, ['a', 'b'])
        evenly(counts, ['c', 'd'])
        harness.set(versions, [])
        evenly(harness.picks(users), ['a', 'b', 'c', 'd'])
      }),
      { numRuns: 15 }
    )
  })

  it('keeps other users away from a version that a rule names', () => {
    const harness = new Harness(versions)
    harness.set(versions, [rule('2', { uids: ['user-7'], prefixes: ['user-199'] })])
    const named = users.filter(uid => uid === 'user-7' || uid.startsWith('user-199'))
    const others = users.filter(uid => !named.includes(uid))
    expect(Object.keys(harness.picks(named)).sort()).toEqual(['c', 'd'])
    expect(Object.keys(harness.picks(others)).sort()).toEqual(['a', 'b'])
  })

  it('prefers the required version on another node to the logic in its own process', () => {
    const harness = new Harness(versions, 'n1')
    harness.set(versions, [rule('2', { uids: ['ann'] })])
    expect(harness.picks(['bob', 'bob', 'bob'])).toEqual({ a: 3 })
    expect(Object.keys(harness.picks(['ann', 'ann']))).toHaveLength(1)
    expect(['logic/c', 'logic/d']).toContain(harness.picker.pick('ann', ''))
  })

  it('uses any other when none of the version is up, reachable, or answers', () => {
    const harness = new Harness(versions)
    const few = { a: '1', c: '2' }
    const rules = [rule('2', { uids: ['ann'] })]
    harness.set(few, rules)
    const isStandIn = () => harness.picker.isStandIn('ann', harness.picker.pick('ann', '')!)
    expect(isStandIn()).toBe(false)
    harness.set(few, rules, 'c')
    expect(isStandIn()).toBe(true)
    harness.set(few, rules)
    expect(isStandIn()).toBe(false)
    harness.picker.failed('logic/c')
    expect(isStandIn()).toBe(true)
    harness.picker.answered('logic/c')
    expect(isStandIn()).toBe(false)
    harness.picker.failed('logic/c')
    harness.picker.onPeer('logic/c', true)
    expect(isStandIn()).toBe(false)
    harness.picker.onPeer('logic/c', false)
    expect(isStandIn()).toBe(true)
    harness.picker.onPeer('logic/c', true)
    expect(isStandIn()).toBe(false)
    harness.set(few, [rule('1'), rule('2')])
    expect(isStandIn()).toBe(true)
    harness.set({}, rules)
    expect(harness.picker.pick('ann', '')).toBeUndefined()
  })

  it('keeps the version after a refusal, but uses another logic of it', () => {
    const harness = new Harness(versions)
    harness.set(versions, [rule('2', { uids: ['ann'] })])
    const pick = (avoid: string) => harness.picker.pick('ann', avoid)
    expect([pick('logic/c'), pick('logic/c'), pick('logic/d')]).toEqual([
      'logic/d',
      'logic/d',
      'logic/c'
    ])
    harness.set({ a: '1', c: '2' }, [rule('2', { uids: ['ann'] })])
    expect(pick('logic/c')).toBe('logic/c')
  })
})
