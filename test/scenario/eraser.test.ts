import { p2pSession } from '@ringset/protocol'
import { messageKinds, type PayloadOf, plainHeader } from '@ringset/protocol/packets'
import { damagedKey, marksKey } from '@ringset/raft'
import type { RoutingTable } from '@ringset/routing-table'
import { compileTable } from '@ringset/routing-table/codec'
import { publicEvent } from '@ringset/services/foundation'
import { expect, test } from 'vitest'
import { withTenant } from '../../src/arbiter/tenants.ts'
import { noTenant } from '../../src/limits/tenant-work.ts'
import { addMarks } from '../../src/raft/damage/marks.ts'
import { far, GroupWorld, near } from '../support/group-world.ts'
import { MapRows } from '../support/map-rows.ts'
import { garbage } from '../support/row-damage.ts'

const [ann, cid] = near
const [bob, dan] = far

test('an erasure reaches all copies, groups, rooms and settings, even if its leaders fail', () => {
  const world = new GroupWorld()
  const { session: group } = world
  const direct = p2pSession(ann, bob)
  const header = (kind: number, target: number | string) => ({
    ...plainHeader,
    kind,
    target: target as number
  })
  world.change(bob, 'create', { uids: [ann, dan] })
  world.send(bob, 'classified edit', header(messageKinds.edit, world.send(bob, 'classified')))
  world.send(bob, '👍', header(messageKinds.reaction, world.send(ann, 'kept')))
  for (const [i, uid] of [bob, ann].entries()) {
    const body = Buffer.from(uid === bob ? 'classified' : 'kept')
    const message = { uid, deviceId: 'd', clientMsgId: 1, type: 0, header: undefined, body }
    world.get(world.homeKey(direct), 'APPEND', { ...message, session: direct })
    for (const room of [cid, dan]) {
      world.get(room, 'ROOM_CHANGE', { room, nonce: 1, keep: 5, ban: [], unban: [] })
      world.get(room, 'ROOM_PUBLISH', { room, uid, nonce: i, type: 0, body })
    }
  }
  const patch = { muted: true, blocked: true }
  for (const session of [direct, p2pSession(bob, cid)]) {
    world.get(bob, 'SETTINGS', { uid: bob, session, version: 0, patch })
  }
  world.get(bob, 'PRIVACY', { uid: bob, version: 0, groupAdds: 'none' })
  const data = () => world.get(bob, 'USER_DATA', { uid: bob, groups: false, skip: 0, limit: 9 })

  world.caller = 'client/a'
  world.get(bob, 'ERASE', { uid: bob, session: '', from: 0, inArchive: false })
  // The home of the group does not answer.
  for (const id of [1, 2, 3]) world.cut.add(world.node('s1', id).endpoint)
  world.pass(3_000)
  world.cut.clear()
  expect(data().erasure.isRunning).toBe(true)
  for (const setId of ['s1', 's2']) world.lead(setId, 2)
  for (let i = 0; i < 200 && data().erasure.isRunning; i++) world.pass(100)

  expect(data()).toMatchObject({
    erasure: { isRunning: false },
    privacy: { groupAdds: 'everyone', blocked: [] },
    conversations: [{ state: { settings: { muted: false, blocked: false } } }]
  })
  expect(world.get(bob, 'LOOKUP', { uids: [bob] }).users[0]!.bannedSinceMs).toBeGreaterThan(0)
  expect(world.info(ann)).toMatchObject({ memberCount: 2 })
  const read = (uid: string, session: string) =>
    world.get(uid, 'HISTORY_READ', { uid, session, from: 1, limit: 99, copy: true }).messages
  expect([...read(bob, direct), ...read(bob, group)]).toEqual([])
  const kept = read(dan, group).find(({ body }) => body.toString() === 'kept')
  expect(kept?.header?.status?.reactions).toEqual([])
  expect(read(ann, direct).map(({ body }) => body.toString())).toEqual(['', 'kept', ''])
  expect(world.get(cid, 'ROOM_READ', { room: cid }).messages).toMatchObject([{ from: ann }])
  const rows = [...world.nodes.values()].flatMap(({ disk }) => [...disk.rows])
  const keysWith = (text: string) => rows.filter(([, row]) => row.includes(text)).map(([k]) => k)
  expect(keysWith('classified')).toEqual([])
  expect(keysWith('kept')).not.toEqual([])
})

function erase(world: GroupWorld, uid: string): void {
  world.caller = 'client/a'
  world.get(uid, 'ERASE', { uid, session: '', from: 0, inArchive: false })
  const data = () => world.get(uid, 'USER_DATA', { uid, groups: false, skip: 0, limit: 1 })
  for (let i = 0; i < 200 && data().erasure.isRunning; i++) world.pass(100)
}

test.each([
  ['garbled', garbage, 0],
  ['missing', undefined, 0],
  ['garbled in a long conversation', garbage, 300],
  ['missing in a long conversation', undefined, 300]
])('an erasure replaces messages that are %s on all replicas, and goes on', (_, value, more) => {
  const world = new GroupWorld()
  const { session } = world
  world.change(ann, 'create', { uids: [bob, dan] })
  const senders = [ann, bob, bob, ...Array(more).fill(ann), bob, ann]
  const [, second] = senders.map(uid => world.send(uid, uid === bob ? 'classified' : 'kept'))
  const home = [1, 2, 3].map(id => world.node('s1', id))
  const keys = [...home[0]!.disk.rows.keys()]
    .filter(key => key.includes(`/timeline/${session}/`))
    .sort()
    .slice((second as number) - 1, (second as number) + 1)
  const marks = new MapRows()
  addMarks(marks, keys)
  for (const { replica } of home) {
    replica.damaged = []
    replica.tamper(new Map(keys.map(key => [key, value])))
    replica.tamper(new Map([[marksKey, marks.get(marksKey)]]))
  }

  erase(world, bob)
  const { erasure } = world.get(bob, 'USER_DATA', { uid: bob, groups: false, skip: 0, limit: 1 })
  expect(erasure.isRunning).toBe(false)
  const rows = [...world.nodes.values()].flatMap(({ disk }) => [...disk.rows])
  expect(rows.filter(([, row]) => row.includes('classified')).map(([key]) => key)).toEqual([])
  const read = { uid: ann, session, from: 1, limit: 6, copy: true }
  expect(world.get(ann, 'HISTORY_READ', read).messages).toHaveLength(6)
  expect(home.flatMap(({ replica }) => replica.damaged!.map(damagedKey))).toEqual([])
})

test('the messages of an erased user are not unread in any set', () => {
  const world = new GroupWorld()
  const direct = p2pSession(cid, bob)
  world.change(ann, 'create', { uids: [bob, cid, dan] })
  const mention = { ...plainHeader, mentions: [cid, dan] }
  const sent = [bob, bob, bob, ann, bob].map(uid => world.send(uid, 'hi', mention) as number)
  world.get(dan, 'READ', { uid: dan, session: world.session, msgid: sent[0]! })
  let clientMsgId = 0
  const write = (uid: string) => {
    const message = { uid, deviceId: 'd', type: 0, header: undefined, body: Buffer.from('hi') }
    const append = { ...message, clientMsgId: ++clientMsgId, session: direct }
    world.get(world.homeKey(direct), 'APPEND', append)
  }
  for (const uid of [bob, cid, bob]) write(uid)
  const stateOf = (uid: string, session: string) =>
    world
      .get(uid, 'CONVERSATIONS', { uid, limit: 9, after: '' })
      .conversations.find(({ state }) => state.session === session)!.state
  const counts = () => [
    ...[cid, dan]
      .map(uid => stateOf(uid, world.session))
      .map(state => [state.unread, state.mentions]),
    stateOf(cid, direct).unread
  ]
  expect(counts()).toEqual([[5, 5], [4, 4], 2])

  erase(world, bob)
  expect(counts()).toEqual([[1, 1], [1, 1], 0])
  for (const setId of ['s1', 's2']) world.lead(setId, 2)
  const read = { uid: dan, session: world.session, msgid: sent[1]! }
  expect(world.get(dan, 'READ', read)).toMatchObject({ unread: 1 })
  expect(() => write(bob)).toThrow('UID_RETIRED')
  expect(counts()).toEqual([[1, 1], [1, 1], 0])
})

test('a sink gets the event of an erasure when it has finished', () => {
  const sinks = [{ id: 'feed', isArchive: false }]
  const world = new GroupWorld({ events: { keepMs: 60_000, backlogMs: 60_000, sinks } })
  erase(world, bob)
  const { endpoint } = world.leader('s2')
  const exporter = { sink: 'feed', bootId: 1 }
  world.ask(endpoint, 'EVENTS_LEASE', { ...exporter, error: '' })
  const pull = { ...exporter, lane: 0, lanes: 1, limit: 9, delivered: [] }
  const sequence = world.post(endpoint, 'EVENTS_PULL', pull)
  world.pass(400)
  const { events } = world.answer(sequence).payload as PayloadOf<'EVENTS_PULL_OK'>
  expect(events.map(publicEvent)).toMatchObject([{ type: 'user.erased', data: { uid: bob } }])
})

test('the erasures of a tenant do not keep those of others waiting', () => {
  const world = new GroupWorld()
  const table = world.view.table!
  const epoch = table.epoch + 1
  const next = withTenant(table, { id: 'acme', prefix: 'acme-' }, epoch) as RoutingTable
  world.adopt(compileTable({ ...next, epoch }))
  world.pass(500)
  const tenantOf = (uid: string) => (uid.startsWith('acme-') ? 'acme' : noTenant)
  for (const { env } of world.nodes.values())
    Object.assign(env, { tenantWork: { tenantOf, rate: 1, charge() {} } })
  world.caller = 'client/a'
  const erase = (uid: string) =>
    world.get(uid, 'ERASE', { uid, session: '', from: 0, inArchive: false })
  const isRunning = (uid: string) =>
    world.get(uid, 'USER_DATA', { uid, groups: false, skip: 0, limit: 0 }).erasure.isRunning
  for (let i = 0; i < 80; i++) erase(`acme-${i}`)
  world.pass(100)
  erase(ann)
  world.pass(10_000)
  expect([isRunning('acme-0'), isRunning(ann)]).toEqual([true, false])
})

test('a leader looks for rooms once, and notices each room that keeps a message later', () => {
  const world = new GroupWorld()
  let reads = 0
  for (const { replica } of world.nodes.values()) {
    const readRows = replica.readRows.bind(replica)
    replica.readRows = (range, done) => {
      const isOfNotices = range.after.includes('pending-notice')
      if (range.after.includes('/room-range/') || (range.maxBytes > 1_024 && !isOfNotices)) reads++
      readRows(range, done)
    }
  }
  erase(world, ann)
  reads = 0
  erase(world, cid)
  // Each set reads only the slot that it is asked about.
  expect(reads).toBe(2)

  for (const room of [cid, dan]) {
    world.get(room, 'ROOM_CHANGE', { room, nonce: 1, keep: 5, ban: [], unban: [] })
    world.get(room, 'ROOM_PUBLISH', { room, uid: bob, nonce: 1, type: 0, body: Buffer.from('hi') })
    expect(world.get(room, 'ROOM_READ', { room }).messages).toHaveLength(1)
  }
  erase(world, bob)
  for (const room of [cid, dan]) expect(world.get(room, 'ROOM_READ', { room }).messages).toEqual([])
})

test('an erasure examines only the part of a long group in which its user has written', () => {
  const [few, many] = [400, 1_000].map(length => {
    const world = new GroupWorld()
    world.change(ann, 'create', { uids: [bob, cid, dan] })
    const target = world.send(ann, 'kept') as number
    for (let i = 0; i < length; i++) {
      if (i === 100) world.send(dan, '👍', { ...plainHeader, kind: messageKinds.reaction, target })
      world.send(ann, 'filler')
    }
    const stepsOf = (uid: string): number => {
      const steps = () => world.carried.filter(({ packet }) => packet.kind === 'ERASE').length
      const before = steps()
      erase(world, uid)
      return steps() - before
    }
    // The first erasure of a term has to find out who has written.
    expect(stepsOf(bob)).toBeLessThan(10)
    const steps = [stepsOf(cid), stepsOf(dan)]
    const read = { uid: ann, session: world.session, from: target, limit: 1, copy: true }
    expect(world.get(ann, 'HISTORY_READ', read).messages[0]!.header?.status?.reactions).toEqual([])
    return steps
  })
  expect(many).toEqual(few)
})
