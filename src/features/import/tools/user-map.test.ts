import { expect, it } from 'vitest'
import { readUserMap } from './user-map.ts'

it.each([
  'ann ann@x.org',
  '  ann\tann@x.org\r\n\r\n',
  'ann,ann@x.org,',
  '"ann";"ann@x.org"',
  "# Slack name: uid\nann ann@x.org # Ann's account",
  'ann -> ann@x.org',
  'ann Ann Lee <ann@x.org>',
  '@ann=>ann@x.org',
  'ann: <ann@x.org>',
  'ann = “ann@x.org”\nann ann@x.org'
])('reads %j', text => {
  expect([...readUserMap(text)].map(([slack, { name }]) => [slack, name])).toEqual([
    ['ann', 'ann@x.org']
  ])
})

it.each([
  ['\nann', 'line 2: expected a Slack name and a uid, not 1 fields'],
  ['ann ann@x.org Sales', 'line 1: expected a Slack name and a uid, not 3 fields'],
  ['ann "ann@x.org', 'line 1: a quote is not closed'],
  ['ann a\nann b', 'line 2: line 1 has another uid for ann']
])('refuses %j', (text, problem) => {
  expect(() => readUserMap(text)).toThrow(problem)
})
