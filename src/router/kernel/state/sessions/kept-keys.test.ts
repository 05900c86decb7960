import { retryIdMs } from '@ringset/base'
import { firstKeyId, parseSession } from '@ringset/protocol'
import { blankChange } from '@ringset/protocol/packets'
import { UserWorld } from '@ringset/test/support/user-world.ts'
import { expect, it } from 'vitest'
import { defaultRouterLimits } from '#kernel/limits.ts'
import { keyWindow } from './dedup.ts'

const batch = Array.from({ length: keyWindow + 1 }, (_, i) => i + 1)

function setUp(...options: ConstructorParameters<typeof UserWorld>) {
  const world = new UserWorld(...options)
  const { ann, bob, session } = world.pair('s1')
  const message = (key: number) => ({
    ...world.message(ann, session, `text ${key}`),
    clientMsgId: firstKeyId + key,
    hasKey: true
  })
  const send = (key: number, fields = {}) => {
    const result = world.request('APPEND', { ...message(key), ...fields })
    return typeof result === 'string' ? result : result.msgid
  }
  const sendAll = (keys = batch, fields = {}) => keys.map(key => send(key, fields))
  const rowsOf = (set: string) =>
    ['/kept-keys/', '/key-expiry/'].flatMap(kind => world.rowsWith(set, kind))
  const moveTo = (set: string) => world.move(parseSession(session).routingKey, set)
  return { world, ann, bob, session, message, send, sendAll, rowsOf, moveTo }
}

it('recognizes a replayed batch after a failover and a slot move', () => {
  const { world, message, send, sendAll, rowsOf, moveTo } = setUp()
  expect(sendAll()).toEqual(batch)
  world.lead('s1', 2)
  expect(sendAll()).toEqual(batch)
  moveTo('s2')
  expect(sendAll(batch, { deviceId: 'other' })).toEqual(batch)
  expect(send(1, { body: Buffer.from('other') })).toBe('MESSAGE_ID_REUSED')
  const { routingKey } = parseSession(message(1).session)
  const check = world.ask(
    world.leaderOf(routingKey),
    'APPEND_CHECK',
    message(1),
    world.routedBy(routingKey)
  )
  expect(check.payload).toMatchObject({ stored: { msgid: 1 } })
  world.pass(1_000)
  expect(rowsOf('s1')).toEqual([])
})

it('keeps rows small when all ids have the same last digits', () => {
  const { world, sendAll, rowsOf } = setUp()
  const keys = batch.map(key => key * 2 ** 40)
  sendAll(keys)
  expect(sendAll(keys)).toEqual(batch)
  world.pass(1_000)
  expect(rowsOf('s1')).toHaveLength(2 * 4)
})

it('keeps keys longer than their messages, and the last 255 longer than the window', () => {
  const retention = { ...defaultRouterLimits.retention, graceMs: 0, maxAgeMs: 1_000 }
  const { world, send, sendAll, rowsOf, moveTo } = setUp({ idempotencyWindowMs: 30_000, retention })
  const msgids = sendAll()
  moveTo('s2')
  world.pass(15_000)
  expect(world.rowsWith('s2', 'text 1')).toEqual([])
  expect(send(1)).toBe(msgids[0])
  world.pass(25_000)
  expect([...rowsOf('s1'), ...rowsOf('s2')]).toEqual([])
  expect(send(2)).toBe(msgids[1])
  expect(send(1)).toBeGreaterThan(batch.length)
})

it('refuses only the new keys of a sender at the limit, until old ones expire', () => {
  const limits = { idempotencyWindowMs: 20_000, idempotencyKeys: 2 }
  const { world, ann, bob, session, send, sendAll } = setUp(limits)
  send(1)
  world.pass(10_000)
  expect(sendAll([2, 3, 1])).toEqual([2, 'TOO_MANY_KEYS', 1])
  expect(send(3, { uid: bob })).toBe(3)
  expect(world.send(ann, session, 'without a key')).toBe(4)
  const { header, body } = world.message(ann, session, '', 'recall', 4)
  expect(send(9, { header, body })).toBe(5)
  world.pass(9_000)
  expect(send(3)).toBe('TOO_MANY_KEYS')
  world.pass(7_000)
  expect(sendAll([3, 4])).toEqual([6, 'TOO_MANY_KEYS'])
})

it('stores no more rows for generated ids', () => {
  const { world, sendAll, rowsOf } = setUp()
  expect(sendAll([1, 2, 1], { hasKey: undefined })).toEqual([1, 2, 1])
  world.pass(1_000)
  expect(rowsOf('s1')).toEqual([])
})

/** Lets minutes pass in few steps. */
function passRoughly(world: UserWorld, ms: number): void {
  for (let passedMs = 0; passedMs < ms; passedMs += 500) {
    for (const { env } of world.nodes.values()) env.now += 490
    world.pass(10)
  }
}

it('keeps retry ids for minutes, apart from the quota of keys', () => {
  const { world, send, sendAll, rowsOf, moveTo } = setUp({ idempotencyKeys: 1 })
  expect(sendAll(batch, { hasKey: false })).toEqual(batch)
  expect([send(1_000), send(1_001)]).toEqual([batch.length + 1, 'TOO_MANY_KEYS'])
  moveTo('s2')
  passRoughly(world, retryIdMs - 30_000)
  expect(sendAll(batch, { hasKey: false })).toEqual(batch)
  passRoughly(world, 150_000)
  expect(rowsOf('s2')).toHaveLength(2)
  expect(send(1_001)).toBe('TOO_MANY_KEYS')
})

function setUpGroup(...options: Parameters<typeof setUp>) {
  const { world, ann, bob } = setUp(...options)
  const change = (action: 'create' | 'add' | 'remove', id: number, digest?: number) => {
    const request = { uid: ann, session: 'group/team', id, digest }
    const result = world.request('GROUP_CHANGE', {
      ...request,
      change: { ...blankChange, action, uids: [bob] }
    })
    return typeof result === 'string' ? result : result.msgid
  }
  change('create', 1_000)
  return { world, change, isMember: () => world.send(bob, 'group/team', 'hi') !== 'NOT_MEMBER' }
}

it('does not restore a removed member when many group changes are replayed', () => {
  const { change, isMember } = setUpGroup()
  for (const id of batch) change('add', id, 7)
  change('remove', 1_001)
  for (const id of batch) change('add', id, 7)
  // A client of version 3.0 sends no digest.
  change('add', 1)
  expect(isMember()).toBe(false)
})

it('never reports a different group change under a used key as done', () => {
  const { world, change, isMember } = setUpGroup({ idempotencyWindowMs: 5_000, idempotencyKeys: 1 })
  change('add', 1, 7)
  expect(change('remove', 1, 8)).toBe('MESSAGE_ID_REUSED')
  expect(change('add', 2, 8)).toBe('TOO_MANY_KEYS')
  world.pass(15_000)
  expect(change('remove', 1, 8)).toBe(2)
  world.pass(15_000)
  expect(change('add', 1, 7)).toBe(1)
  expect(isMember()).toBe(false)
})

it('keeps the retry ids of group changes apart from the quota of keys', () => {
  const { change, isMember } = setUpGroup({ idempotencyKeys: 1 })
  for (const id of batch) expect(change(id % 2 ? 'add' : 'remove', id, 0)).toBeTypeOf('number')
  change('add', 1, 0)
  expect(isMember()).toBe(false)
  expect(change('add', 2_000, 7)).toBeTypeOf('number')
})

it('removes a member although the sender has reached the limit of keys', () => {
  const { change, isMember } = setUpGroup({ idempotencyKeys: 1 })
  change('add', 1, 7)
  expect([change('remove', 2, 8), isMember()]).toEqual([2, false])
})
