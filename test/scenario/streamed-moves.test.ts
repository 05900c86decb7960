import { errorCodeOf } from '@ringset/base'
import { p2pSession } from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'
import { describe, expect, it } from 'vitest'
import { progressOf } from '../../src/router/kernel/state/moves/arrival-progress.ts'
import { handoverFault } from '../../src/verify/sim/invariants/handover-check.ts'
import { freshState } from '../../src/verify/sim/invariants/router-rows.ts'
import { MovingShop } from '../support/moving-slot.ts'
import { route } from '../support/router-entries.ts'

/** The seal itself records the old set's log in a row of the slot. */
const writtenBySeal = 1
const customers = Array.from({ length: 400 }, (_, n) => `c${n}`)
const codeOf = (answer: Packet) =>
  answer.kind === 'ERROR' ? errorCodeOf(answer.payload.code) : answer.kind
const faultOf = (move: MovingShop) =>
  handoverFault([move.slot], move.rowsOf(move.from), move.rowsOf(move.to))

/** The rows, sessions and messages that the new set has read since the seal. */
function copiedWhileSealed(move: MovingShop): number {
  const pages = move.reads().filter(({ sealed }) => sealed)
  return pages.reduce(
    (sum, it) => sum + it.rows.length + it.sessions.length + it.messages.length,
    0
  )
}

/**
 * Runs a move in which three messages arrive between the last pass and the seal.
 * @param whileSealed runs when the slot is sealed, before the new set reads again.
 */
function moveBusyShop(move: MovingShop, whileSealed = () => {}): number {
  const { router } = move.world.leader(move.from)
  const onPacket = router.onPacket.bind(router)
  let isSealed = false
  let sealRequest: (() => void) | undefined
  move.preCopy()
  router.onPacket = (from, received) => {
    const part = received.kind === 'SLOT_READ' ? received.payload.part : undefined
    if (part === 'seal' && !isSealed) sealRequest = () => onPacket(from, received)
    else onPacket(from, received)
  }
  move.finishCopy(() => sealRequest !== undefined)
  for (const customer of customers.slice(0, 3)) move.send(move.shop, customer)
  move.world.pass(20)
  isSealed = true
  const { endpoint } = move.world.leader(move.to)
  move.world.cut.add(endpoint)
  sealRequest!()
  move.world.settle()
  move.world.cut.delete(endpoint)
  whileSealed()
  move.finishCopy()
  expect(faultOf(move)).toBeUndefined()
  return copiedWhileSealed(move)
}

describe('what is copied while a slot is sealed', () => {
  it('does not grow with its idle conversations', () => {
    const few = moveBusyShop(new MovingShop(10))
    expect(few).toBeGreaterThan(writtenBySeal + 3)
    expect(moveBusyShop(new MovingShop(400))).toBe(few)
  })

  it.each(['from', 'to'] as const)(
    'does not grow with an election in the set it moves %s',
    side => {
      const move = new MovingShop(100)
      expect(moveBusyShop(move, () => move.world.lead(move[side], 2))).toBeLessThan(12)
    }
  )
})

it('the plan counts the copies that move, and the new set reports its progress and the pause', () => {
  const move = new MovingShop(400)
  const { world, slot } = move
  let planned = { count: 0, ownBytes: 0, copyBytes: 0 }
  world.leader(move.from).router.measureSessions(slot, found => {
    planned = found
  })
  const arrival = () => world.leader(move.to).router.arrivals([slot])[0]!
  move.preCopy()
  expect(planned.count).toBeCloseTo(400, -1.3)
  expect(planned.copyBytes).toBeGreaterThan(planned.ownBytes / 4)
  const ratio = arrival().copiedBytes / (planned.ownBytes + planned.copyBytes)
  expect(Math.max(ratio, 1 / ratio)).toBeLessThan(2)
  move.finishCopy()
  world.pass(70)
  move.end('done')
  world.pass(20)
  expect(arrival()).toMatchObject({ isArriving: false, pauseMs: expect.closeTo(90, -1.7) })
  const reported = arrival()
  for (const replicaId of [2, 1]) world.lead(move.to, replicaId)
  expect(arrival(), 'the pause outlives the term').toEqual(reported)
})

describe('a write log', () => {
  it('that overflows makes the copy start over, while the slot is in service', () => {
    const move = new MovingShop(100, { movedChanges: 64 })
    move.preCopy()
    for (const customer of customers.slice(0, 200)) move.post(move.shop, customer)
    move.finishCopy()
    expect(move.reads().filter(({ changes }) => changes?.isReset).length).toBe(2)
    expect([faultOf(move), copiedWhileSealed(move)]).toEqual([undefined, writtenBySeal])
  })

  it.each(['done', 'aborted'] as const)('is gone after a move that was %s', outcome => {
    const move = new MovingShop(20)
    const left = () => [...move.rowsOf(move.from).keys()].filter(it => /write-log|tracked/.test(it))
    move.preCopy()
    move.send(move.shop, 'c1')
    move.world.pass(20)
    expect(left().length).toBe(3)
    if (outcome === 'done') move.finishCopy()
    move.end(outcome)
    move.world.pass(2_000)
    move.send(move.shop, 'c1')
    expect(left()).toEqual([])
  })
})

describe('a slot whose new set does not catch up', () => {
  function stuckMove() {
    const move = new MovingShop(40)
    move.preCopy()
    const { world, slot } = move
    const { move: epoch, log, position } = progressOf(move.rowsOf(move.to), slot)!
    const cursor = { log, position }
    const ask = (fields: object) => {
      const request = { slot, epoch, after: '', ranges: [], part: 'changes' as const, ...fields }
      const caller = `router/${move.to}/9`
      return world.ask(world.leader(move.from).endpoint, 'SLOT_READ', request, { slot }, caller)
    }
    return { move, cursor, ask }
  }

  it('is not sealed', () => {
    const { move, cursor, ask } = stuckMove()
    const seal = () => ask({ part: 'seal', cursors: [{ slot: move.slot, cursor }] }).payload
    for (let n = 0; n < 1_100; n++) move.post(move.shop, `new-${n}`)
    move.world.pass(100)
    expect(seal()).toMatchObject({ sealed: false })
    move.finishCopy()
    expect([faultOf(move), copiedWhileSealed(move)]).toEqual([undefined, writtenBySeal])
  })

  it('slows only its own writers, and only while the new set is reading', () => {
    const { move, cursor, ask } = stuckMove()
    const { world, shop } = move
    const near = customers.find(customer => move.homeOf(customer).setId === move.from)!
    const acceptedOf20 = (send: () => Packet): number =>
      Array.from({ length: 20 }, () => codeOf(send())).filter(code => code === 'APPEND_OK').length
    for (let review = 0; review < 12; review++) {
      move.send(shop, near)
      ask({ cursor, isHurried: true })
      world.pass(250)
    }
    expect(acceptedOf20(() => move.send(shop, near))).toBe(1)
    expect(codeOf(move.send(near, shop))).toBe('SLOT_SEALED')
    let id = 0
    const { endpoint } = world.leader(move.from)
    const other = customers.find(
      it => world.view.slotOf(it) < 32 && world.view.slotOf(it) !== move.slot
    )!
    expect(acceptedOf20(() => world.append(endpoint, other, other, ++id))).toBe(20)
    world.pass(5_000)
    expect(acceptedOf20(() => move.send(shop, near))).toBe(20)
  })
})

describe('after the handover of a large slot', () => {
  it('a message that arrived during the seal does not wait for the other conversations', () => {
    const move = new MovingShop(1_500)
    const { world, shop } = move
    // The settler reads the pages of the index in the order of their keys, in which 9 is last.
    const late = customers.slice(9 * 32).find(customer => {
      const home = move.homeOf(customer)
      return home.setId === move.from && home.slot !== move.slot
    })!
    move.preCopy()
    move.finishCopy()
    expect(codeOf(move.send(late, shop))).toBe('APPEND_OK')
    move.end('done')
    world.pass(20)
    world.register(world.leader(move.to).endpoint, shop, route({}))
    world.take('DELIVER')
    const pulls = () => world.carried.filter(({ packet }) => packet.kind === 'HISTORY_READ').length
    const latest = () =>
      freshState().sessions.at(move.rowsOf(move.to), p2pSession(shop, late)).latest
    for (let ticks = 0; latest() < 2 && ticks < 500; ticks++) world.pass(10)
    expect(latest()).toBe(2)
    expect(pulls()).toBeLessThan(250)
  })

  it('a long conversation list is sorted already, with the changes during the copy', () => {
    const move = new MovingShop(60, { unorderedSessions: 8 })
    const { world, shop } = move
    move.preCopy()
    for (const customer of ['c7', 'new', 'c3']) {
      world.pass(10)
      move.send(shop, customer)
    }
    move.finishCopy()
    const order = freshState().orders.of(move.rowsOf(move.to), { slot: move.slot, uid: shop })
    expect(order).toMatchObject({ isComplete: true, size: 61 })
    move.end('done')
    world.pass(20)
    const request = { uid: shop, limit: 3, after: '' }
    const { endpoint } = world.leader(move.to)
    const { payload } = world.ask(endpoint, 'CONVERSATIONS', request, world.routedBy(shop))
    const { conversations } = payload as Packet<'CONVERSATIONS_OK'>['payload']
    expect(conversations.map(({ state }) => state.session)).toEqual(
      ['c3', 'new', 'c7'].map(customer => p2pSession(shop, customer))
    )
  })
})
