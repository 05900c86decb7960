import { p2pSession } from '@ringset/protocol'
import {
  isContent,
  type MessageHeader,
  messageKinds,
  type PayloadOf,
  plainHeader
} from '@ringset/protocol/packets'
import { far, GroupWorld, near } from '@ringset/test/support/group-world.ts'
import { route } from '@ringset/test/support/router-entries.ts'
import { describe, expect, it } from 'vitest'
import { PageViews } from '#conversation/groups/leader/page-views.ts'
import { endless, type Member, placeholderFor, shownTo } from '#conversation/groups/state/member.ts'

const [ann, local] = near
const [bob, cid, eve] = far
const root = 2

/** A group in which `ann` has written a thread root. */
class ThreadWorld extends GroupWorld {
  constructor() {
    super()
    this.change(ann, 'create', { uids: [local, bob, cid] })
    this.send(ann, 'root')
  }

  reply(
    uid: string,
    { to = root, broadcast = false, mentions = [] as string[] } = {},
    id?: number
  ) {
    const thread = { root: to, broadcast, author: '' }
    return this.send(uid, 'reply', { ...plainHeader, thread, mentions }, id) as number
  }

  recall(uid: string, target: number) {
    return this.send(uid, '', { ...plainHeader, kind: messageKinds.recall, target })
  }

  page(uid: string, range: Partial<PayloadOf<'THREAD'>> = {}) {
    const all = { uid, session: this.session, root, msgid: 0, backward: false, limit: 50 }
    const { page, hasOlder } = this.get(uid, 'THREAD', { ...all, ...range })
    const msgids = page.messages.filter(isContent).map(({ msgid }) => msgid)
    return { msgids, hasOlder, replies: page.messages[0]?.header?.replies }
  }

  mark(uid: string, change: Partial<PayloadOf<'THREAD_MARK'>>) {
    return this.get(uid, 'THREAD_MARK', {
      uid,
      session: this.session,
      root,
      readTo: 0,
      version: 0,
      ...change
    })
  }

  unread(uid: string): number[] {
    return this.get(uid, 'THREADS', { uid, session: '' }).threads.map(({ unread }) => unread)
  }

  mentioned(uid: string): number[] {
    return this.get(uid, 'MENTIONS', { uid, skip: 0 }).results.map(result => result.message.msgid)
  }
}

describe('a thread', () => {
  it('changes the main timeline only by a broadcast, and is counted at its root', () => {
    const world = new ThreadWorld()
    const first = world.reply(bob, { mentions: [cid] }, 900)
    expect(world.reply(bob, { mentions: [cid] }, 900)).toBe(first)
    for (const uid of [bob, cid, local]) {
      expect(world.listed(uid)).toMatchObject({
        state: { unread: 1, mentions: 0 },
        message: { msgid: root }
      })
    }
    const second = world.reply(local, { broadcast: true })
    expect(world.listed(cid)).toMatchObject({ state: { unread: 2 }, message: { msgid: second } })
    expect(world.page(cid).replies).toMatchObject({ count: 2, uids: [local, bob] })
    world.recall(bob, first)
    expect(world.page(cid)).toMatchObject({ msgids: [root, second], replies: { count: 1 } })
    expect(world.listed(cid)!.state.unread).toBe(2)
    expect(world.page(cid, { msgid: 99, backward: true, limit: 1 })).toMatchObject({
      msgids: [second],
      hasOlder: true
    })
  })

  it.for(['main timeline', 'thread', 'own reply'])(
    'has a broadcast that is read by the %s',
    place => {
      const world = new ThreadWorld()
      const msgid = world.reply(bob, { broadcast: true, mentions: [ann] })
      const counts = () => ({ ...world.listed(ann)!.state, thread: world.mark(ann, {}) })
      const thread = { unread: 1, mentions: 1, broadcasts: 1, broadcastMentions: 1 }
      expect(counts()).toMatchObject({ unread: 1, mentions: 1, thread })
      if (place === 'thread') world.mark(ann, { readTo: msgid })
      else if (place === 'own reply') world.reply(ann)
      else world.get(ann, 'READ', { uid: ann, session: world.session, msgid })
      expect(counts()).toMatchObject({ unread: 0, mentions: 0, thread: { unread: 0, mentions: 0 } })
    }
  )

  it("changes the version of its author also directly after the user's own reply elsewhere", () => {
    const world = new ThreadWorld()
    world.reply(ann, { to: world.send(bob) as number })
    const before = world.listed(ann)!.state.threadsVersion!
    world.reply(bob)
    expect(world.listed(ann)!.state.threadsVersion).toBeGreaterThan(before)
  })

  it('is followed by its author, by senders, by mentioned members and by choice', () => {
    const world = new ThreadWorld()
    const unread = () => [ann, bob, cid, local].map(uid => world.unread(uid))
    const first = world.reply(bob)
    expect(unread()).toEqual([[1], [0], [], []])
    world.mark(local, { following: true })
    world.reply(bob, { mentions: [cid] })
    expect(unread()).toEqual([[2], [0], [1], [1]])
    world.mark(ann, { readTo: first })
    world.mark(local, { following: false, version: 1 })
    expect(world.mark(local, { following: true }).following).toBe(false)
    world.mark(bob, { following: false })
    world.reply(cid)
    expect(unread()).toEqual([[2], [], [0], []])
    world.reply(cid, { mentions: [bob] })
    expect(world.mark(bob, {})).toMatchObject({ following: true, unread: 2, mentions: 1 })
  })

  it('shows each user only the replies of their own membership', () => {
    const world = new ThreadWorld()
    const first = world.reply(bob)
    expect(() => world.page(eve)).toThrow('NOT_MEMBER')
    world.change(ann, 'remove', { uids: [bob] })
    world.change(ann, 'add', { uids: [eve] })
    expect([world.reply(eve), ...[0, 1, first, 99].map(to => world.reply(ann, { to }))]).toEqual(
      Array(5).fill('MESSAGE_NOT_FOUND')
    )
    const later = [world.reply(ann), world.reply(eve)]
    expect(world.page(eve).msgids).toEqual(later)
    expect(world.page(bob)).toMatchObject({ msgids: [root, first], replies: { count: 1, asOf: 4 } })
    expect(world.unread(bob)).toEqual([])
  })

  it('is not followed because of a mention by a blocked user', () => {
    const world = new ThreadWorld()
    world.get(cid, 'SETTINGS', {
      uid: cid,
      session: p2pSession(cid, bob),
      version: 0,
      patch: { blocked: true }
    })
    world.reply(bob, { mentions: [cid] })
    expect([world.unread(cid), world.mentioned(cid)]).toEqual([[], []])
  })

  it.for([false, true])(
    "stays read after the recall of the user's own reply; mentioned: %s",
    isMentioned => {
      const world = new ThreadWorld()
      world.mark(cid, { following: true })
      for (let i = 0; i < 5; i++) world.reply(bob, { broadcast: i === 0 })
      const own = world.reply(cid)
      const counts = () => [world.unread(cid), world.listed(cid)!.state.unread]
      if (isMentioned) world.reply(bob, { mentions: [cid] })
      const before = counts()
      expect(before).toEqual([[Number(isMentioned)], 1])
      world.recall(cid, own)
      expect(counts()).toEqual(before)
    }
  )

  it("stays read when the timer of the user's own reply ends", () => {
    const world = new ThreadWorld()
    world.mark(cid, { following: true })
    world.reply(bob)
    const policy = { maxAgeMs: 1_000, maxCount: 0 }
    world.get(world.name, 'RETENTION', { uid: ann, session: world.session, version: 0, policy })
    world.reply(cid)
    world.pass(4_000)
    expect([world.page(cid).replies?.count, world.unread(cid)]).toEqual([1, [0]])
  })

  it('loses the replies whose timer has ended, and both counts stay exact', () => {
    const world = new ThreadWorld()
    const policy = { maxAgeMs: 1_000, maxCount: 0 }
    world.get(world.name, 'RETENTION', { uid: ann, session: world.session, version: 0, policy })
    world.reply(bob)
    world.pass(4_000)
    expect(world.page(cid)).toMatchObject({ msgids: [root], replies: undefined })
    expect([world.unread(ann), world.listed(cid)!.state.unread]).toEqual([[0], 1])
  })
})

describe('a thread between two users', () => {
  const session = p2pSession(ann, bob)
  class PairWorld extends ThreadWorld {
    override readonly session = session
    #ids = 5_000

    override send(uid: string, text = '', header?: MessageHeader) {
      if (this.session !== session) return super.send(uid, text, header)
      const message = { session, uid, deviceId: 'phone', clientMsgId: ++this.#ids, type: 0, header }
      const body = Buffer.from(text)
      const answer = this.request(this.homeKey(session), 'APPEND', { ...message, body })
      return typeof answer === 'string' ? answer : answer.msgid
    }

    /** Has `ann` send one ordinary message, followed by the thread root. */
    begin(): this {
      this.send(ann, 'hello')
      this.send(ann, 'root')
      return this
    }
  }

  it('is followed by both, and leaves the main timeline as it is', () => {
    const world = new PairWorld().begin()
    const replies = [world.reply(ann), world.reply(ann)]
    expect([world.unread(ann), world.unread(bob)]).toEqual([[0], [2]])
    expect(world.listed(bob)).toMatchObject({ state: { unread: 2 }, message: { msgid: root } })
    world.recall(ann, replies[0]!)
    for (const uid of [ann, bob])
      expect(world.page(uid)).toMatchObject({ msgids: [root, replies[1]], replies: { count: 1 } })
    world.send(ann, 'later')
    expect(world.get(bob, 'READ', { uid: bob, session, msgid: root + 1 }).unread).toBe(1)
    expect(world.mark(bob, { readTo: replies[1]! }).unread).toBe(0)
    expect([world.reply(bob, { to: 99 }), world.reply(bob, { broadcast: true })]).toEqual([
      'MESSAGE_NOT_FOUND',
      'BAD_PACKET'
    ])
    expect(() => world.page(cid)).toThrow('FORBIDDEN')
  })

  it('shows a withheld reply only to its sender', () => {
    const world = new PairWorld().begin()
    const patch = { clearedTo: 0, blocked: true }
    world.get(bob, 'SETTINGS', { uid: bob, session, version: 0, patch })
    world.get(ann, 'RESTRICT', { uid: bob, session, version: 1, ...patch })
    const reply = world.reply(ann)
    expect(world.page(ann)).toMatchObject({ msgids: [root, reply], replies: { count: 1 } })
    expect(world.page(bob)).toMatchObject({ msgids: [root], replies: undefined })
    expect(world.unread(bob)).toEqual([])
  })

  it('is listed only after the request is accepted', () => {
    const world = new PairWorld()
    world.get(bob, 'PRIVACY', { uid: bob, version: 0, firstMessage: 'request' })
    world.begin().reply(ann)
    expect(world.unread(bob)).toEqual([])
    world.get(bob, 'SETTINGS', { uid: bob, session, version: 0, patch: { accepted: true } })
    expect(world.unread(bob)).toEqual([1])
  })
})

it('a mention of all needs a permission, and mentions stay listed after they were read', () => {
  const world = new ThreadWorld()
  const toAll = { ...plainHeader, mentionsAll: true }
  expect(world.send(bob, '@all', toAll)).toBe('NOT_ADMIN')
  const first = world.send(ann, '@all', { ...toAll, mentions: [cid] })
  world.change(ann, 'update', { settings: { alerting: 'members' } })
  const second = world.send(bob, '@all', toAll)
  const third = world.send(bob, '@cid', { ...plainHeader, mentions: [cid] }) as number
  expect(world.listed(cid)!.state.mentions).toBe(3)
  world.send(cid)
  world.change(ann, 'add', { uids: [eve] })
  expect([cid, bob, eve].map(uid => world.mentioned(uid))).toEqual([
    [third, second, first],
    [first],
    []
  ])
  world.recall(bob, third)
  expect(world.mentioned(cid)).toEqual([second, first])
})

it('a reply does not name the author of an archived root, in reads and in pushes', () => {
  const reply = (author: string) => ({
    ...placeholderFor({ msgid: 9, atMs: 1 }),
    header: { ...plainHeader, thread: { root, broadcast: false, author } }
  })
  const newcomer = { historyTo: 0, intervals: [{ from: 5, to: endless }] } as Member
  expect.soft(shownTo(newcomer, reply(ann))).toEqual(reply(''))
  const views = new PageViews({ session: 'group/a', first: 5, latest: 9, messages: [reply(ann)] })
  views.add(newcomer, [route({ connId: 1 })])
  const pushed = views.all().find(({ gateways }) => gateways.length > 0)!
  expect(pushed.pages[0]!.messages).toEqual([reply('')])
})

it('an uncounted notice is not unread, even after the earlier ones have disappeared', () => {
  const world = new ThreadWorld()
  const policy = { maxAgeMs: 1_000, maxCount: 0 }
  world.get(world.name, 'RETENTION', { uid: ann, session: world.session, version: 0, policy })
  world.caller = 'client/a'
  for (const uncounted of [false, true])
    world.send(ann, 'a', { ...plainHeader, notice: true, uncounted })
  expect(world.listed(cid)!.state.unread).toBe(2)
  world.pass(4_000)
  expect(world.listed(cid)!.state.unread).toBe(1)
})
