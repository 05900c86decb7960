import { groupSession } from '@ringset/protocol'
import { isContent, type RetentionPolicy } from '@ringset/protocol/packets'
import { uidsOf } from '@ringset/test/support/router-table.ts'
import { brief, UserWorld } from '@ringset/test/support/user-world.ts'
import { describe, expect, it } from 'vitest'
import { defaultRouterLimits } from '#kernel/limits.ts'
import { timersMax } from '../state/timers.ts'

function worldWith(settings: Partial<typeof defaultRouterLimits.retention>) {
  const retention = { ...defaultRouterLimits.retention, graceMs: 0, ...settings }
  return { world: new UserWorld({ retention }), retention }
}

const texts = (world: UserWorld, uid: string, session: string, copy = false): string[] =>
  world.history(uid, session, copy).filter(isContent).map(brief)

const everywhere = (world: UserWorld, text: string): string[] =>
  ['s1', 's2'].flatMap(setId => world.rowsWith(setId, text))

function setPolicy(
  world: UserWorld,
  uid: string,
  session: string,
  given: Partial<RetentionPolicy>
) {
  const policy = { maxAgeMs: 0, maxCount: 0, ...given }
  const { version } = world.call('RETENTION', { uid, session, version: 0, policy: undefined })
  const result = world.request('RETENTION', { uid, session, version, policy })
  return typeof result === 'string' ? result : result.policy
}

describe.each(['s1', 's2'])('a session of two with its home in %s', homeSet => {
  it('loses all rows of its messages at their age, and continues', () => {
    const { world } = worldWith({ maxAgeMs: 5_000 })
    const { ann, bob, session } = world.pair(homeSet)
    const first = world.message(ann, session, 'old')
    world.call('APPEND', first)
    world.send(bob, session, '', 'pin', 1)
    world.pass(4_000)
    world.send(ann, session, 'new')
    expect(world.state(bob, session).unread).toBe(2)
    world.pass(2_500)
    for (const copy of [false, true]) expect(texts(world, bob, session, copy)).toEqual(['new'])
    expect(world.state(bob, session)).toMatchObject({ unread: 1, readTo: 0 })
    expect(world.call('PINS', { uid: bob, session }).msgids).toEqual([])
    expect(world.call('APPEND', first)).toMatchObject({ msgid: 1, duplicate: true })
    expect(world.send(ann, session, '+', 'reaction', 1)).toBe('MESSAGE_NOT_FOUND')

    world.pass(20_000)
    expect(everywhere(world, '/timeline/')).toHaveLength(2)
    expect([...everywhere(world, 'amended-message'), ...everywhere(world, '/expiry/')]).toEqual([])
    expect(world.conversations(bob).map(({ message }) => brief(message))).toEqual(['[hidden]'])
    const msgid = world.send(ann, session, 'later') as number
    expect(world.state(bob, session).unread).toBe(1)
    expect(world.state(bob, session, msgid).unread).toBe(0)
  })

  it('gets a changed setting, and keeps it through moves of both members', () => {
    const { world, retention } = worldWith({})
    const { ann, bob, session } = world.pair(homeSet)
    world.move(bob, 's1')
    for (let i = 1; i <= 10; i++) world.send(ann, session, `text ${i}`)
    retention.maxCount = 2
    world.pass(2_000)
    for (const uid of [bob, ann]) {
      world.move(uid, 's2')
      expect(texts(world, uid, session, true)).toEqual(['text 9', 'text 10'])
      expect(world.state(bob, session).unread).toBe(2)
    }
    expect(world.rowsWith('s1', session).filter(key => !key.startsWith('group/'))).toEqual([])
    for (const text of ['a', 'b']) world.send(ann, session, text)
    world.pass(1_000)
    expect(texts(world, bob, session)).toEqual(['a', 'b'])
  })

  it('refuses messages above the quota of a user, but neither retries nor recalls', () => {
    const world = new UserWorld({ storedBytesPerUser: 1_000 })
    const { ann, bob, session } = world.pair(homeSet)
    world.pass(500)
    const large = world.message(ann, session, 'x'.repeat(800))
    world.call('APPEND', large)
    expect(world.call('STORAGE', { uid: ann })).toEqual({ usedBytes: 864, quotaBytes: 1_000 })
    expect(world.send(ann, session, 'y'.repeat(100))).toBe('STORAGE_QUOTA_EXCEEDED')
    expect(world.call('APPEND', large).duplicate).toBe(true)
    expect(world.send(bob, session, 'y'.repeat(100))).toBe(2)
    expect(world.send(ann, session, '', 'recall', 1)).toBe(3)
    expect(world.call('STORAGE', { uid: ann }).usedBytes).toBe(128)
    setPolicy(world, ann, session, { maxAgeMs: 1_000 })
    const { usedBytes } = world.call('STORAGE', { uid: ann })
    world.send(ann, session, 'timed')
    world.pass(3_000)
    expect(world.call('STORAGE', { uid: ann }).usedBytes).toBe(usedBytes)
  })

  it('loses only the messages that follow its timer, also in a later copy', () => {
    const { world } = worldWith({})
    const { ann, bob, session } = world.pair(homeSet)
    world.send(ann, session, 'past')
    setPolicy(world, bob, session, { maxAgeMs: 2_000 })
    const timed = world.message(ann, session, 'fleeting')
    const { msgid } = world.call('APPEND', timed)
    world.send(bob, session, 'fleeting answer')
    world.send(ann, session, 'edited past', 'edit', 1)
    for (const target of [1, msgid]) world.send(bob, session, '', 'pin', target)
    setPolicy(world, bob, session, {})
    world.send(ann, session, 'fleeting edit', 'edit', msgid)
    world.pass(4_000)
    expect(world.conversations(bob).map(({ message }) => brief(message))).toEqual(['[hidden]'])
    world.send(ann, session, 'later')
    for (const [uid, setId] of [
      [bob, 's1'],
      [ann, 's2'],
      [bob, 's2']
    ] as const) {
      for (const copy of [false, true]) {
        const bodies = world
          .history(bob, session, copy)
          .filter(isContent)
          .map(({ body }) => `${body}`)
        expect(bodies).toEqual(['edited past', 'later'])
      }
      expect(everywhere(world, 'fleeting')).toEqual([])
      expect([ann, bob].map(one => world.state(one, session).unread)).toEqual([0, 2])
      expect(world.call('PINS', { uid: bob, session }).msgids).toEqual([1])
      world.move(uid, setId)
    }
    expect(world.state(bob, session, 1).unread).toBe(1)
    expect(world.state(bob, session, msgid).unread).toBe(1)
    expect(world.call('APPEND', timed)).toMatchObject({ msgid, duplicate: true })
    expect(world.send(ann, session, 'again', 'edit', msgid)).toBe('MESSAGE_NOT_FOUND')
    expect([...everywhere(world, '/timers/'), ...everywhere(world, '/expiry/')]).toEqual([])
  })
})

it('a copy that was cut off continues after the messages that have expired meanwhile', () => {
  const { world } = worldWith({ maxCount: 2 })
  const { ann, bob, session } = world.pair('s1')
  world.send(ann, session, 'first')
  world.cut.add(world.leader('s2').endpoint)
  for (let i = 1; i <= 10; i++) world.send(ann, session, `text ${i}`)
  world.pass(2_000)
  world.cut.clear()
  world.pass(6_000)
  expect(texts(world, bob, session, true)).toEqual(['text 9', 'text 10'])
  expect(world.state(bob, session).unread).toBe(2)
  expect(world.rowsWith('s2', '/timeline/')).toHaveLength(3)
})

it('a new copy of a group has the roster, although its events have expired', () => {
  const { world } = worldWith({ maxCount: 2 })
  const [ann = '', cid = '', name = ''] = uidsOf(world.view, 's1', 3)
  const [bob = ''] = uidsOf(world.view, 's2', 1)
  const session = groupSession(name)
  world.changeGroup(ann, session, { action: 'create', uids: [cid], settings: { history: 'all' } })
  world.changeGroup(cid, session, { action: 'leave' })
  for (let i = 1; i <= 6; i++) world.send(ann, session, `text ${i}`)
  world.pass(2_000)
  world.changeGroup(ann, session, { action: 'add', uids: [bob] })
  expect(texts(world, bob, session, true)).toEqual(['text 5', 'text 6'])
  expect(world.conversations(bob)[0]!.group).toMatchObject({ memberCount: 2 })
  world.move(cid, 's2')
  expect(world.conversations(cid)[0]!.group).toMatchObject({ state: 'left' })
  const range = { uid: cid, session, from: 1, limit: 10, copy: true }
  expect(world.call('HISTORY_READ', range)).toMatchObject({ first: 3, latest: 2, messages: [] })
  expect(setPolicy(world, bob, session, { maxCount: 1 })).toBe('NOT_ADMIN')
})

it('a policy of a conversation needs the permission, and has no effect against a blocker', () => {
  const { world, retention } = worldWith({})
  const { ann, bob, session } = world.pair('s1')
  expect(setPolicy(world, ann, session, { maxCount: 1 })).toBe('CONVERSATION_EMPTY')
  world.send(ann, session, 'evidence')
  expect(world.request('RETENTION', { uid: 'eve', session, version: 0, policy: undefined })).toBe(
    'FORBIDDEN'
  )
  world.change(bob, session, { blocked: true })
  expect(setPolicy(world, ann, session, { maxAgeMs: 1_000 })).toMatchObject({ maxAgeMs: 0 })
  world.change(bob, session, { blocked: false })
  retention.usersMaySet = false
  expect(setPolicy(world, ann, session, { maxAgeMs: 1_000 })).toBe('FORBIDDEN')
  world.pass(3_000)
  expect(texts(world, bob, session)).toEqual(['evidence'])
})

it('forgets the ids of a sender some time after its messages', () => {
  const { world } = worldWith({ maxAgeMs: 1_000, deduplicationMs: 10_000 })
  const { ann, session } = world.pair('s1')
  for (let i = 0; i < 8; i++) world.send(ann, session, 'text')
  world.pass(9_000)
  expect(everywhere(world, '/dedup/')).toHaveLength(1)
  world.pass(15_000)
  expect([...everywhere(world, '/dedup/'), ...everywhere(world, '/expiry/')]).toEqual([])
})

it('each message keeps the timer under which it was sent, and the policy of the cluster', () => {
  const { world } = worldWith({ maxAgeMs: 12_000 })
  const { ann, bob, session } = world.pair('s1')
  world.send(ann, session, 'past')
  for (const maxAgeMs of [6_000, 1_000, 60_000]) {
    setPolicy(world, bob, session, { maxAgeMs })
    world.send(ann, session, `${maxAgeMs}`)
  }
  for (const left of [['past', '6000', '60000'], ['past', '60000'], []]) {
    world.pass(5_000)
    expect(texts(world, bob, session, true)).toEqual(left)
    expect(world.state(bob, session).unread).toBe(left.length)
  }
})

it('limits the timers of a conversation, but always turns them off', () => {
  const { world } = worldWith({})
  const { ann, session } = world.pair('s1')
  for (let i = 0; i <= timersMax; i++) {
    world.send(ann, session, 'text')
    const result = setPolicy(world, ann, session, { maxCount: 1_000 + i })
    expect(result === 'TOO_MANY_TIMERS').toBe(i === timersMax)
  }
  expect(setPolicy(world, ann, session, {})).toEqual({ maxAgeMs: 0, maxCount: 0 })
})

it.each([[[]], [['past']]])('deletes stubs only if no content precedes them: %j', past => {
  const { world } = worldWith({})
  const [ann = '', name = ''] = uidsOf(world.view, 's1', 2)
  const [bob = ''] = uidsOf(world.view, 's2', 1)
  const session = groupSession(name)
  world.changeGroup(ann, session, { action: 'create', uids: [bob] })
  for (const text of past) world.send(ann, session, text)
  setPolicy(world, ann, session, { maxAgeMs: 1_000 })
  for (const count of [300, 1]) {
    for (let i = 0; i < count; i++) world.send(ann, session, 'timed')
    world.pass(3_000)
  }
  expect(texts(world, bob, session, true)).toEqual(past)
  expect(world.state(bob, session).unread).toBe(past.length)
  expect(world.rowsWith('s2', '/timeline/').length > 300).toBe(past.length > 0)
})

it('deletes a long history step after step, without a read of the schedule for each', () => {
  const { world, retention } = worldWith({})
  const { ann, session } = world.pair('s1')
  for (let i = 0; i < 6_000; i++) world.send(ann, session, 'old')
  const { replica } = world.leader('s1')
  const readRows = replica.readRows.bind(replica)
  let reads = 0
  replica.readRows = (range, done) => {
    if (range.after.includes('expiry/')) reads++
    readRows(range, done)
  }
  retention.maxCount = 1
  world.pass(5_000)
  expect(texts(world, ann, session)).toHaveLength(1)
  expect(reads).toBeGreaterThan(0)
  expect(reads).toBeLessThan(5)
})
