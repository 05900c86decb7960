import { MapRows } from '@ringset/test/support/map-rows.ts'
import { entryOf, ownAll, raiseSequence } from '@ringset/test/support/router-entries.ts'
import { oneSetTable } from '@ringset/test/support/router-table.ts'
import { expect, it } from 'vitest'
import { RouterMachine } from '#router-machine.ts'

it('each raise of a sequence gets its own range', () => {
  const table = oneSetTable()
  const rows = new MapRows()
  const machine = new RouterMachine({
    appended() {},
    queued() {},
    registered() {},
    unregistered() {},
    changed() {},
    ended() {}
  })
  machine.apply(1, entryOf(ownAll), rows)
  const first = entryOf(raiseSequence(table, 'x', 10), raiseSequence(table, 'x', 5))
  expect(machine.apply(2, first, rows)).toEqual([
    { first: 1, last: 10 },
    { first: 11, last: 15 }
  ])
  machine.reset()
  const second = entryOf(raiseSequence(table, 'x', 1), raiseSequence(table, 'y', 1))
  expect(machine.apply(3, second, rows)).toEqual([
    { first: 16, last: 16 },
    { first: 1, last: 1 }
  ])
})
