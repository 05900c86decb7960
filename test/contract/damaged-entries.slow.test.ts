/*
 * Real replicas of a router apply a log with every command. On the way, one row of each declared
 * kind is damaged. damaged-reads.slow.test.ts does the same to a leader's requests and tasks.
 */

import { marksKey } from '@ringset/raft'
import { ReplicaGroup } from '@ringset/raft/testing'
import { createRowAudit, RouterMachine } from '@ringset/router/rows'
import { describe, expect, it } from 'vitest'
import {
  type Damage,
  damages,
  garbage,
  kindOfRow,
  recordedLogs,
  rowKinds
} from '../support/row-damage.ts'
import { sample } from '../support/sample.ts'

/**
 * The recorded log names the user `bob` in two slots, which no leader does. Which row his cached
 * connections stand for would depend on when a replica has read them.
 */
class UnplannedMachine extends RouterMachine {
  override plan(): void {}

  override apply(...entry: Parameters<RouterMachine['apply']>): unknown[] {
    this.presence.evict('bob')
    return super.apply(...entry)
  }
}

/** The row of a kind that a log writes most often, and so is likely to read again. */
function busiestRow(kind: string) {
  const keysOf = (log: (typeof recordedLogs)[number]): string[] =>
    log.flatMap(({ written }) => [...written.keys()].filter(key => kindOfRow(key) === kind))
  const log = recordedLogs.find(log => keysOf(log).length > 0)!
  const uses = [...Map.groupBy(keysOf(log), key => key).values()]
  const key = uses.sort((a, b) => b.length - a.length)[0]![0]!
  const end = log.findIndex(({ written }) => written.has(key)) + 1
  const entries = log.map(({ data }) => data)
  return { key, before: entries.slice(0, end), after: entries.slice(end) }
}

function rowsOf(group: ReplicaGroup, id: number): Map<string, Buffer> {
  let rows: Map<string, Buffer> | undefined
  const range = { after: '', before: 'h', maxBytes: Number.POSITIVE_INFINITY }
  group.replica(id).readRows(range, page => (rows = new Map(page.rows)))
  group.settle()
  return rows!
}

function differingKeys(a: Map<string, Buffer>, b: Map<string, Buffer>): string[] {
  const keys = [...new Set([...a.keys(), ...b.keys()])]
  return keys.filter(key => !(a.has(key) && b.get(key)?.equals(a.get(key)!)))
}

/** The keys that a backup of these rows would report. */
function brokenIn(rows: Map<string, Buffer>): string[] {
  const audit = createRowAudit()
  for (const [key, row] of rows) audit.addRow(key, row)
  return audit.finish().examples.map(({ key }) => key)
}

/** Applies the log with the damage on some replicas, of which replica 1 leads. */
function run(kind: string, damage: Damage, ids: readonly number[]) {
  const { key, before, after } = busiestRow(kind)
  const group = new ReplicaGroup({ machine: () => new UnplannedMachine() })
  const propose = (entries: readonly Buffer[]): void => {
    const replica = group.leader().replica!
    for (const data of entries) expect(replica.propose(data, () => {})).toBeUndefined()
    group.pass(60)
  }
  propose(before)
  const sound = rowsOf(group, group.leader().id)
  const changes = damages[damage](key, sound)
  for (const id of [1, 2, 3]) {
    rowsOf(group, id)
    group.tamper(id, ids.includes(id) ? changes : new Map())
  }
  group.passUntil(() => group.nodes.every(({ replica }) => !replica!.status().quarantined))
  group.passUntil(() => {
    group.leader().replica!.handOverLeadership(1)
    return group.replica(1).leading()
  })
  const backup = rowsOf(group, 1)
  const reported = brokenIn(backup).filter(key => !brokenIn(sound).includes(key))
  propose(after)
  const { lastIndex } = group.leader().replica!.status()
  const isStalled = (id: number): boolean => group.replica(id).damage().stalledAt > 0
  const hasEnded = (id: number): boolean =>
    isStalled(id) ? ids.length === 1 : group.replica(id).status().applied >= lastIndex
  group.passUntil(() => [1, 2, 3].every(hasEnded))
  group.pass(60)
  return { group, isStalled, key, reported }
}

const cases = rowKinds.flatMap(kind =>
  Object.keys(damages).map(it => [kind, it as Damage] as const)
)

describe.each(sample(cases, 37))('a row of the kind %s is %s', (kind, damage) => {
  it.each([
    ['the leader', 1],
    ['a follower', 3]
  ])('on %s: the other replicas are not affected', (_, wrong) => {
    const { group, isStalled } = run(kind, damage, [wrong])
    const [sound, other] = [1, 2, 3].filter(id => id !== wrong).map(id => rowsOf(group, id))
    expect(differingKeys(sound!, other!)).toEqual([])
    expect(sound!.has(marksKey)).toBe(false)
    if (isStalled(wrong)) expect(group.leader().id).not.toBe(wrong)
    else if (damage === 'garbled') {
      // It has not taken the row for absent. A split may have copied it unread.
      const own = rowsOf(group, wrong)
      expect(differingKeys(sound!, own).filter(key => !own.get(key)?.equals(garbage))).toEqual([])
    }
  })

  it('in a backup, and so on all restored replicas: they reach the end with equal rows', () => {
    const { group, key, reported } = run(kind, damage, [1, 2, 3])
    if (damage === 'garbled') expect(reported).toContain(key)
    else if (kind === 'timeline' && damage !== 'changed') expect(reported).not.toEqual([])
    const rows = rowsOf(group, 1)
    expect([2, 3].flatMap(id => differingKeys(rows, rowsOf(group, id)))).toEqual([])
  })
})
