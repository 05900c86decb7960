import {
  anyMember,
  blankChange,
  decodeGroupEvent,
  groupLimits,
  type LogPosition,
  type MemberFilter,
  messageKinds,
  type Page,
  plainHeader,
  type ReadState
} from '@ringset/protocol/packets'
import { groupChoices } from '@ringset/protocol/testing'
import { far, GroupWorld, msgidsOf, near } from '@ringset/test/support/group-world.ts'
import { describe, expect, it } from 'vitest'
import type { RouterLimits } from '#kernel/limits.ts'
import { requestPauseMs } from '../state/group-rules.ts'

const [owner, admin, local] = near
const [bob, cid, stranger] = far
const invite = 'a secret of 20 bytes'

/** Message 1 creates the group, and message 2 makes `admin` an admin. */
function world(settings = {}): GroupWorld {
  const made = new GroupWorld()
  made.change(owner, 'create', { uids: [admin, bob], settings })
  made.change(owner, 'role', { uids: [admin], role: 'admin' })
  return made
}

function heartbeat(made: GroupWorld, uid: string, position: LogPosition) {
  return made.get(uid, 'SYNC', { uid, share: 0, cursors: [], fromNewest: false, position, skip: 0 })
}

function fill(made: GroupWorld, count: number): string[] {
  const uids = Array.from({ length: count }, (_, i) => `member-${i}`)
  for (let at = 0; at < count; at += groupLimits.changeUsers) {
    const some = uids.slice(at, at + groupLimits.changeUsers)
    expect(made.change(owner, 'add', { uids: some })).toBe('changed')
  }
  return uids
}

describe('what a member of a group can read', () => {
  it.each([bob, local])('ends with the removal, by push, catch-up, history and preview', uid => {
    const made = world()
    made.change(owner, 'add', { uids: [uid, cid] })
    const position = made.connect(uid)
    made.connect(cid)
    const last = made.send(owner) as number
    made.change(admin, 'remove', { uids: [uid] })
    const seen = heartbeat(made, uid, position)
    made.send(owner, 'secret')
    made.change(owner, 'update', { settings: { title: 'secret' } })

    const removal = last + 1
    expect(made.pushed(uid).flatMap(msgidsOf)).toEqual([last, removal])
    expect(made.pushed(cid).flatMap(msgidsOf).at(-1)).toBe(removal + 2)
    expect(seen.heads).toEqual([{ session: made.session, msgid: removal }])
    expect(heartbeat(made, uid, seen.position!)).toMatchObject({ heads: [], reads: [] })
    expect(made.catchUp(uid).at(-1)).toBe(removal)
    for (const copy of [false, true]) {
      expect(made.history(uid, copy)).toMatchObject({ latest: removal })
      expect(msgidsOf(made.history(uid, copy)).at(-1)).toBe(removal)
    }
    expect(made.listed(uid)).toMatchObject({
      state: { latest: removal, unread: 1 },
      message: { msgid: removal },
      group: { state: 'removed', title: '', memberCount: 0 }
    })
    expect(made.info(uid)).toBe('NOT_MEMBER')
  })

  it('begins with the join, also in the preview and the unread count', () => {
    const made = world()
    made.connect(cid)
    const before = made.send(owner, 'before') as number
    made.change(owner, 'add', { uids: [cid] })
    expect(made.listed(cid)).toMatchObject({ state: { unread: 0 }, message: { msgid: before + 1 } })
    expect(made.catchUp(cid)).toEqual([before + 1])
    expect(made.pushed(cid).flatMap(msgidsOf)).toEqual([before + 1])
    expect(made.history(cid)).toMatchObject({
      first: before + 1,
      messages: [{ msgid: before + 1 }]
    })
  })

  it('includes the earlier history if the group allows it, which is not delivered', () => {
    const made = world({ history: 'all' })
    made.send(owner)
    made.change(owner, 'add', { uids: [cid] })
    made.change(owner, 'update', { settings: { history: 'joined' } })
    expect(msgidsOf(made.history(cid, true))).toEqual([1, 2, 3, 4, 5])
    expect(made.catchUp(cid)).toEqual([4, 5])
  })

  it('has both memberships of a user who was added again, and nothing between them', () => {
    const made = world()
    made.change(owner, 'mute', { uids: [bob], untilMs: 2 ** 50 })
    expect(made.send(bob)).toBe('MEMBER_MUTED')
    made.change(owner, 'remove', { uids: [bob] })
    expect(made.send(bob)).toBe('NOT_MEMBER')
    expect(made.send(owner, 'between')).toBe(5)
    made.change(owner, 'add', { uids: [bob] })
    expect(made.send(bob)).toBe(7)
    expect(made.catchUp(bob)).toEqual([1, 2, 3, 4, 6, 7])
    expect(msgidsOf(made.history(bob))).toEqual([1, 2, 3, 4, 6, 7])
    expect(made.history(bob)).toMatchObject({
      readable: [
        { from: 1, to: 4 },
        { from: 6, to: 7 }
      ]
    })
  })

  it('is nothing for a stranger', () => {
    const made = world()
    made.connect(stranger)
    made.send(owner)
    expect(made.history(stranger)).toBe('NOT_MEMBER')
    expect(made.history(stranger, true)).toMatchObject({ latest: 0, messages: [] })
    expect(made.catchUp(stranger)).toEqual([])
    expect(made.pushed(stranger)).toEqual([])
    expect(made.send(stranger)).toBe('NOT_MEMBER')
    const page = { uid: stranger, session: made.session, after: 0 }
    expect(made.request(made.name, 'GROUP_MEMBERS', page)).toBe('NOT_MEMBER')
    const read = made.get(stranger, 'READ', { uid: stranger, session: made.session, msgid: 1 })
    expect(read).toMatchObject({ latest: 0, readTo: 0 })
  })

  it('includes a leave and the dissolution, also for a device that was offline', () => {
    const made = world()
    const position = made.connect(bob)
    made.change(admin, 'leave')
    made.change(owner, 'dissolve')
    expect(heartbeat(made, bob, position).heads).toEqual([{ session: made.session, msgid: 4 }])
    const { messages } = made.history(bob, true) as { messages: { body: Buffer }[] }
    const actions = messages.map(({ body }) => decodeGroupEvent(body).action)
    expect(actions).toEqual(['create', 'role', 'leave', 'dissolve'])
    expect(made.send(owner)).toBe('GROUP_DISSOLVED')
    expect(made.change(owner, 'create')).toBe('GROUP_EXISTS')
  })
})

describe('changes of a group', () => {
  it.each([
    [bob, 'add', { uids: [cid] }, 'NOT_ADMIN'],
    [bob, 'invite', { invite }, 'NOT_ADMIN'],
    [bob, 'update', { settings: { title: 'x' } }, 'NOT_ADMIN'],
    [bob, 'remove', { uids: [admin] }, 'NOT_ADMIN'],
    [admin, 'remove', { uids: [owner] }, 'TARGET_IS_OWNER'],
    [admin, 'mute', { uids: [admin], untilMs: 1 }, 'NOT_OWNER'],
    [admin, 'mute', { uids: [cid], untilMs: 1 }, 'TARGET_NOT_MEMBER'],
    [admin, 'role', { uids: [bob], role: 'admin' }, 'NOT_OWNER'],
    [admin, 'dissolve', {}, 'NOT_OWNER'],
    [owner, 'role', { uids: [cid], role: 'owner' }, 'TARGET_NOT_MEMBER'],
    [owner, 'role', { uids: [owner], role: 'member' }, 'TARGET_IS_OWNER'],
    [owner, 'invite', { invite: 'short' }, 'BAD_PACKET'],
    [owner, 'add', { uids: [''] }, 'BAD_UID'],
    [stranger, 'add', { uids: [stranger] }, 'NOT_MEMBER'],
    [stranger, 'role', { uids: [owner], role: 'owner' }, 'NOT_MEMBER'],
    [stranger, 'join', {}, 'GROUP_CLOSED'],
    [stranger, 'join', { invite }, 'INVITE_INVALID'],
    [stranger, 'create', {}, 'GROUP_EXISTS'],
    [stranger, 'leave', {}, 'unchanged'],
    [owner, 'create', { uids: [bob] }, 'unchanged'],
    [owner, 'add', { uids: [bob] }, 'unchanged'],
    [owner, 'remove', { uids: [cid] }, 'unchanged'],
    ['', 'remove', { uids: [admin] }, 'changed']
  ] as const)('%s: %s %j is %s', (uid, action, fields, expected) => {
    expect(world().change(uid, action, fields as object)).toBe(expected)
  })

  it('take effect once, even if a retry arrives after later changes', () => {
    const made = world()
    expect(made.change(owner, 'add', { uids: [cid] }, 900)).toBe('changed')
    expect(made.change(owner, 'add', { uids: [cid] }, 901)).toBe('unchanged')
    expect(made.send(cid, 'hi', undefined, 77)).toBe(4)
    made.change(owner, 'remove', { uids: [cid] })
    made.lead('s1', 2)
    expect(made.change(owner, 'add', { uids: [cid] }, 900)).toBe('changed')
    expect(made.change(owner, 'add', { uids: [cid] }, 901)).toBe('unchanged')
    expect(made.send(cid, 'hi', undefined, 77)).toBe(4)
    expect(made.send(cid)).toBe('NOT_MEMBER')
  })

  it('leave a group with members with an owner', () => {
    const made = world()
    made.change(owner, 'leave')
    expect(made.info(bob)).toMatchObject({ owner: admin, memberCount: 2 })
    made.change(admin, 'leave')
    expect(made.info(bob)).toMatchObject({ owner: bob, role: 'owner', dissolved: false })
    made.change(bob, 'leave')
    expect(made.info('')).toMatchObject({ owner: '', memberCount: 0, dissolved: true })
  })

  it('transfer the group, and let only admins write', () => {
    const made = world({ posting: 'admins' })
    expect(made.send(bob)).toBe('GROUP_MUTED')
    expect(made.change(owner, 'role', { uids: [bob], role: 'owner' })).toBe('changed')
    expect(made.change(owner, 'role', { uids: [bob], role: 'owner' })).toBe('unchanged')
    expect(made.info(owner)).toMatchObject({ owner: bob, role: 'admin' })
    expect(made.send(bob)).toBe(4)
  })

  it('admit users by an invitation until it expires, but not a removed one', () => {
    const made = world()
    const untilMs = made.leader('s1').env.wallMs() + 1_000
    made.change(admin, 'invite', { invite, untilMs })
    expect(made.info(bob)).toMatchObject({ invite: '' })
    expect(made.info(admin)).toMatchObject({ invite })
    expect(made.info(cid, invite)).toMatchObject({ state: 'none', owner: '', invite: '' })
    expect(made.change(cid, 'join', { invite })).toBe('changed')
    made.change(admin, 'remove', { uids: [cid] })
    expect(made.change(cid, 'join', { invite })).toBe('MEMBER_REMOVED')
    made.pass(1_000)
    expect(made.change(stranger, 'join', { invite })).toBe('INVITE_INVALID')
  })

  it('keep requests to join until an admin decides', () => {
    const made = world({ joining: 'approval' })
    for (const uid of [cid, stranger, local]) made.change(uid, 'join')
    expect(made.change(cid, 'join')).toBe('unchanged')
    expect(made.send(cid)).toBe('NOT_MEMBER')
    made.change(local, 'leave')
    expect(made.info(admin)).toMatchObject({ requests: [cid, stranger] })
    expect(made.info(cid)).toMatchObject({ state: 'requested', requests: [] })
    made.change(admin, 'add', { uids: [cid] })
    made.change(admin, 'decline', { uids: [stranger] })
    expect(made.info(admin)).toMatchObject({ requests: [], memberCount: 4 })
  })
})

describe('a user who is not a member', () => {
  it('learns no msgid from a change, also not from its retry', () => {
    const made = world({ joining: 'approval' })
    made.change(owner, 'remove', { uids: [bob] })
    made.send(owner)
    for (const uid of [bob, stranger]) {
      for (const [id, action] of (['leave', 'join'] as const).entries()) {
        const request = { uid, session: made.session, id, change: { ...blankChange, action } }
        const msgid = () => made.get(made.name, 'GROUP_CHANGE', request).msgid
        expect([msgid(), msgid()]).toEqual([0, 0])
      }
    }
  })

  it('cannot end a mute by leaving, also with the help of a member', () => {
    const made = world({ joining: 'open', adding: 'members' })
    made.change(cid, 'join')
    const untilMs = made.leader('s1').env.wallMs() + 1_000
    made.change(admin, 'mute', { uids: [bob], untilMs })
    expect(made.change(bob, 'add', { uids: [stranger] })).toBe('MEMBER_MUTED')
    made.change(bob, 'leave')
    expect(made.change(bob, 'join')).toBe('MEMBER_MUTED')
    expect(made.change(cid, 'add', { uids: [bob] })).toBe('NOT_ADMIN')
    made.pass(1_000)
    expect(made.change(bob, 'join')).toBe('changed')
  })

  it.each([false, true])('needs an admin after a removal (had left before: %s)', hasLeft => {
    const made = world({ adding: 'members' })
    made.change(admin, 'invite', { invite })
    made.change(cid, 'join', { invite })
    if (hasLeft) made.change(bob, 'leave')
    made.change(admin, 'remove', { uids: [bob] })
    expect(made.change(bob, 'join', { invite })).toBe('MEMBER_REMOVED')
    expect(made.info(bob, invite)).toBe('MEMBER_REMOVED')
    expect(made.change(cid, 'add', { uids: [bob] })).toBe('NOT_ADMIN')
    expect(made.change(admin, 'add', { uids: [bob] })).toBe('changed')
    made.change(bob, 'leave')
    expect(made.change(bob, 'join', { invite })).toBe('changed')
  })

  it('must pause between two requests to join', () => {
    const made = world({ joining: 'approval' })
    made.change(stranger, 'join')
    made.change(stranger, 'leave')
    expect(made.change(stranger, 'join')).toBe('REQUEST_TOO_SOON')
    made.pass(requestPauseMs)
    expect(made.change(stranger, 'join')).toBe('changed')
  })
})

describe('the read state in a group', () => {
  it("counts content and mentions after the cursor, the join and the user's own newest message", () => {
    const made = world()
    const mention = { ...plainHeader, mentions: [bob, bob, stranger] }
    const position = made.connect(bob)
    made.send(owner, 'one', mention)
    made.change(owner, 'update', { settings: { title: 'Team' } })
    made.send(owner, 'two')
    made.send(admin, 'three', mention)
    expect(made.listed(bob)).toMatchObject({
      state: { unread: 3, mentions: 2, readTo: 1 },
      group: { title: 'Team', memberCount: 3, state: 'member' }
    })
    const before = heartbeat(made, bob, position).position!
    const read = { uid: bob, session: made.session, msgid: 4 }
    const state = { unread: 2, mentions: 1, readTo: 4 }
    expect(made.get(bob, 'READ', read)).toMatchObject(state)
    expect(made.take('NOTIFY')).toMatchObject([
      { payload: { items: [{ notice: { reads: [state] } }] } }
    ])
    expect(heartbeat(made, bob, before).reads).toMatchObject([state])
    const readers = { session: made.session, uids: [bob, cid] }
    expect(made.get(bob, 'GROUP_READERS', { ...readers, msgid: 3 })).toEqual({
      read: [bob],
      unread: []
    })
    expect(made.get(bob, 'GROUP_READERS', { ...readers, msgid: 5 })).toEqual({
      read: [],
      unread: [bob]
    })
    made.send(bob)
    expect(made.listed(bob)!.state).toMatchObject({ unread: 0, mentions: 0, readTo: 7 })
  })

  it('shows a placeholder for a reaction to a message from before the join', () => {
    const made = world()
    const target = made.send(owner) as number
    made.change(owner, 'add', { uids: [cid] })
    for (const uid of [bob, cid]) made.connect(uid)
    made.send(admin, '👍', { ...plainHeader, kind: messageKinds.reaction, target })
    const kinds = (uid: string) => made.pushed(uid).map(page => page.messages[0]!.header!.kind)
    expect(kinds(bob)).toEqual([messageKinds.reaction])
    expect(kinds(cid)).toEqual([messageKinds.hidden])
    expect(made.history(cid)).toMatchObject({ messages: [{}, { from: '', body: Buffer.alloc(0) }] })
  })

  it('forwards signals to the other members of a small group only', () => {
    const made = world()
    for (const uid of [owner, admin, bob]) made.connect(uid)
    const signal = (uid: string): string[] => {
      made.post('router/s1/1', 'SIGNAL', { uid, session: made.session, name: 'typing' })
      made.settle()
      return made.take('NOTIFY').flatMap(({ to, payload }) => payload.items.map(() => to))
    }
    expect(signal(owner)).toEqual(['transfer/s1-t1', 'transfer/s2-t1'])
    expect(signal(local)).toEqual([])
    fill(made, groupLimits.signalMembers)
    expect(signal(owner)).toEqual([])
  })
})

describe('the members of a group', () => {
  it.each([
    [{ prefix: 'MEMBER-1' }, ['member-1', 'member-10']],
    [{ only: 'admins' }, [owner, admin]],
    [{ only: 'bots' }, ['news:bot']],
    [{ uids: [bob, bob, cid, 'member-11'] }, [bob]],
    [{ uids: [bob, admin], only: 'admins' }, [admin]]
  ])('are searched by %j', (given, expected) => {
    const made = world()
    made.change(owner, 'add', { uids: [...fill(made, 12), 'news:bot'] })
    made.change('member-11', 'leave')
    const filter = { ...anyMember, ...given } as MemberFilter
    expect(made.members(bob, { filter }).flat().sort()).toEqual(expected.sort())
  })

  it('are on one page each', () => {
    const made = world()
    const uids = [owner, admin, bob, ...fill(made, 30)]
    const pages = made.members(bob, { enough: 10 })
    expect(pages.length).toBeGreaterThan(2)
    expect(pages.flat().sort()).toEqual(uids.sort())
  })
})

describe('the cost of a group', () => {
  /** Measures the rows that one message changes in both sets, and the packets that carry it. */
  function costOfMessage(made: GroupWorld) {
    // A device gets its own deduplication row with its fifth message id.
    for (let i = 0; i < 5; i++) made.send(owner)
    // Wait until more than a second after the outbox was trimmed.
    made.pass(2_500)
    const before = ['s1', 's2'].map(setId => new Map(made.leader(setId).disk.rows))
    made.outside = []
    made.carried = []
    made.send(owner)
    const rows = ['s1', 's2'].map((setId, i) =>
      [...made.leader(setId).disk.rows].filter(([key, row]) => !before[i]!.get(key)?.equals(row))
    )
    const channels = made.carried.filter(({ packet }) => packet.kind === 'CHANNEL')
    const items = made.take('DELIVER').flatMap(({ payload }) => payload.items)
    const cost = {
      rows: rows.map(({ length }) => length),
      channels: channels.length,
      pages: items.length
    }
    return { cost, connections: items.flatMap(({ connIds }) => connIds).length }
  }

  it('is the same for a message to 5 members and to 5,000, and nothing while it is silent', () => {
    const small = world()
    for (const uid of [owner, bob, ...fill(small, 2)]) small.connect(uid)
    const large = world()
    const uids = fill(large, groupLimits.listedMembers - 3)
    for (const uid of [owner, bob, ...uids.slice(0, 98)]) large.connect(uid)
    const { cost } = costOfMessage(small)
    expect(cost).toMatchObject({ channels: 1, pages: 2 })
    expect(costOfMessage(large)).toEqual({ cost, connections: 100 })

    large.pass(2_000)
    const applied = () => ['s1', 's2'].map(setId => large.leader(setId).router.status().applied)
    const idle = applied()
    large.carried = []
    large.pass(5_000)
    // This world's gateway never renews its lease, which the leader reports to its followers.
    const carried = large.carried.filter(({ packet }) => packet.kind !== 'OVERDUE_LEASES')
    expect([applied(), carried]).toEqual([idle, []])
    expect(new Set(large.members(bob).flat()).size).toBe(groupLimits.listedMembers)
  })
})

describe('the budget for events', () => {
  function open(limits: Partial<RouterLimits>): GroupWorld {
    const made = new GroupWorld({ limits })
    made.pass(2_000)
    made.change(owner, 'create', {
      uids: [cid],
      settings: { joining: 'open', posting: 'admins', adding: 'members' }
    })
    return made
  }

  it('limits joins, but no retry, departure, other user or admin', () => {
    const made = open({ joinsPerHour: 2 })
    for (const id of [1_001, 1_002]) {
      expect(made.change(bob, 'join', {}, id)).toBe('changed')
      expect(made.change(bob, 'join')).toBe('unchanged')
      expect(made.change(bob, 'leave')).toBe('changed')
    }
    expect(made.change(bob, 'join')).toBe('TOO_MANY_JOINS')
    expect(made.change(bob, 'join', {}, 1_002)).toBe('changed')
    expect(made.change(stranger, 'join')).toBe('changed')
    expect(made.change(owner, 'add', { uids: [bob] })).toBe('changed')
  })

  it('limits a member who adds a user repeatedly, but not that user', () => {
    const made = open({ joinsPerHour: 1 })
    expect(made.change(cid, 'add', { uids: [bob] })).toBe('changed')
    expect(made.change(bob, 'leave')).toBe('changed')
    expect(made.change(cid, 'add', { uids: [bob] })).toBe('TOO_MANY_JOINS')
    expect(made.change(bob, 'join')).toBe('changed')
  })

  it.each([local, bob])('ends at the quota of the user', uid => {
    const made = open({ storedBytesPerUser: 1_000 })
    for (let i = 0; i < 30 && made.change(uid, 'join') === 'changed'; i++) {
      expect(made.change(uid, 'leave')).toBe('changed')
    }
    expect(made.change(uid, 'join')).toBe('STORAGE_QUOTA_EXCEEDED')
  })
})

it('the answer to READ is one state, even if a message of the reader follows it in the entry', () => {
  const world = new GroupWorld()
  const { session, name } = world
  const { endpoint } = world.leader('s1')
  world.change(owner, 'create', { uids: [local] })
  world.send(owner, 'hi', { ...plainHeader, mentions: [local] })
  const read = world.post(
    endpoint,
    'READ',
    { uid: local, session, msgid: 1 },
    world.routedBy(local)
  )
  const message = {
    session,
    uid: local,
    deviceId: 'phone',
    clientMsgId: 1,
    type: 0,
    body: Buffer.from('hi')
  }
  world.post(endpoint, 'APPEND', message, world.routedBy(name))
  world.pass(20)
  const { unread, mentions } = world.answer(read).payload as ReadState
  expect(mentions).toBe(unread)
})

describe('the settings of a group', () => {
  it.each(Object.entries(groupChoices))('store each value of %s', (name, values) => {
    const made = world()
    for (const value of values.toReversed()) {
      expect(made.change(owner, 'update', { settings: { [name]: value } })).toBe('changed')
      const event = (made.history(bob, true) as Page).messages.at(-1)!
      expect(decodeGroupEvent(event.body).settings).toEqual({ [name]: value })
    }
  })

  it('slow members down, also in threads and after a new join, but no admin or back end', () => {
    const made = world({ slowMode: '10s', joining: 'open' })
    const root = made.send(bob, 'first', undefined, 500) as number
    const reply = { ...plainHeader, thread: { root, broadcast: false, author: '' } }
    expect(made.send(bob, 'first', undefined, 500)).toBe(root)
    expect([made.send(bob), made.send(bob, 'hi', reply)]).toEqual(['SLOW_MODE', 'SLOW_MODE'])
    const reaction = { ...plainHeader, kind: messageKinds.reaction, target: root }
    expect([made.send(bob, '+', reaction), made.send(admin), made.send(admin)]).toEqual([4, 5, 6])
    made.pass(10_000)
    expect(made.send(bob, 'hi', reply)).toBe(7)
    for (const action of ['leave', 'join'] as const) made.change(bob, action)
    expect(made.send(bob)).toBe('SLOW_MODE')
    made.caller = 'client/a'
    expect(made.send(bob)).toBe(10)
  })

  it.each(['later', 'constructor', '__proto__'])('refuse the unknown name %s', name => {
    const settings = { title: 'Team', [name]: 'yes' }
    expect(world().change(owner, 'update', { settings })).toBe('FEATURE_DISABLED')
  })
})
