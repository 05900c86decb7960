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
  ...['ann@x.org.', 'ann@x..org', 'ann.@x.org', 'ann@', '(ann@x.org)', 'ann@@x.org'].map(uid => [
    `ann ${uid}`,
    'is not a valid address'
  ]),
  ...['ann,0', '"ann";"0"', 'ann\tN/A', 'ann -', 'ann FALSE', '"ann","#N/A"', 'ann 4.91E+11'].map(
    text => [text, 'stands for a missing value']
  ),
  ['ann a\nann b', 'line 2: line 1 has another uid for ann']
])('refuses %j', (text, problem) => {
  expect(() => readUserMap(text)).toThrow(problem)
})

it('takes a quoted uid as it is, and any other number', () => {
  const map = readUserMap('ann "0"\nbob 17\ncid "cid@x.org."')
  expect([...map.values()].map(({ name }) => name)).toEqual(['0', '17', 'cid@x.org.'])
})
