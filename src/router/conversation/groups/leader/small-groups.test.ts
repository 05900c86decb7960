import { groupSession, p2pSession } from '@ringset/protocol'
import { far, near } from '@ringset/test/support/group-world.ts'
import { UserWorld } from '@ringset/test/support/user-world.ts'
import { expect, it } from 'vitest'

const [ann, local] = near
const [bob, cid, eve] = far
const session = groupSession(near[7]!)

function worldWith(...others: string[]): UserWorld {
  const world = new UserWorld()
  world.changeGroup(ann, session, { action: 'create', uids: [local, bob, cid, ...others] })
  for (const uid of [ann, local, bob, cid, eve]) world.connect(uid)
  world.send(ann, session, 'hi')
  world.pass(100)
  return world
}

const informed = (world: UserWorld): string[] =>
  [ann, local, bob, cid, eve].filter(uid => world.received(uid).receipts.length > 0)
const cursorsFor = (world: UserWorld, uid: string) => {
  const request = { uid, session, msgid: Number.MAX_SAFE_INTEGER, withCursors: true }
  const { cursors = [] } = world.call('READ_BY', request)
  return Object.fromEntries(cursors.map(one => [one.uid, one.msgid]))
}
const contactsOf = (world: UserWorld, uid: string): string[] =>
  world.call('CONTACTS', { uid, uids: [ann, bob, eve], groups: [session, 'malformed'] }).contacts

it('a receipt reaches the other members in all sets, and can be read again', () => {
  const world = worldWith()
  world.state(bob, session, 2)
  expect(informed(world)).toEqual([ann, local, cid])
  expect(world.received(ann).receipts).toEqual([{ session, uid: bob, msgid: 2 }])
  expect(cursorsFor(world, local)).toEqual({ [ann]: 2, [local]: 0, [bob]: 2, [cid]: 0 })
  expect([contactsOf(world, cid), contactsOf(world, eve)]).toEqual([[ann, bob], []])
})

it('a blocked or removed member gets no receipts and no presence', () => {
  const world = worldWith()
  world.change(bob, p2pSession(bob, local), { blocked: true })
  world.changeGroup(ann, session, { action: 'remove', uids: [cid] })
  world.state(bob, session, 2)
  expect(informed(world)).toEqual([ann])
  expect(cursorsFor(world, local)[bob]).toBe(0)
  expect(world.call('READ_BY', { uid: local, session, msgid: 2 }).read).toEqual([ann])
  expect([contactsOf(world, local), contactsOf(world, cid)]).toEqual([[ann], []])
})

it('a blocked member does not see the blocker type, in any set', () => {
  const world = worldWith()
  for (const uid of [local, cid]) world.change(bob, p2pSession(bob, uid), { blocked: true })
  world.post(world.leaderOf(bob), 'SIGNAL', { uid: bob, session, name: 'typing' })
  world.pass(200)
  const seen = [ann, local, cid].filter(uid => world.received(uid).signals.length > 0)
  expect(seen).toEqual([ann])
})

it('the gateways of a blocked user learn when the block ends', () => {
  const world = worldWith()
  for (const blocked of [true, false]) world.change(bob, p2pSession(bob, local), { blocked })
  expect(world.take('UNWATCH').map(({ payload }) => payload.isLifted)).toEqual([undefined, true])
})

it('a group of eleven has neither', () => {
  const world = worldWith(...Array.from({ length: 7 }, (_, i) => `other${i}`))
  world.state(bob, session, 2)
  expect([informed(world), contactsOf(world, cid)]).toEqual([[], []])
})

it('the cursors of a set that is down are missing, and the others are known', () => {
  const world = worldWith()
  for (const replica of [1, 2, 3]) world.cut.add(`router/s2/${replica}`)
  expect(cursorsFor(world, local)).toEqual({ [ann]: 2, [local]: 0 })
})
