import {
  type AccessChange,
  exactChangesMax,
  exactWindowMs,
  newestKeyOf,
  type RevocationRecord
} from '@ringset/protocol/records'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { missedRevocations } from '../../src/operations/backup/revocations/missed-revocations.ts'
import { planOf } from '../../src/operations/backup/revocations/replay-plan.ts'
import { floods, LoggedSet } from '../support/revocations/logged-set.ts'
import { twoSetTable } from '../support/router-table.ts'

const startMs = Date.now() - exactWindowMs
/** A record and its entry in the index of due times. */
const rowsPerRecord = 2

function flooded(changeOf: (i: number) => AccessChange, count: number): LoggedSet {
  const set = new LoggedSet(true)
  for (let i = 0; i < count; i++) set.add(changeOf(i), startMs + i)
  return set
}

it.each(Object.entries(floods))('the log is bounded if a user %s', (_, changeOf) => {
  const { size } = flooded(changeOf, 1_000).rows.map
  expect(size).toBeLessThanOrEqual(rowsPerRecord * (exactChangesMax + 3))
  expect(flooded(changeOf, 2_000).rows.map.size).toBe(size)
})

it('the log is bounded for two permissions with the same digest, and keeps both', () => {
  const removal = (subject: string) =>
    ({ kind: 'membership', name: 'team', subject, from: 2, to: 0 }) as const
  const subjects = new Map<string, string>()
  let pair: string[] = []
  for (let i = 0; pair.length === 0; i++) {
    const subject = (Math.imul(i, 2_654_435_761) >>> 0).toString(36)
    const key = newestKeyOf(removal(subject))
    if (subjects.has(key)) pair = [subjects.get(key)!, subject]
    subjects.set(key, subject)
  }
  const log = flooded(i => removal(pair[i % 2]!), 1_000).read()
  expect(log.length).toBeLessThanOrEqual(exactChangesMax + 1)
  const latest = log.filter(({ atMs }) => atMs >= startMs + 998)
  expect(latest.map(({ subject }) => subject).sort()).toEqual(pair.sort())
})

it('a summary never leaves more access than its changes, and without a cut-off no less', async () => {
  const steps = fc.array(fc.tuple(fc.nat(1), fc.nat(4)), { maxLength: 8 })
  const padding = fc.integer({ min: exactChangesMax - 12, max: exactChangesMax })
  await fc.assert(
    fc.property(padding, steps, steps, steps, fc.boolean(), (used, common, early, late, cuts) => {
      const set = flooded(floods['leaves and joins']!, used)
      const levels = [4, 2]
      let wallMs = startMs + used
      const live = (changes: typeof common): number[] => {
        for (const [user, to] of changes) {
          const from = levels[user]!
          levels[user] = to
          set.add({ kind: 'membership', name: 'team', subject: `${user}`, from, to }, ++wallMs)
        }
        return [...levels]
      }
      const [inBackup, backup] = [live(common), set.read()]
      const [atCutOff, untilMs] = [live(early), cuts ? wallMs : undefined]
      const atEnd = live(late)
      const { due } = missedRevocations([backup], [set.read()], { sinceMs: 0, untilMs })
      for (const [user, level] of inBackup.entries()) {
        const replayed = due.find(({ subject }) => subject === `${user}`)?.to ?? level
        const wanted = Math.min(level, (cuts ? atCutOff : atEnd)[user]!)
        if (cuts) expect(Math.min(level, replayed)).toBeLessThanOrEqual(wanted)
        else expect(Math.min(level, replayed)).toBe(wanted)
      }
    })
  )
})

it('a revocation beyond the bound is replayed, for its own user only', () => {
  const subscription = (owner: string) => ({
    owner,
    collection: 'push-subscription',
    key: 'tablet',
    value: { address: `https://push.example/${owner}` }
  })
  const logOf = (name: string): readonly RevocationRecord[] => flooded(floods[name]!, 200).read()
  const facts = { source: '', table: twoSetTable().table!, indexes: {} }
  const history = { ...facts, isRecording: true, isComplete: true }
  const groups = new Map([['team', { createdAtMs: 1, owner: 'ann', invitation: 'current' }]])
  const logs = ['subscribes anew', 'signs out', 'replaces an invitation'].map(logOf)
  const { effective } = planOf({
    chosen: { ...history, logs: [], records: ['eve', 'ann'].map(subscription), groups },
    sources: [{ ...history, logs }],
    gap: undefined,
    isBlind: false,
    hasReverted: () => true,
    affectsAll: true,
    lists: new Map()
  })
  expect(effective.filter(({ merged }) => merged)).toMatchObject([
    { kind: 'invitation', name: 'team', subject: 'current' },
    { kind: 'credential', name: 'eve', place: { key: 'tablet' } },
    { kind: 'signOut', name: 'eve', subject: `${startMs + 200}` }
  ])
})

it('a name gets exact records again on the next day', () => {
  const set = flooded(floods['blocks one user']!, 201)
  const atMs = startMs + exactWindowMs
  set.add(floods['blocks one user']!(1), atMs)
  const log = set.read()
  expect(log.filter(one => one.atMs >= startMs + 200)).toHaveLength(2)
  expect(missedRevocations([], [log], { sinceMs: 0 }).due).toEqual([])
  expect(missedRevocations([], [log], { sinceMs: 0, untilMs: atMs - 1 }).due).toHaveLength(1)
})
