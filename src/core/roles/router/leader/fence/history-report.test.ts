import { twoSetTable } from '@ringset/test/support/router-table.ts'
import { RouterWorld } from '@ringset/test/support/router-world.ts'
import { expect, it } from 'vitest'
import { compileTable } from '#protocol/table/compile-table.ts'

it('a set is resuming from the order on, also before its log has the first command of that', () => {
  const world = new RouterWorld(twoSetTable(), ['s1', 's2'])
  world.pass(200)
  const table = world.view.table!
  const epoch = table.epoch + 1
  const resumptions = [{ setId: 's1', replicaId: 1, bootId: 999, index: 500, epoch }]
  world.adopt(compileTable({ ...table, epoch, resumptions }))
  const reports = ['s1', 's2'].map(setId => world.leader(setId).router.history())
  expect(reports).toMatchObject([{ isResuming: true }, { isResuming: false }])
})
