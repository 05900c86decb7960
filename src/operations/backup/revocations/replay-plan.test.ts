import { revocationKeepMs } from '@ringset/protocol/records'
import type { RoutingTable } from '@ringset/routing-table'
import { expect, it } from 'vitest'
import type { History } from './history.ts'
import { gapAfter, planOf } from './replay-plan.ts'

const backupAtMs = Date.now() - 60_000

function state(facts: Partial<History> = {}, table: Partial<RoutingTable> = {}): History {
  const usual = { source: '', logs: [], indexes: { s1: 20 }, isRecording: true, isComplete: true }
  return { ...usual, table: { clusterId: 'a', ...table } as RoutingTable, ...facts }
}

const backup = state({ backupAtMs, indexes: { s1: 10 } })
const replaced = state({}, { lineage: { mode: 'replaced', ancestors: [] } })
const successor = (...ancestors: string[]) =>
  state({}, { clusterId: 'z', lineage: { mode: 'production', ancestors } })

it('has no gap with the last state of each cluster since the backup', () => {
  expect(gapAfter(backup, [state()], {})).toBeUndefined()
  expect(gapAfter(backup, [replaced, successor('a')], {})).toBeUndefined()
})

it.each<[string, History, History[]]>([
  ['no source', backup, []],
  ['a minority of the replicas', backup, [state({ isComplete: false })]],
  ['only a later backup', backup, [state({ backupAtMs: backupAtMs + 1 })]],
  ['data from before the backup', backup, [state({ indexes: { s1: 9 } })]],
  [
    'data from before a later backup',
    backup,
    [state(), state({ backupAtMs, indexes: { s1: 21 } })]
  ],
  ['only a successor', backup, [successor('a')]],
  ['a missing successor', backup, [replaced]],
  ['a missing cluster in between', backup, [replaced, successor('a', 'b')]],
  [
    'a later recovery',
    backup,
    [state({}, { cutoffs: [{ prefix: '', beforeMs: Date.now(), isVoid: true }] })]
  ],
  ['a backup from before the finalization', { ...backup, isRecording: false }, [state()]],
  ['expired records', { ...backup, backupAtMs: backupAtMs - revocationKeepMs }, [state()]],
  ['the backup of a closed cluster', state({ backupAtMs }, { closure: { epoch: 1 } }), [state()]]
])('fails closed with %s', (_, chosen, sources) => {
  expect(gapAfter(chosen, sources, {})).toBeDefined()
})

it('fails closed after a cut-off or a break-in', () => {
  expect(gapAfter(backup, [state()], { untilMs: backupAtMs + 5 })?.sinceMs).toBe(backupAtMs + 5)
  expect(gapAfter(backup, [state()], { isBreakIn: true })?.sinceMs).toBe(backupAtMs)
})

it.each([
  ['from before cluster version 4.1', undefined, undefined],
  ['from before the sign-out', 4, undefined],
  ['from after the sign-out', 5, ['ci:bot']]
])('a replayed sign-out decides about a bot key %s', (_, keyNotBeforeMs, remaining) => {
  const [owner, value] = ['ci:bot', { keyHash: 'hash', createdAtMs: 1, keyNotBeforeMs }]
  const records = [{ collection: 'local-bot', owner, key: owner, value }]
  const signOut = { kind: 'signOut', name: owner, subject: '5', from: 1, to: 0 } as const
  const plan = planOf({
    chosen: { ...state({}, { tenants: [] }), records, groups: new Map() },
    sources: [
      state({ logs: [[{ ...signOut, atMs: Date.now(), sequence: 1, branch: 1 }]] }, { tenants: [] })
    ],
    gap: undefined,
    isBlind: false,
    hasReverted: () => true,
    affectsAll: true,
    lists: new Map()
  })
  expect(plan.remaining['bot keys']).toEqual(remaining)
  expect(plan.due.map(({ kind }) => kind)).toEqual([
    'signOut',
    ...(remaining ? [] : ['credential'])
  ])
})
