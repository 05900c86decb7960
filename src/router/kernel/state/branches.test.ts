import { branchesKept } from '@ringset/raft'
import { MapRows } from '@ringset/test/support/map-rows.ts'
import { expect, it } from 'vitest'
import { Branches, FormerLogs } from './branches.ts'
import { RowCatalog } from './rows/row-kind.ts'

function logWith(...firstIndexes: number[]) {
  const rows = new MapRows()
  const branches = new Branches(new RowCatalog())
  for (const [i, firstIndex] of firstIndexes.entries()) branches.begin(rows, i + 1, firstIndex)
  return (branch: number, index: number) => branches.contains(rows, { branch, index }, 1_000_000)
}

it('contains the entries of each branch up to the start of the next one', () => {
  const contains = logWith(10, 100)
  expect([contains(1, 50), contains(2, 1_000_000)]).toEqual([true, true])
  // The first branch continued in another history, and so did the second.
  expect([contains(1, 101), contains(2, 1_000_001)]).toEqual([false, false])
})

it('lacks an unknown branch, unless it may have forgotten it', () => {
  expect(logWith(10, 100)(7, 5)).toBe(false)
  const contains = logWith(...Array.from({ length: branchesKept + 1 }, (_, i) => 10 * (i + 1)))
  expect([contains(1, 15), contains(9_999, 25)]).toEqual([true, false])
})

it('the former log of a slot refutes only marks of another history', () => {
  const rows = new MapRows()
  const logs = new FormerLogs(new RowCatalog())
  const branches = [10, 100].map((firstIndex, i) => ({ id: i + 1, firstIndex }))
  logs.sealed(rows, 7, { slotEpoch: 3, sealIndex: 150, branches })
  logs.sealed(rows, 7, { slotEpoch: 4, sealIndex: 900, branches: [{ id: 5, firstIndex: 1 }] })
  const refutes = (branch: number, index: number, slotEpoch = 3) =>
    logs.refutes(rows, 7, { slotEpoch, branch, index })
  expect([refutes(1, 101), refutes(9, 120)]).toEqual([true, true])
  // These marks are within the log, after the seal, from the next set, or too old to check.
  const others = [refutes(1, 50), refutes(2, 200), refutes(9, 200), refutes(5, 120), refutes(9, 5)]
  expect([...others, refutes(1, 101, 2)]).not.toContain(true)
})
