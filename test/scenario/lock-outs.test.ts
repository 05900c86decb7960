import { p2pSession } from '@ringset/protocol'
import { messageKinds, plainHeader, type UserChange } from '@ringset/protocol/packets'
import type { RoutingTable } from '@ringset/routing-table'
import { compileTable } from '@ringset/routing-table/codec'
import { expect, test } from 'vitest'
import { far, GroupWorld, near } from '../support/group-world.ts'

const [ann] = near
const [bob] = far

/** The group's home is `s1`, and `bob` is a user of `s2`. */
class World extends GroupWorld {
  constructor(setIds?: string[]) {
    super({}, setIds)
    this.pass(1_500)
    this.change(ann, 'create', { uids: [bob] })
  }

  asBackEnd<T>(work: () => T): T {
    this.caller = 'client/a'
    try {
      return work()
    } finally {
      this.caller = 'logic/l1'
    }
  }

  /** Sends a request for `bob` whose response may take some time. */
  #await(kind: 'USER_CHANGE' | 'ERASE', payload: object) {
    const { endpoint } = this.leader(this.view.owner(this.view.slotOf(bob))!.setId)
    this.outside = []
    this.post(endpoint, kind, payload as never, this.routedBy(bob), 'client/a')
    for (;;) {
      const [answer] = this.take(`${kind}_OK`)
      if (answer !== undefined) return answer.payload
      this.pass(10)
    }
  }

  get #changes(): number {
    return this.get(bob, 'LOOKUP', { uids: [bob] }).users[0]!.changes
  }

  changeBob(change: UserChange) {
    return this.#await('USER_CHANGE', { uid: bob, change, after: this.#changes })
  }

  eraseBob(): void {
    this.#await('ERASE', { uid: bob, session: '', from: this.#changes, inArchive: false })
  }

  edit(change: (table: RoutingTable) => Partial<RoutingTable>): void {
    const table = this.view.table!
    this.adopt(compileTable({ ...table, epoch: table.epoch + 1, ...change(table) }))
  }

  setDown(setId: string, isDown: boolean, isKnown = true): void {
    for (const id of [1, 2, 3]) this.cut[isDown ? 'add' : 'delete'](this.node(setId, id).endpoint)
    if (!isKnown) return
    const facts = { bootId: 1, state: isDown ? 'down' : 'up' } as const
    this.edit(({ sets }) => ({
      sets: sets.map(set =>
        set.id === setId ? { ...set, routers: set.routers.map(one => ({ ...one, ...facts })) } : set
      )
    }))
  }

  until(isMet: () => boolean): void {
    for (let i = 0; i < 300 && !isMet(); i++) this.pass(100)
    expect(isMet()).toBe(true)
  }
}

test('once a ban has returned, another set stores nothing from the user', () => {
  const world = new World()
  const publish = () =>
    world.request(ann, 'ROOM_PUBLISH', {
      room: ann,
      uid: bob,
      nonce: 1,
      type: 0,
      body: Buffer.of(1)
    })
  expect(world.changeBob('ban')).toEqual({ changed: true, connections: 0, isPartial: undefined })
  expect([world.send(bob), publish(), world.change(bob, 'leave')]).toEqual(Array(3).fill('BANNED'))
  expect(world.asBackEnd(() => world.send(bob))).toBeTypeOf('number')
  world.changeBob('unban')
  expect(world.send(bob)).toBeTypeOf('number')
})

test.for([true, false])('a ban is partial until a set is back (known as down: %s)', isKnown => {
  const world = new World()
  world.setDown('s1', true, isKnown)
  expect(world.changeBob('ban')).toMatchObject({ changed: true, isPartial: true })
  world.lead('s2', 2)
  world.pass(1_000)
  world.setDown('s1', false, isKnown)
  world.until(() => world.send(bob) === 'BANNED')
  expect(world.changeBob('ban')).toMatchObject({ changed: false, isPartial: undefined })
})

test('a pending notice moves with its slot', () => {
  const world = new World(['s1', 's2', 's3'])
  world.changeBob('ban')
  world.setDown('s1', true)
  expect(world.changeBob('unban')).toMatchObject({ isPartial: true })
  world.move(bob, 's3')
  world.setDown('s1', false)
  world.until(() => world.send(bob) !== 'BANNED')
})

test('a set that joins later, and a new history, get the notices again', () => {
  const world = new World(['s1', 's2', 's3'])
  const all = world.view.table!.sets
  world.edit(() => ({ sets: all.slice(0, 2) }))
  world.pass(1_000)
  world.changeBob('ban')
  world.edit(() => ({ sets: all }))
  world.move(world.name, 's3')
  expect(world.send(bob)).toBe('BANNED')

  world.edit(({ epoch }) => ({ recovery: { era: 0, epoch } }))
  world.until(() => world.send(bob) === 'BANNED')
})

test('a back end cannot write as an erased user', () => {
  const world = new World()
  const sent = world.send(bob) as number
  world.eraseBob()
  const message = { uid: bob, nonce: 1, type: 0, body: Buffer.of(1) }
  world.asBackEnd(() => {
    expect(world.send(bob)).toBe('UID_RETIRED')
    expect(world.request(ann, 'ROOM_PUBLISH', { ...message, room: ann })).toBe('UID_RETIRED')
    expect(world.change(bob, 'add', { uids: [far[1]] })).toBe('UID_RETIRED')
    const recall = { ...plainHeader, kind: messageKinds.recall, target: sent }
    expect(world.send(bob, '', recall)).toBeTypeOf('number')
  })
})

test('an erasure finds a conversation that only a set which was down knew', () => {
  const world = new World()
  const uid = far[1]
  const session = near.map(peer => p2pSession(peer, uid)).find(one => world.homeKey(one) !== uid)!
  for (const id of [1, 2, 3]) world.cut.add(world.node('s2', id).endpoint)
  const body = Buffer.from('classified')
  const message = { uid, session, deviceId: 'd', clientMsgId: 1, type: 0, header: undefined, body }
  world.get(world.homeKey(session), 'APPEND', message)
  world.cut.clear()
  world.setDown('s1', true)
  const erasure = () =>
    world.get(uid, 'USER_DATA', { uid, groups: false, skip: 0, limit: 1 }).erasure
  world.caller = 'client/a'
  world.post(
    world.leader('s2').endpoint,
    'ERASE',
    { uid, session: '', from: 0, inArchive: false },
    world.routedBy(uid),
    world.caller
  )
  world.until(() => erasure().finishedAtMs > 0)
  expect(erasure().isPartial).toBe(true)

  world.setDown('s1', false)
  world.until(() => !erasure().isPartial)
  world.pass(1_000)
  const rows = [...world.nodes.values()].flatMap(({ disk }) => [...disk.rows])
  expect(rows.filter(([, row]) => row.includes('classified')).map(([key]) => key)).toEqual([])
})
