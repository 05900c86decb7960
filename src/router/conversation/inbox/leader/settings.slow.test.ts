import { p2pSession } from '@ringset/protocol'
import { encodeMessage } from '@ringset/protocol/content'
import type { LogPosition } from '@ringset/protocol/packets'
import { probePrefix, profileKey } from '@ringset/protocol/records'
import { uidsOf } from '@ringset/test/support/router-table.ts'
import { brief, UserWorld } from '@ringset/test/support/user-world.ts'
import { describe, expect, it } from 'vitest'

const heartbeat = (
  world: UserWorld,
  uid: string,
  position: LogPosition,
  session = '',
  msgid = 0
) => {
  const cursors = session === '' ? [] : [{ session, msgid }]
  return world.call('SYNC', { uid, share: 0, cursors, fromNewest: false, position, skip: 0 })
}

describe.each(['of two', 'of a group'])('the settings of a conversation %s', kind => {
  function conversation() {
    const world = new UserWorld()
    const pair = world.pair('s2')
    const { ann, bob } = pair
    const name = uidsOf(world.view, 's2', 1)[0]
    const session = kind === 'of two' ? pair.session : `group/${name}`
    if (kind === 'of two') world.send(ann, session, 'zero')
    else world.changeGroup(bob, session, { action: 'create', uids: [ann] })
    return { world, ann, bob, session }
  }

  it('reach the devices of the user, also later, and not those of others', () => {
    const { world, ann, bob, session } = conversation()
    const positions = [world.connect(ann), world.connect(bob)]
    world.outside = []
    const muted = { settings: { version: 1, muted: true } }
    expect(world.change(ann, session, { muted: true })).toMatchObject(muted)
    expect(world.received(ann).reads).toMatchObject([muted])
    expect(heartbeat(world, ann, positions[0]!).reads).toMatchObject([muted])
    expect(world.received(bob).reads).toEqual([])
    expect(heartbeat(world, bob, positions[1]!).reads).toEqual([])
    world.change(ann, session, { muted: false })
    const late = world.call('SETTINGS', { uid: ann, session, version: 0, patch: { muted: true } })
    expect(late.settings).toMatchObject({ version: 2, muted: false })
    world.move(ann, 's2')
    expect(world.conversations(ann)[0]!.state.settings?.version).toBe(2)
    const foreign = world.request('SETTINGS', { uid: 'eve', session, version: 0, patch: {} })
    expect(foreign).toBe(kind === 'of two' ? 'FORBIDDEN' : 'NOT_MEMBER')
  })

  it('a clear hides the messages from this user only, in the home and in the copy', () => {
    const { world, ann, bob, session } = conversation()
    world.send(bob, session, 'one')
    const cleared = world.change(ann, session, { clearedTo: 99 })
    expect(cleared).toMatchObject({ unread: 0, readTo: 2, settings: { clearedTo: 2 } })
    expect(brief(world.conversations(ann)[0]!.message)).toBe('[hidden]')
    world.send(bob, session, 'two')
    for (const copy of [false, true]) {
      expect(world.history(ann, session, copy).map(brief)).toEqual(['two'])
    }
    const { pages } = heartbeat(world, ann, world.connect(ann), session)
    expect(pages).toMatchObject([{ first: 3, messages: [{ msgid: 3 }] }])
    expect(world.history(bob, session)).toHaveLength(3)
  })

  it('a pinned conversation is the first of the list', () => {
    const { world, ann, session } = conversation()
    world.pass(10)
    world.send(ann, p2pSession(ann, 'zoe'), 'newer')
    world.change(ann, session, { pinned: true })
    const first = world.call('CONVERSATIONS', { uid: ann, limit: 1, after: '' })
    const second = world.call('CONVERSATIONS', { uid: ann, limit: 1, after: first.next })
    const listed = [...first.conversations, ...second.conversations]
    expect(listed.map(({ state }) => state.session)).toEqual([session, p2pSession(ann, 'zoe')])
  })
})

describe.each(['s1', 's2'])('a block, with the home in %s', homeSet => {
  function blocked() {
    const world = new UserWorld()
    const { ann, bob, session } = world.pair(homeSet)
    world.send(ann, session, 'hi')
    world.send(bob, session, 'before')
    const position = world.connect(bob)
    world.connect(ann)
    world.outside = []
    return { world, ann, bob, session, position }
  }

  it('gives the blocked user the same answers as a user who is offline', () => {
    const [withBlock, without] = [true, false].map(blocks => {
      const { world, ann, bob, session, position } = blocked()
      if (blocks) world.change(ann, session, { blocked: true })
      const sent = [
        world.message(bob, session, 'during'),
        world.message(bob, session, 'changed', 'edit', 2),
        world.message(bob, session, '+', 'reaction', 1),
        world.message(bob, session, '', 'pin', 3)
      ].map((message, i) => ({ ...message, clientMsgId: 100 + i }))
      const answers = [...sent, ...sent].map(message => world.call('APPEND', message))
      if (blocks) {
        // Ann stays active.
        world.state(ann, session, 6)
        heartbeat(world, ann, position, session, 6)
        const signal = { uid: ann, session, name: 'typing' }
        world.post(world.leaderOf(bob), 'SIGNAL', signal)
      }
      world.pass(200)
      const { messages, ...notices } = world.received(bob)
      const [listed] = world.conversations(bob)
      const seen = [
        ...messages,
        ...world.history(bob, session),
        ...world.history(bob, session, true)
      ]
      const bytes = [...seen, listed!.message].map(message =>
        encodeMessage(message).toString('hex')
      )
      const { heads, reads } = heartbeat(world, bob, position)
      return { answers, notices, bytes, state: listed!.state, heads, reads }
    })
    expect(withBlock).toEqual(without)
  })

  it('keeps everything but a recall from the blocker, even after it has ended', () => {
    const { world, ann, bob, session } = blocked()
    world.change(ann, session, { blocked: true })
    expect(world.take('UNWATCH')).toMatchObject([{ payload: { uid: ann } }])
    expect(world.call('CONTACTS', { uid: bob, uids: [ann] })).toMatchObject({
      contacts: [],
      excluded: [ann]
    })
    expect(world.call('PRIVACY', { uid: ann, version: 0 }).blocked).toEqual([bob])
    expect(world.send(ann, session, 'one way')).toBe('USER_BLOCKED')
    const during = world.message(bob, session, 'during')
    world.call('APPEND', during)
    world.send(bob, session, 'changed', 'edit', 2)
    world.send(bob, session, '+', 'reaction', 1)
    world.post(world.leaderOf(ann), 'SIGNAL', { uid: bob, session, name: 'typing' })
    world.move(ann, 's2')
    world.send(bob, session, '', 'pin', 1)
    world.change(ann, session, { blocked: false })
    expect(world.call('APPEND', during)).toMatchObject({ msgid: 3, duplicate: true })
    world.send(bob, session, 'later', 'edit', 3)
    expect(world.send(ann, session, '+', 'reaction', 3)).toBe('MESSAGE_NOT_FOUND')
    const hidden = Array(5).fill('[hidden]')
    expect(world.received(ann).messages.map(brief)).toEqual(hidden.slice(0, 3))
    expect(world.received(ann).signals).toEqual([])
    expect(world.history(ann, session).map(brief)).toEqual(['hi', 'before', ...hidden])
    const [listed] = world.conversations(ann)
    expect([brief(listed!.message), listed!.state.unread]).toEqual(['before', 1])
    expect(world.state(ann, session, 4).unread).toBe(0)
    world.send(bob, session, 'after')
    expect(world.state(ann, session).unread).toBe(1)
    world.change(ann, session, { blocked: true })
    world.send(bob, session, '', 'recall', 2)
    expect(brief(world.history(ann, session)[1]!)).toBe('(recalled)')
  })

  it('of a stranger leaves no trace in the list, and is completed by a retry', () => {
    const world = new UserWorld()
    const { ann, bob, session } = world.pair(homeSet)
    const block = { uid: ann, session, version: 0, patch: { blocked: true } }
    for (const replicaId of [1, 2, 3]) world.cut.add(world.node('s2', replicaId).endpoint)
    expect(world.request('SETTINGS', block)).toBe('TIMEOUT')
    world.cut.clear()
    world.call('SETTINGS', block)
    expect(world.send(bob, session, 'spam')).toBe(1)
    expect(world.conversations(ann)).toEqual([])
    expect(world.conversations(bob).map(({ message }) => brief(message))).toEqual(['spam'])
  })
})

it('a later conversation is a request until it is accepted or answered', () => {
  const world = new UserWorld()
  const [old, accepted, answered] = ['old', 'bob', 'cy'].map(uid => p2pSession('ann', uid))
  world.send('old', old!, 'hello')
  world.pass(10)
  world.call('PRIVACY', { uid: 'ann', version: 0, firstMessage: 'request' })
  const late = world.call('PRIVACY', { uid: 'ann', version: 0, firstMessage: 'allow' })
  expect(late).toMatchObject({ version: 1, firstMessage: 'request' })
  world.send('bob', accepted!, 'hello')
  world.send('cy', answered!, 'hello')
  const requests = () => [old, accepted, answered].map(one => world.state('ann', one!).isRequest)
  expect(requests()).toEqual([undefined, true, true])
  world.change('ann', accepted!, { accepted: true })
  world.send('ann', answered!, 'yes')
  expect(requests()).toEqual([undefined, undefined, undefined])
})

it('a user decides who may add that user to groups, but can still ask to join', () => {
  const world = new UserWorld()
  const { ann, bob, session } = world.pair('s1')
  const create = (name: string) =>
    world.changeGroup(ann, `group/${name}`, { action: 'create', uids: ['zoe', bob] })
  world.call('PRIVACY', { uid: bob, version: 0, groupAdds: 'contacts' })
  world.send(ann, session, 'hello')
  expect(create('a')).toBe('ADD_REFUSED')
  world.send(bob, session, 'hi')
  expect(create('a')).toBe('OK')
  world.change(bob, session, { blocked: true })
  expect(create('b')).toBe('ADD_REFUSED')
  world.changeGroup(ann, 'group/b', { action: 'create', settings: { joining: 'approval' } })
  expect(world.changeGroup(ann, 'group/b', { action: 'add', uids: [bob] })).toBe('ADD_REFUSED')
  world.changeGroup(bob, 'group/b', { action: 'join' })
  expect(world.changeGroup(ann, 'group/b', { action: 'add', uids: [bob] })).toBe('OK')

  // Adding a member succeeds, so it reveals no block. Only members can find out who is a member.
  expect(world.changeGroup(ann, 'group/b', { action: 'add', uids: [bob, 'zoe'] })).toBe('OK')
  world.call('PRIVACY', { uid: bob, version: 1, groupAdds: 'none' })
  expect(world.changeGroup('eve', 'group/b', { action: 'add', uids: [bob] })).toBe('NOT_MEMBER')
  world.changeGroup(bob, 'group/b', { action: 'leave' })
  expect(world.changeGroup(ann, 'group/b', { action: 'add', uids: [bob] })).toBe('ADD_REFUSED')
})

it('new conversations and groups are limited per hour over all sets, but not for back ends', () => {
  const world = new UserWorld({ newConversationsPerHour: 10, newGroupsPerHour: 2 })
  const begin = (i: number) => world.send('ann', p2pSession('ann', `u${i}`), 'hello')
  const results = Array.from({ length: 20 }, (_, i) => begin(i))
  expect(results).toEqual([...Array(10).fill(1), ...Array(10).fill('TOO_MANY_NEW_CONVERSATIONS')])
  expect(begin(0)).toBe(2)
  world.send('u11', p2pSession('ann', 'u11'), 'hello')
  expect(begin(11)).toBe(2)
  expect(world.sendAsBackEnd('ann', p2pSession('ann', 'u12'), 'hello')).toBe('OK')
  const create = (name: string) => world.changeGroup('ann', `group/${name}`, { action: 'create' })
  expect(['a', 'b', 'c'].map(create)).toEqual(['OK', 'OK', 'TOO_MANY_NEW_GROUPS'])
  for (const { env } of world.nodes.values()) env.now += 3_600_000
  expect([begin(13), create('c')]).toEqual([1, 'OK'])
})

it('a first message is stored even if an attempt before the count had no answer', () => {
  const world = new UserWorld({ newConversationsPerHour: 10 })
  const { ann, session } = world.pair('s2')
  world.lead('s2', 2)
  for (const replicaId of [1, 3]) world.cut.add(world.node('s2', replicaId).endpoint)
  expect(world.send(ann, session, 'hello')).toBe(1)
})

it('adding users without a conversation to a group counts as new conversations, atomically', () => {
  const world = new UserWorld({ newConversationsPerHour: 3 })
  const add = (...uids: string[]) => world.changeGroup('ann', 'group/a', { action: 'add', uids })
  const settings = { joining: 'approval' } as const
  world.changeGroup('ann', 'group/a', { action: 'create', uids: ['u1', 'u2'], settings })
  expect(add('u3', 'u4')).toBe('TOO_MANY_NEW_CONVERSATIONS')
  expect(add('u4')).toBe('OK')
  expect(world.send('ann', p2pSession('ann', 'u5'), 'hello')).toBe('TOO_MANY_NEW_CONVERSATIONS')
  world.send('bob', p2pSession('ann', 'bob'), 'hello')
  world.changeGroup('cy', 'group/a', { action: 'join' })
  expect(add('bob', 'cy', 'u1')).toBe('OK')
})

it('a user without a profile gets no first message, and is not added to a group', () => {
  const world = new UserWorld({ refusesUnknownUsers: true })
  const users = [...uidsOf(world.view, 's1', 3), ...uidsOf(world.view, 's2', 3)]
  world.changeGroup('ann', 'group/a', { action: 'create' })
  for (const uid of users) {
    const session = p2pSession('ann', uid)
    const add = () => world.changeGroup('ann', 'group/a', { action: 'add', uids: [uid] })
    expect([world.send('ann', session, 'hello'), add()]).toEqual(['USER_UNKNOWN', 'USER_UNKNOWN'])
    const content = { value: Buffer.from('{}'), dueAtMs: 0, isTask: false }
    const write = {
      owner: uid,
      id: 1 + users.indexOf(uid),
      changes: [{ key: profileKey, content }]
    }
    world.ask(world.leaderOf(uid), 'RECORDS_WRITE', write, world.routedBy(uid), 'client/b')
    expect([world.send('ann', session, 'hello'), add()]).toEqual([1, 'OK'])
  }
  expect(world.changeGroup('ann', 'group/b', { action: 'create', uids: ['x'] })).toBe(
    'USER_UNKNOWN'
  )
  expect(world.send('ann', p2pSession('ann', `${probePrefix}1`), 'hello')).toBe(1)
  expect(world.sendAsBackEnd('shop', p2pSession('ann', 'shop'), 'hello')).toBe('OK')
  expect(world.send('ann', p2pSession('ann', 'shop'), 'thanks')).toBe(2)
})

it('mentions by a blocked user, and recalled ones, are not counted', () => {
  const world = new UserWorld()
  world.changeGroup('ann', 'group/a', { action: 'create', uids: ['bob', 'eve'] })
  world.change('ann', p2pSession('ann', 'eve'), { blocked: true })
  for (const uid of ['eve', 'bob', 'eve']) {
    const message = world.message(uid, 'group/a', 'hello')
    world.call('APPEND', { ...message, header: { ...message.header, mentions: ['ann'] } })
  }
  world.pass(300)
  expect(world.state('ann', 'group/a')).toMatchObject({ unread: 3, mentions: 1 })
  world.change('ann', p2pSession('ann', 'eve'), { blocked: false })
  world.send('bob', 'group/a', '👍', 'reaction', 2)
  world.send('bob', 'group/a', '', 'recall', 3)
  world.pass(300)
  expect(world.state('ann', 'group/a')).toMatchObject({ unread: 3, mentions: 2 })
  expect(world.state('ann', 'group/a', 2)).toMatchObject({ unread: 2, mentions: 1 })
})
