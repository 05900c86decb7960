import { p2pSession } from '@ringset/protocol'
import { type MessageHeader, plainHeader } from '@ringset/protocol/packets'
import { encodeValue, keyIn } from '@ringset/protocol/records'
import { scheduleRecords } from '@ringset/protocol/server'
import { far, GroupWorld, near } from '@ringset/test/support/group-world.ts'
import { describe, expect, it } from 'vitest'

const [ann] = near
const [bob] = far
const root = 2

/** A group in which `ann` has written a thread root that `bob` has not read. */
class World extends GroupWorld {
  constructor() {
    super()
    this.change(ann, 'create', { uids: [bob], settings: { alerting: 'members' } })
    this.send(ann, 'root')
  }

  write(uid: string, fields: Partial<MessageHeader>, id?: number) {
    return this.send(uid, 'a', { ...plainHeader, ...fields }, id)
  }

  counts(uid: string) {
    const { readTo, unread, mentions = 0 } = this.listed(uid)!.state
    return { readTo, unread, mentions }
  }

  unreadReplies(uid: string): number[] {
    return this.get(uid, 'THREADS', { uid, session: '' }).threads.map(({ unread }) => unread)
  }
}

const reply = (broadcast = false) => ({ thread: { root, broadcast, author: '' } })

describe('a deferred message', () => {
  it('leaves messages and mentions unread, and is not unread itself', () => {
    const world = new World()
    world.write(ann, { mentions: [bob] })
    world.write(bob, { deferred: true, mentionsAll: true })
    expect(world.counts(bob)).toEqual({ readTo: 1, unread: 2, mentions: 1 })
    expect(world.counts(ann)).toEqual({ readTo: 3, unread: 1, mentions: 1 })
    world.get(bob, 'READ', { uid: bob, session: world.session, msgid: root })
    expect(world.counts(bob)).toEqual({ readTo: 2, unread: 1, mentions: 1 })
    world.send(bob)
    expect(world.counts(bob)).toEqual({ readTo: 5, unread: 0, mentions: 0 })
  })

  it.each([false, true])('leaves the replies of a thread unread (chosen: %s)', isChosen => {
    const world = new World()
    const mark = { uid: bob, session: world.session, root, readTo: 0, version: 0 }
    if (isChosen) world.get(bob, 'THREAD_MARK', { ...mark, following: true })
    world.write(ann, { ...reply(true), mentions: [bob] })
    const last = world.write(bob, { ...reply(true), deferred: true }) as number
    expect(world.unreadReplies(bob)).toEqual([1])
    expect(world.counts(bob)).toEqual({ readTo: 1, unread: 2, mentions: 1 })
    world.get(bob, 'THREAD_MARK', { ...mark, readTo: last })
    expect(world.unreadReplies(bob)).toEqual([0])
    expect(world.counts(bob)).toEqual({ readTo: 1, unread: 1, mentions: 0 })
  })

  it('is omitted once from the count of its sender when it has disappeared', () => {
    const world = new World()
    const policy = { maxAgeMs: 1_000, maxCount: 0 }
    world.get(world.name, 'RETENTION', { uid: ann, session: world.session, version: 0, policy })
    world.write(bob, { deferred: true })
    world.pass(4_000)
    expect(world.counts(bob).unread).toBe(1)
  })

  it('is a retry of the same message without the flag', () => {
    const world = new World()
    expect([world.send(bob, 'a', undefined, 77), world.write(bob, { deferred: true }, 77)]).toEqual(
      [3, 3]
    )
    expect([world.write(bob, { deferred: true }, 78), world.send(bob, 'a', undefined, 78)]).toEqual(
      [4, 4]
    )
  })
})

it('a message keeps the lifetime of its timer, also in a retry after a change', () => {
  const world = new World()
  const setTimer = (version: number, maxAgeMs: number) =>
    world.get(world.name, 'RETENTION', {
      uid: ann,
      session: world.session,
      version,
      policy: { maxAgeMs, maxCount: 0 }
    })
  const lifetime = () => world.listed(bob)!.message.header?.lifetimeMs
  const { version } = setTimer(0, 60_000)
  const msgid = world.write(ann, {}, 77)
  setTimer(version, 0)
  expect([world.write(ann, {}, 77), lifetime()]).toEqual([msgid, 60_000])
  world.write(ann, {})
  expect(lifetime()).toBeUndefined()
})

it('a permit allows one message of its user, even after the window of deduplication', () => {
  const world = new World()
  const owner = world.name
  const key = keyIn(scheduleRecords.permit, '7')
  const content = { value: encodeValue({ uid: bob, id: 'a', msgid: 0 }), dueAtMs: 0, isTask: true }
  expect(world.write(bob, { permit: 7 })).toBe('DUPLICATE_EXPIRED')
  world.caller = 'control/n1'
  world.get(owner, 'RECORDS_WRITE', { owner, id: 1, changes: [{ key, version: 0, content }] })
  expect(world.write(ann, { permit: 7 })).toBe('DUPLICATE_EXPIRED')
  expect([world.write(bob, { permit: 7 }), world.write(bob, { permit: 7 })]).toEqual([
    3,
    'DUPLICATE_EXPIRED'
  ])
  const { records } = world.get(owner, 'RECORDS_READ', { owner, key, after: '', limit: 0 })
  expect(JSON.parse(`${records[0]!.value}`)).toMatchObject({ msgid: 3 })
})

it("a reminder is unread in its user's notes, and is refused elsewhere", () => {
  const world = new GroupWorld()
  const session = p2pSession(bob, bob)
  const header = { ...plainHeader, notice: true, reminder: true }
  const message = { session, uid: bob, deviceId: 'd', type: 0, body: Buffer.from('a') }
  const read = (msgid: number) => world.get(bob, 'READ', { uid: bob, session, msgid }).unread
  expect(world.request(bob, 'APPEND', { ...message, clientMsgId: 1, header })).toBe('FORBIDDEN')
  world.caller = 'control/n1'
  for (const clientMsgId of [1, 2, 3]) {
    world.get(bob, 'APPEND', {
      ...message,
      clientMsgId,
      header: clientMsgId === 2 ? undefined : header
    })
  }
  expect([0, 1, 2, 3].map(read)).toEqual([2, 1, 1, 0])
  expect(world.send(ann, 'a', header)).toBe('BAD_PACKET')
})
