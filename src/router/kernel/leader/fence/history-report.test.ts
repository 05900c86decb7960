import { ByteWriter } from '@ringset/base/encoding'
import { compileTable } from '@ringset/routing-table/codec'
import { twoSetTable } from '@ringset/test/support/router-table.ts'
import { RouterWorld } from '@ringset/test/support/router-world.ts'
import { expect, it } from 'vitest'
import { beginEntry, finishEntry } from '#kernel/state/entries.ts'
import { type CommandName, writeCommand } from '#router-machine.ts'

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

it('a set is resuming for as long as it refuses requests', () => {
  const world = new RouterWorld(twoSetTable(), ['s1', 's2'])
  world.pass(200)
  const { slotCount, epoch } = world.view.table!
  const { replica, router, endpoint, env } = world.leader('s1')
  const commit = <K extends CommandName>(
    name: K,
    command: Parameters<typeof writeCommand<K>>[2]
  ): void => {
    const writer = new ByteWriter()
    beginEntry(writer, slotCount, [], [])
    writeCommand(writer, name, command)
    replica.propose(finishEntry(writer, 1, env.wallMs()), () => {})
    world.settle()
  }
  const observe = () => ({
    isReported: router.history().isResuming,
    refuses: JSON.stringify(world.append(endpoint, 'ann', 'bob', 1)).includes('resuming')
  })
  commit('resume', { index: 0, epoch, era: 1, slots: [] })
  world.adopt(compileTable({ ...world.view.table!, epoch: epoch + 1 }))
  commit('resumed', {})
  expect(observe()).toEqual({ isReported: true, refuses: true })
  world.pass(10)
  expect(observe()).toEqual({ isReported: false, refuses: false })
})
