import { compileTable } from '@ringset/routing-table/codec'
import { MapRows } from '@ringset/test/support/map-rows.ts'
import {
  append,
  type CommandWriter,
  entryOf,
  homeSlot,
  importItems,
  ownRange
} from '@ringset/test/support/router-entries.ts'
import { routerTable } from '@ringset/test/support/router-table.ts'
import { RouterWorld } from '@ringset/test/support/router-world.ts'
import { describe, expect, it } from 'vitest'
import { RouterMachine, writeCommand } from '#router-machine.ts'

const uid = 'ann'
/** All slots belong to `s2` now; `s1` still has to delete its rows. */
const tableOf = (epoch: number) =>
  routerTable(epoch, [{ first: 0, count: 64, setId: 's2', slotEpoch: epoch }], ['s1', 's2'])
const table = tableOf(7)
/** Users whose conversation with ann is homed outside ann's slot. */
const peers = Array.from({ length: 4_000 }, (_, i) => `u${i}`).filter(peer => {
  return homeSlot(table, uid, peer) !== table.slotOf(uid)
})
/** A user whose conversation with ann has its home in ann's slot. */
const neighbour = 'abcdefgh'.split('').find(peer => {
  return homeSlot(table, uid, peer) === table.slotOf(uid)
})!

/**
 * The set that ann has left, with copies of her conversations.
 * @param waiting the number of messages that another set has not received yet.
 */
function formerSet(conversations: number, messages: number, waiting = 0): RouterWorld {
  const machine = new RouterMachine({
    appended() {},
    queued() {},
    registered() {},
    unregistered() {},
    changed() {},
    ended() {}
  })
  const rows = new MapRows()
  const slot = table.slotOf(uid)
  machine.apply(1, entryOf(ownRange(slot, 1)), rows)
  const items = peers.slice(0, conversations).flatMap(b =>
    Array.from({ length: messages }, (_, i) => {
      return { a: uid, b, msgid: i + 1, localMembers: uid < b ? 1 : 2 }
    })
  )
  machine.apply(2, entryOf(importItems(table, 's2', 1, items)), rows)
  for (let id = 1; id <= waiting; id++) {
    const sent = { from: uid, to: neighbour, clientMsgId: id, targetSets: ['s2'] }
    machine.apply(2 + id, entryOf(append(table, sent)), rows)
  }
  const left = (['seal', 'leave'] as const).map((step): CommandWriter => {
    return writer => writeCommand(writer, 'slotStep', { step, slot, move: 6, epoch: 7 })
  })
  machine.apply(3 + waiting, entryOf(...left), rows)
  // The router does nothing until it gets a table that shows the move.
  return new RouterWorld(tableOf(1), ['s1'], { rows: rows.map })
}

const rowsOfSlots = (world: RouterWorld): string[] =>
  [...world.leader('s1').disk.rows.keys()].filter(key => !key.startsWith('group/'))

describe('deleting what a slot left behind', () => {
  it('reads per turn no more than it deletes with one entry', () => {
    const world = formerSet(1_500, 1)
    const { replica } = world.leader('s1')
    const getRow = replica.getRow.bind(replica)
    let looks = 0
    replica.getRow = key => {
      if (key.includes('/session/')) looks++
      return getRow(key)
    }
    let most = 0
    world.adopt(table)
    for (let ticks = 0; ticks < 500; ticks++) {
      looks = 0
      world.pass(10)
      most = Math.max(most, looks)
    }
    expect(rowsOfSlots(world)).toEqual([])
    expect(most).toBeGreaterThan(0)
    expect(most).toBeLessThanOrEqual(500)
  })

  it('leaves no rows behind when another leader continues', () => {
    const world = formerSet(3, 1_000)
    world.adopt(table)
    const all = rowsOfSlots(world).length
    for (let ticks = 0; ticks < 500 && rowsOfSlots(world).length === all; ticks++) world.pass(10)
    expect(rowsOfSlots(world).length).toBeGreaterThan(2_000)
    world.lead('s1', 2)
    world.pass(5_000)
    expect(rowsOfSlots(world)).toEqual([])
  })

  it('includes a message that a copy gets after its keys were listed', () => {
    const world = formerSet(1, 3)
    const { replica } = world.leader('s1')
    const propose = replica.propose.bind(replica)
    const b = peers[0]!
    const late = importItems(table, 's2', 4, [{ a: uid, b, msgid: 4, localMembers: 1 }])
    replica.propose = (data, onOutcome) => {
      replica.propose = propose
      propose(entryOf(late), () => {})
      return propose(data, onOutcome)
    }
    world.adopt(table)
    world.pass(2_000)
    expect(rowsOfSlots(world)).toEqual([])
  })

  it('logs nothing while slots of a lost set arrive, and continues afterwards', () => {
    const world = formerSet(3, 10)
    const { log } = world.groups.get('s1')!
    const lost = { ...table.table!, epoch: 8 }
    const moves = [{ slot: table.slotOf(uid) + 1, to: 's1', epoch: 8 }]
    const sets = lost.sets.map(set =>
      set.id === 's2' ? { ...set, state: 'lost' as const, routers: set.routers.slice(0, 1) } : set
    )
    world.adopt(compileTable({ ...lost, moves, sets }))
    world.pass(100)
    const { length } = log
    world.pass(2_000)
    expect(log).toHaveLength(length)
    expect(rowsOfSlots(world)).not.toEqual([])
    world.adopt(compileTable({ ...lost, epoch: 9, sets }))
    world.pass(2_000)
    expect(rowsOfSlots(world)).toEqual([])
  })

  it('does not repeatedly read messages that wait for an unavailable set', () => {
    const waiting = 1_000
    const world = formerSet(1, 1, waiting)
    const { replica } = world.leader('s1')
    const getRow = replica.getRow.bind(replica)
    let looks = 0
    replica.getRow = key => {
      if (key.includes('/outbox-block/')) looks++
      return getRow(key)
    }
    world.adopt(table)
    world.pass(2_000)
    expect(rowsOfSlots(world).length).toBeGreaterThan(waiting)
    // The channel itself also retries the first waiting messages periodically.
    expect(looks).toBeLessThan(3 * waiting)
  })
})
