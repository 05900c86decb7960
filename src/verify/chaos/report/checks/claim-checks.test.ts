import { facts, kill } from '@ringset/test/support/drill-facts.ts'
import { expect, it } from 'vitest'
import type { KeptCount } from '#traffic/kept-data.ts'
import { plainFault } from '../../scenario.ts'
import { buildReport } from '../report.ts'
import type { RunFacts } from '../report-checks.ts'

const base = facts()
const samples = base.samples.filter(({ dueMs }) => dueMs % 100 < 20)
const bans = { kind: 'ban', isRetry: false, hasMoved: true, found: 5, lost: 0, unread: 0 }
const keys = { ...bans, kind: 'idempotency key', isRetry: true, found: 1_200 }
const slots = { kind: 'move a slot', ok: 300, failed: 0, unknown: 0 } as const

const kept = (counts: KeptCount[], wrong: string[] = [], unstored = new Map<string, string>()) => ({
  serviceCheck: { tried: [], wrong, late: [], kept: { counts, unstored } }
})

/** The claim that begins with `start`, in a drill that moves slots, and the drill's verdict. */
function claim(start: string, change: Partial<RunFacts>) {
  const { scenario } = base
  const { claims, verdict } = buildReport({
    ...base,
    samples,
    scenario: {
      ...scenario,
      faults: [...scenario.faults, plainFault('moveSlots')],
      expect: { ...scenario.expect, refusals: 0 }
    },
    faults: [kill, { ...kill, action: 'moveSlots', line: 1, nodes: [], sets: [], ledGroups: [] }],
    outcomes: [{ action: 'moveSlots', text: '', ok: true }],
    ledger: [...base.ledger, slots],
    ...kept([bans, keys]),
    ...change
  })
  return { ...claims.find(({ text }) => text.startsWith(start))!, verdict }
}

it('quotes what was counted', () => {
  expect(claim('Slots move', {})).toMatchObject({
    result: 'holds',
    evidence: 'moved-data: found again: 5 bans, 1,200 idempotency keys; move a slot: 300 ok'
  })
})

const lostKeys = kept([bans, { ...keys, lost: 46 }])
const aborted = { ledger: [...base.ledger, { ...slots, failed: 1 }] }

it.each([
  ['Slots move', 'refuted', 'fail', kept([{ ...bans, lost: 1 }, keys])],
  ['Slots move', 'refuted', 'fail', lostKeys],
  ['A message that is retried', 'refuted', 'fail', lostKeys],
  ['Each direct message', 'undecided', 'fail', lostKeys],
  ['Slots move', 'undecided', 'fail', kept([bans], ['a user has lost a conversation'])],
  ['No acknowledged', 'undecided', 'fail', { missing: ['b/r2 has 0 of 1 messages'] }],
  ['Slots move', 'undecided', 'inconclusive', kept([{ ...bans, unread: 1 }])],
  ['Slots move', 'undecided', 'inconclusive', kept([keys], [], new Map([['ban', 'FORBIDDEN']]))],
  ['Slots move', 'not tested', 'pass', kept([{ ...bans, hasMoved: false }])],
  ['No acknowledged', 'not tested', 'pass', { ledger: [slots] }],
  ["None of the operator's", 'holds', 'pass', {}],
  ["None of the operator's", 'refuted', 'fail', aborted]
])('says of "%s …": %s, with the verdict %s (case %#)', (start, result, verdict, change) => {
  expect(claim(start, change)).toMatchObject({ result, verdict })
})
