import { p2pSession, parseSession } from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'
import { assignRuns } from '@ringset/routing-table'
import { compileTable } from '@ringset/routing-table/codec'
import type { RouterLimits } from '../../src/router/kernel/limits.ts'
import { twoSetTable, uidsOf } from './router-table.ts'
import { appendPayload, RouterWorld } from './router-world.ts'

/** A world in which a test takes a slot through the steps of a move, as the arbiter would. */
export class MovingSlot {
  readonly world: RouterWorld
  readonly slot: number
  readonly from: string
  readonly to: string

  constructor(slot: number, limits: Partial<RouterLimits> = {}) {
    const view = twoSetTable()
    this.world = new RouterWorld(view, ['s1', 's2'], { limits, transferLeaseMs: 600_000 })
    this.slot = slot
    this.from = view.owner(slot)!.setId
    this.to = this.from === 's1' ? 's2' : 's1'
  }

  /** Begins the move, and lets it copy the slot. It is not sealed, because no arbiter answers. */
  preCopy(): void {
    const { world, slot, to } = this
    world.cut.add('arbiter/1')
    world.pass(3_000)
    const epoch = world.view.epoch + 1
    world.adopt(compileTable({ ...world.view.table!, epoch, moves: [{ slot, to, epoch }] }))
    for (let count = -1; count !== this.reads().length; world.pass(300)) count = this.reads().length
  }

  /** Lets the move go on until the new set reports it, or `isDone`. */
  finishCopy(isDone = () => false): void {
    const { world } = this
    world.cut.delete('arbiter/1')
    const isImported = () => world.take('MOVE_REPORT').some(it => it.payload.outcome === 'imported')
    for (let ticks = 0; !isImported() && !isDone(); ticks++) {
      if (ticks > 2_000) throw new Error('the slot is not imported')
      world.pass(10)
    }
  }

  /** Ends the move in the routing table. */
  end(outcome: 'done' | 'aborted'): void {
    const table = this.world.view.table!
    const epoch = table.epoch + 1
    const owners = new Map(outcome === 'done' ? [[this.slot, this.to]] : [])
    const runs = assignRuns(table.runs, owners, epoch)
    this.world.adopt(compileTable({ ...table, epoch, runs, moves: [] }))
  }

  /** The responses of the old set so far. */
  reads(): Packet<'SLOT_READ_OK'>['payload'][] {
    return this.world.carried.flatMap(({ packet }) =>
      packet.kind === 'SLOT_READ_OK' ? packet.payload : []
    )
  }

  /** A copy of the rows of a set's leader. */
  rowsOf(setId: string): Map<string, Buffer> {
    return new Map(this.world.leader(setId).disk.rows)
  }
}

/** The moving slot has an account that has sent a message to each of its customers. */
export class MovingShop extends MovingSlot {
  readonly shop: string
  #clientMsgId = 0

  constructor(customers: number, limits: Partial<RouterLimits> = {}) {
    const view = twoSetTable()
    const [shop] = uidsOf(view, 's1', 1) as [string]
    super(view.slotOf(shop), limits)
    this.shop = shop
    for (let n = 0; n < customers; n++) this.post(shop, `c${n}`)
    this.world.settle()
    this.world.pass(100)
  }

  /** The set and the slot that are the home of the shop's conversation with a customer. */
  homeOf(customer: string): { setId: string; slot: number } {
    const { view } = this.world
    const slot = view.slotOf(parseSession(p2pSession(this.shop, customer)).routingKey)
    return { setId: view.owner(slot)!.setId, slot }
  }

  post(from: string, to: string): number {
    const { world } = this
    const { endpoint } = world.leader(this.homeOf(from === this.shop ? to : from).setId)
    const payload = appendPayload(from, to, ++this.#clientMsgId)
    return world.post(endpoint, 'APPEND', payload, world.sessionHeader(from, to))
  }

  send(from: string, to: string): Packet {
    const sequence = this.post(from, to)
    this.world.settle()
    return this.world.answer(sequence)
  }
}
