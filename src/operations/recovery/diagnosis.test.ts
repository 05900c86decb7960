import type { ReplicaStatus } from '@ringset/control/interface'
import { runsOf } from '@ringset/routing-table'
import { targetOwners } from '@ringset/routing-table/ring'
import { statusWith } from '@ringset/test/support/control-messages.ts'
import { routerTable } from '@ringset/test/support/router-table.ts'
import { expect, it } from 'vitest'
import { type Choices, closedGroupsOf, diagnose } from './diagnosis.ts'

/** A replica's report; null if it does not respond. */
type Said = Partial<ReplicaStatus> | null

const leader = { role: 'leader', leader: 1 }
const healthy = [leader, {}, {}]
const damaged = (lastIndex: number): Said => ({ lastIndex, damaged: true })

const base = routerTable(
  1,
  runsOf(
    targetOwners(
      64,
      ['a', 'b'].map(id => ({ id, weight: 1 }))
    ),
    new Array<number>(64).fill(1)
  ),
  ['a', 'b']
).table!

/** Plans the repair of two sets, whose replicas are on nodes a1 to a3 and b1 to b3. */
function repairs(said: Record<'a' | 'b', Said[]>, choices: Choices = {}, mayRetire = true): string {
  const sets = base.sets.map(set => ({
    ...set,
    routers: set.routers.map(it => ({ ...it, nodeId: `${set.id}${it.replicaId}` }))
  }))
  const nodes = Object.entries(said).flatMap(([set, replicas]) =>
    replicas.map((own, at) => {
      const id = `${set}${at + 1}`
      const log = { lastIndex: own?.lastIndex ?? 9, commit: 0 }
      const raft = {
        replica: at + 1,
        membership: 'voter',
        voters: [1, 2, 3],
        ...log,
        lineage: log,
        ...own
      }
      const status = own
        ? statusWith({ nodeId: id, peerAddress: id, routers: [{ set, raft }] })
        : undefined
      return { id, controlAddress: '', status, error: undefined }
    })
  )
  const sample = { atMs: 0, nodes, table: { ...base, sets } }
  const { resumed, retired } = diagnose(sample, { only: ['a', 'b'], ...choices }, mayRetire)
  return [
    ...resumed.map(({ chosen, removed }) => `${chosen?.node.nodeId} without ${removed}`),
    ...retired.map(({ chosen }) => `retire from ${chosen?.node.nodeId}`)
  ].join('; ')
}

it.each<[string, Said[], string]>([
  ['a majority that is electing', [{}, {}, null], ''],
  ['a leader that only the operator cannot reach', [null, null, { leader: 1 }], ''],
  ['one remaining replica', [null, {}, null], 'retire from a2'],
  ['an intact replica and a damaged one', [damaged(20), {}, null], 'retire from a2'],
  ['only damaged replicas', [damaged(5), null, damaged(7)], 'retire from a3']
])('diagnoses a set with %s', (_, a, expected) => {
  expect(repairs({ a, b: healthy })).toBe(expected)
})

it('reads a damaged or an empty replica if the operator names it', () => {
  const from = ['a1']
  expect(repairs({ a: [damaged(20), {}, null], b: healthy }, { from })).toBe('retire from a1')
  const empty = { a: [{ lastIndex: 0 }, null, null], b: healthy }
  const remedy = expect.stringMatching(/restore a backup.*`ringset recover --history-of a=a1`/)
  expect(() => repairs(empty)).toThrow(expect.objectContaining({ facts: { set: 'a', remedy } }))
  expect(repairs(empty, { from })).toBe('retire from a1')
})

it('continues in place after a conflict, or if no healthy set can take the slots', () => {
  const alone = [{}, null, null]
  expect(repairs({ a: alone, b: healthy }, {}, false)).toBe('a1 without 2,3')
  expect(repairs({ a: alone, b: alone })).toBe('a1 without 2,3; b1 without 2,3')
  expect(repairs({ a: alone, b: alone }, { only: ['b'] })).toBe('b1 without 2,3')
})

it('closes the cluster if the arbiters have forked from a replica that is down', () => {
  const arbiters = [1, 2, 3].map(replicaId => ({ replicaId, nodeId: `m${replicaId}`, address: '' }))
  const table = { ...base, sets: [], arbiters }
  const nodes = [1, 2].map(replica => {
    const log = { lastIndex: 9, commit: 9 }
    const lineage = { ...log, rivals: [3] }
    const raft = { replica, membership: 'voter', voters: [1, 2, 3], ...log, lineage }
    const status = statusWith({ nodeId: `m${replica}`, arbiters: [{ raft }] })
    return { id: status.nodeId, controlAddress: '', status, error: undefined }
  })
  // The history of m3 may have revoked an API key.
  expect(closedGroupsOf(diagnose({ atMs: 0, nodes, table }, {}))).toEqual([''])
})
