import { errorCodes } from '@ringset/base'
import { p2pSession } from '@ringset/protocol'
import type { Packet, PayloadOf } from '@ringset/protocol/packets'
import { MovingShop } from '@ringset/test/support/moving-slot.ts'
import { describe, expect, it } from 'vitest'

const sizes = [30, 300]

/** A shop that has just written to more customers than one response can report. */
class BusyShop extends MovingShop {
  constructor(customers: number) {
    super(customers, { changedSessions: 20, scannedSessions: 8 })
  }

  get setId(): string {
    return this.world.view.owner(this.slot)!.setId
  }

  sessionWith(customer: string): string {
    return p2pSession(this.shop, customer)
  }

  /** A customer whose conversation has its home in this set. */
  customerIn(setId: string): string {
    return Array.from({ length: 30 }, (_, i) => `c${i}`).find(
      uid => this.homeOf(uid).setId === setId
    )!
  }

  ask(fields: Partial<PayloadOf<'SYNC'>>, setId = this.setId): Packet {
    const { world, shop: uid } = this
    const request = { uid, share: 0, cursors: [], fromNewest: false, skip: 0, ...fields }
    return world.ask(world.leader(setId).endpoint, 'SYNC', request, world.routedBy(uid))
  }

  sync(fields: Partial<PayloadOf<'SYNC'>>): PayloadOf<'SYNC_OK'> {
    return (this.ask(fields) as Packet<'SYNC_OK'>).payload
  }

  start(): PayloadOf<'SYNC_OK'> {
    return this.sync({ share: 1, fromNewest: true, startMs: 0 })
  }

  /** Starts while the other set is unreachable. */
  startAlone(): PayloadOf<'SYNC_OK'> {
    const { world, shop: uid } = this
    for (const id of [1, 2, 3]) world.cut.add(world.node(this.to, id).endpoint)
    const request = { uid, share: 1, cursors: [], fromNewest: true, skip: 0, startMs: 0 }
    world.post(world.leader(this.setId).endpoint, 'SYNC', request, world.routedBy(uid))
    world.pass(1_100)
    world.cut.clear()
    return world.take('SYNC_OK')[0]!.payload
  }

  /** The msgids that a device without cursors gets in a conversation. */
  delivered(customer: string, startMs: number | undefined): number[] {
    const { pages } = this.sync({
      cursors: [{ session: this.sessionWith(customer), msgid: 0 }],
      startMs
    })
    return pages.flatMap(({ messages }) => messages.map(({ msgid }) => msgid))
  }

  position() {
    return this.sync({ position: { slotEpoch: 0, index: 0 } }).position!
  }

  move(): void {
    this.preCopy()
    this.finishCopy()
    this.end('done')
    this.world.pass(1_000)
  }

  /** The sessions that heartbeats report, and the work of the last one. */
  changesSince(position: PayloadOf<'SYNC'>['position']) {
    let answer = this.sync({ position })
    for (; answer.more; answer = this.sync({ position })) {
      expect(answer).toMatchObject({ position, compare: false })
      this.world.pass(200)
    }
    const { compare, heads, costBytes } = answer
    return { compare, sessions: heads.map(({ session }) => session).sort(), costBytes }
  }
}

describe('a new device of a busy account', () => {
  it.each<[string, (shop: BusyShop) => void]>([
    [
      'in a long term',
      shop => {
        shop.world.pass(130_000)
        for (let i = 0; i < 25; i++) shop.send(shop.shop, `c${i}`)
      }
    ],
    ['after an election', ({ world, setId }) => world.lead(setId, 2)],
    ['after a move', shop => shop.move()]
  ])('starts with one response, whose work does not grow, %s', (_, arrange) => {
    const [few, many] = sizes.map(customers => {
      const shop = new BusyShop(customers)
      arrange(shop)
      shop.world.pass(100)
      shop.start()
      const { startMs, pages, more, next, costBytes } = shop.start()
      expect({ pages, more, next }).toEqual({ pages: [], more: false, next: 0 })
      const { msgid } = (shop.send('c1', shop.shop) as Packet<'APPEND_OK'>).payload
      shop.world.pass(100)
      expect([shop.delivered('c1', startMs), shop.delivered('c2', startMs)]).toEqual([[msgid], []])
      return costBytes
    })
    expect(many).toBe(few)
  })

  it('does not wait for another set if little has changed lately', () => {
    const shop = new BusyShop(30)
    const { world } = shop
    world.pass(130_000)
    for (const id of [1, 2, 3]) world.cut.add(world.node(shop.to, id).endpoint)
    expect(shop.start()).toMatchObject({ startMs: expect.any(Number), more: false })
  })

  const afterwards: [string, (shop: BusyShop) => void][] = [
    ['nothing', () => {}],
    ['an election', ({ world, from }) => world.lead(from, 2)],
    ['an election in the other set', ({ world, to }) => world.lead(to, 2)],
    ['a move', shop => shop.move()]
  ]
  const skews: [string, (setId: string, replicaId: number) => number][] = [
    ['equal clocks', () => 0],
    ['a slow set', setId => (setId === 's2' ? -40_000 : 0)],
    ['a fast set', setId => (setId === 's2' ? 40_000 : 0)],
    ['a slow replica', (_, replicaId) => (replicaId === 2 ? -40_000 : 0)]
  ]
  it.each(
    afterwards.flatMap(one => skews.map(skew => [one[0], skew[0], one[1], skew[1]] as const))
  )('gets exactly the later messages after %s, with %s', (_event, _clocks, happen, skewOf) => {
    const shop = new BusyShop(30)
    const { world } = shop
    for (const { env, setId, replicaId } of world.nodes.values())
      env.aheadMs = skewOf(setId, replicaId)
    world.pass(100)
    const customers = ['s1', 's2'].map(setId => shop.customerIn(setId))
    for (const customer of customers) shop.send(customer, shop.shop)
    world.pass(100)
    const { startMs } = shop.start()
    happen(shop)
    world.pass(100)
    for (const customer of customers) shop.send(customer, shop.shop)
    world.pass(100)
    expect(customers.map(customer => shop.delivered(customer, startMs))).toEqual([[3], [3]])
  })

  it('skips less, but never more, after an outage of another set and an election', () => {
    const shop = new BusyShop(30)
    shop.world.pass(100)
    const { startMs } = shop.startAlone()
    shop.send('c1', shop.shop)
    shop.world.pass(100)
    expect(shop.delivered('c1', startMs)).toEqual([2])
    shop.world.lead(shop.setId, 2)
    expect(shop.delivered('c1', startMs)).toEqual([1, 2])
  })

  it('gets a settled time once all sets have answered, which any leader honours', () => {
    const shop = new BusyShop(30)
    const { world, setId } = shop
    world.pass(100)
    const { startMs } = shop.startAlone()
    world.pass(100)
    shop.send('c1', shop.shop)
    expect(shop.sync({ startMs }).startMs).toBeUndefined()
    world.pass(130_000)
    const settledMs = shop.sync({ startMs }).startMs
    world.lead(setId, 2)
    expect([shop.delivered('c1', settledMs), shop.delivered('c2', settledMs)]).toEqual([[2], []])
  })
})

describe('a device whose slot has moved', () => {
  it('learns only what has changed, in either set, with work that does not grow', () => {
    const [few, many] = sizes.map(customers => {
      const shop = new BusyShop(customers)
      const position = shop.position()
      shop.send('c1', shop.shop)
      shop.move()
      shop.send('c2', shop.shop)
      shop.changesSince(position)
      const { compare, sessions, costBytes } = shop.changesSince(position)
      expect(compare).toBe(false)
      expect(sessions).toEqual(['c1', 'c2'].map(uid => shop.sessionWith(uid)))
      return costBytes
    })
    expect(many).toBeLessThan(1.5 * few!)
  })

  it('compares all sessions if the old set is down, or the new one has another leader', () => {
    const shop = new BusyShop(30)
    const position = shop.position()
    shop.move()
    for (const id of [1, 2, 3]) shop.world.cut.add(shop.world.node(shop.from, id).endpoint)
    expect(shop.changesSince(position).compare).toBe(true)
    shop.world.cut.clear()
    shop.world.lead(shop.to, 2)
    expect(shop.sync({ position })).toMatchObject({ compare: true, more: false })
  })

  it('compares all sessions if its position is not in the log of the old set', () => {
    const shop = new BusyShop(30)
    const position = shop.position()
    shop.move()
    expect(shop.changesSince({ ...position, branch: 7 }).compare).toBe(true)
  })

  it('cannot be asked about by anyone but a router', () => {
    const shop = new BusyShop(30)
    const position = shop.position()
    const former = { seal: position, groups: [] }
    expect(shop.ask({ position, former }).payload).toMatchObject({
      code: errorCodes.FORBIDDEN.number
    })
  })
})
