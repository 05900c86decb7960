import { facts } from '@ringset/test/support/drill-facts.ts'
import { expect, it } from 'vitest'
import { InboxAnswers } from '#traffic/service-check/inbox-watch.ts'
import { buildReport } from '../report.ts'

function reportOf(search: Partial<InboxAnswers>, isAttached = false) {
  const inboxes = { search: { ...new InboxAnswers(), ...search }, unread: new InboxAnswers() }
  return buildReport(facts({ inboxes, isAttached }))
}

it.each<[string, Partial<InboxAnswers>, string]>([
  ['correct answers and timeouts', { correct: 9, errors: new Set(['TIMEOUT']) }, 'pass'],
  ['a wrong answer', { correct: 9, wrong: new Set(['nothing found']) }, 'fail'],
  ['an internal error', { correct: 9, errors: new Set(['INTERNAL']) }, 'fail'],
  ['only partial answers', { unanswered: ['ann'] }, 'inconclusive']
])('judges searches with %s', (_, search, safety) => {
  expect(reportOf(search).safety).toBe(safety)
})

it('lets only a running cluster lack search, and only from the start', () => {
  const errors = new Set(['FEATURE_DISABLED'])
  const attached = reportOf({ errors }, true)
  expect(attached.safety).toBe('pass')
  expect(attached.notTested).toContain('search (the cluster refuses it)')
  expect(reportOf({ errors }).safety).toBe('fail')
  expect(reportOf({ errors, correct: 1 }, true).safety).toBe('fail')
})
