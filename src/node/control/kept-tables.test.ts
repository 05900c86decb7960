import { createTableKeeper, encodeTable } from '@ringset/routing-table/codec'
import { exampleTable } from '@ringset/test/support/protocol-vectors.ts'
import { expect, it } from 'vitest'
import { KeptTables } from './kept-tables.ts'

it('the table before an operation outlasts the many epochs of that operation', async () => {
  const keeper = createTableKeeper()
  let nowMs = 0
  const tables = new KeptTables(keeper, () => nowMs)
  let epoch = 0
  const change = (afterMs: number): void => {
    nowMs += afterMs
    keeper.adopt(encodeTable({ ...exampleTable, epoch: ++epoch }))
  }
  const read = (wanted: number) =>
    tables.read({ epoch: wanted, newerThan: undefined, waitMs: 0, knownHash: undefined })
  const stable = async () => {
    const { tables: listed } = await tables.list({ newerThan: 0 })
    return listed.filter(({ wasStable }) => wasStable).map(table => table.epoch)
  }
  for (const afterMs of [0, 10, 60_000, 1_000]) change(afterMs)
  for (let i = 0; i < 300; i++) change(10)
  expect(await stable()).toEqual([2])
  // Epoch 3 is kept because it was in effect for a second, so a script may have seen it.
  expect([(await read(2)).epoch, (await read(3)).epoch]).toEqual([2, 3])
  await expect(read(200)).rejects.toMatchObject({ code: 'EPOCH_NOT_KEPT' })

  for (let i = 0; i < 100; i++) change(60_000)
  expect(await stable()).toEqual(Array.from({ length: 63 }, (_, i) => epoch - 63 + i))
})
