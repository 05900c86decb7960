import { facts } from '@ringset/test/support/drill-facts.ts'
import { expect, it } from 'vitest'
import { homeChecks, pathCells, pathRows } from './sites.ts'

it('gives the times of each path in round trips', () => {
  const message = (sets: string, ackedMs: number, deliveredMs: number) => {
    const [senderSet, homeSet, receiverSet] = [...sets] as [string, string, string]
    return { senderSet, homeSet, receiverSet, dueMs: 10, ackedMs, deliveredMs }
  }
  const rows = pathRows([message('122', 210, 160), message('112', 110, 260), message('111', 0, 9)])
  expect(rows.map(row => pathCells(row, 100).join(' | ').replaceAll('\u00a0', ' '))).toEqual([
    'from the home to another set | 100 ms, 1.0 round trips | 250 ms, 2.5 round trips',
    'from another set to the home | 200 ms, 2.0 round trips | 150 ms, 1.5 round trips'
  ])
})

it('finds a leader that stays away from its home, and an election without a fault', () => {
  const homes = (node: string) => new Map([['s1', [node]]])
  expect(homeChecks(facts())).toEqual([])
  expect(homeChecks(facts({ homes: homes('s1-b') }))).toMatchObject([{ ok: true }])
  expect(homeChecks(facts({ homes: homes('s1-a') }))).toMatchObject([
    { ok: false, timeLimit: true, examples: ['the last leader of s1 is s1-b, outside its home'] }
  ])
  expect(homeChecks(facts({ homes: homes('s1-b'), faults: [] }))).toMatchObject([
    { ok: false, timeLimit: true, examples: ['s1-b became the leader of s1 without a fault'] }
  ])
})
