import { groupSession, p2pSession } from '@ringset/protocol'
import type { Notification, QuietHours } from '@ringset/protocol/features'
import {
  answer,
  groupLimits,
  type MessageHeader,
  type PayloadOf,
  plainHeader,
  recordKey
} from '@ringset/protocol/packets'
import { personalRecords, pushRecords, type Subscription } from '@ringset/protocol/records'
import { route } from '@ringset/test/support/router-entries.ts'
import { uidsOf } from '@ringset/test/support/router-table.ts'
import { UserWorld } from '@ringset/test/support/user-world.ts'
import { describe, expect, it } from 'vitest'
import { busyBacklog } from './notification-output.ts'

const delayMs = 200
const pauseMs = 1_000
const later = pauseMs + 200
const team = groupSession('team')
const { deviceId } = route({})

class PushWorld extends UserWorld {
  readonly options
  /** The backlog that the senders report. */
  backlog = 0
  #writes = 0

  constructor(transferLeaseMs = 1e12) {
    const notifications = {
      enabled: true,
      showsText: true,
      delayMs,
      pauseMs,
      senders: ['push/a', 'push/b']
    }
    super(
      {},
      { notifications, transferLeaseMs, events: { keepMs: 1e9, backlogMs: 1e9, sinks: [] } }
    )
    this.options = notifications
  }

  subscribe(uid: string, fields: Partial<Subscription> = {}, hours?: QuietHours): void {
    const signInId = 1
    const expiresAtMs = 2 ** 47
    const subscription = {
      deviceId,
      service: 'web',
      address: 'a',
      showsText: true,
      signInId,
      expiresAtMs,
      ...fields
    }
    const change = (collection: string, key: string, value: unknown) => ({
      key: recordKey('user', collection, key),
      version: undefined,
      content: { value: Buffer.from(JSON.stringify(value)), dueAtMs: 0, isTask: false }
    })
    const { list, device } = pushRecords
    const changes = [
      change(list.name, '', [subscription.deviceId]),
      change(device.name, subscription.deviceId, subscription),
      ...(hours ? [change(personalRecords.quietHours.name, '', hours)] : [])
    ]
    const write = { owner: uid, id: ++this.#writes, changes }
    this.ask(this.leaderOf(uid), 'RECORDS_WRITE', write, this.routedBy(uid), 'control/n1')
  }

  /** Advances time, and returns the notifications that the senders received. */
  notifications(ms = later): Notification[] {
    this.pass(ms)
    for (const { from, to, packet } of this.outside) {
      if (packet.kind === 'WEB_PUSH')
        this.nodes
          .get(from)!
          .router.onPacket(to, answer(packet, 'WEB_PUSH_OK', { backlog: this.backlog }))
    }
    return this.take('WEB_PUSH').flatMap(({ payload }) => payload.items)
  }

  texts(ms = later): string[] {
    return this.notifications(ms).map(notification =>
      notification.isWithdrawn ? '(withdrawn)' : `${notification.content?.body}`
    )
  }

  mention(uid: string, text: string, mentions: string[]): void {
    const message = this.message(uid, team, text)
    this.call('APPEND', { ...message, header: { ...message.header, mentions } })
  }

  count(metric: string): number {
    return [...this.nodes.values()].reduce((sum, { env }) => sum + (env.counts.get(metric) ?? 0), 0)
  }
}

function subscribed(transferLeaseMs?: number) {
  const world = new PushWorld(transferLeaseMs)
  const pair = world.pair('s1')
  world.subscribe(pair.bob)
  const say = (text: string) => world.send(pair.ann, pair.session, text) as number
  return { world, say, ...pair }
}
type Pair = ReturnType<typeof subscribed>

describe('a device that is offline', () => {
  it('gets one notification for several messages, and the next one after a pause', () => {
    const { world, say, ann, bob, session } = subscribed()
    for (const text of ['a', 'b', 'c']) say(text)
    expect(world.notifications(300)).toMatchObject([
      { uid: bob, from: ann, session, msgid: 3, unread: 3 }
    ])
    say('d')
    expect(world.texts(500)).toEqual([])
    expect(world.texts()).toEqual(['d'])
    world.send(ann, session, 'x', 'reaction', 1)
    expect(world.texts()).toEqual([])
  })

  const changeUser = ({ world, bob }: Pair, change: 'ban' | 'sign-out') =>
    world.ask(
      world.leaderOf(bob),
      'USER_CHANGE',
      { uid: bob, change, after: 0 },
      world.routedBy(bob),
      'control/n1'
    )
  it.each<[string, (pair: Pair) => unknown]>([
    ['was read', ({ world, bob, session }) => world.state(bob, session, 1)],
    ['was answered', ({ world, bob, session }) => world.send(bob, session, 'yes')],
    ['was recalled', ({ world, ann, session }) => world.send(ann, session, '', 'recall', 1)],
    ['is muted', ({ world, bob, session }) => world.change(bob, session, { muted: true })],
    ['is blocked', ({ world, bob, session }) => world.change(bob, session, { blocked: true })],
    ['is cleared', ({ world, bob, session }) => world.change(bob, session, { clearedTo: 1 })],
    ['is for a banned user', pair => changeUser(pair, 'ban')],
    ['is for a user who was signed out', pair => changeUser(pair, 'sign-out')],
    [
      'is for a device that was signed out',
      ({ world, bob }) =>
        world.ask(
          world.leaderOf(bob),
          'END_SIGN_INS',
          { uid: bob, ids: [1] },
          world.routedBy(bob),
          'control/n1'
        )
    ],
    ['is for an expired subscription', ({ world, bob }) => world.subscribe(bob, { expiresAtMs: 1 })]
  ])('gets none for a message that %s', (_, act) => {
    const pair = subscribed()
    pair.say('a')
    act(pair)
    expect(pair.world.texts()).toEqual([])
  })

  it('gets none for a request, until it is accepted', () => {
    const { world, say, bob, session } = subscribed()
    world.call('PRIVACY', { uid: bob, version: 0, firstMessage: 'request', groupAdds: undefined })
    say('a')
    expect(world.texts()).toEqual([])
    world.change(bob, session, { accepted: true })
    say('b')
    expect(world.texts()).toEqual(['b'])
  })

  it('gets the edited text, and learns of a later recall once', () => {
    const { world, say, ann, session } = subscribed()
    world.send(ann, session, 'b', 'edit', say('a'))
    expect(world.texts()).toEqual(['b'])
    world.send(ann, session, '', 'recall', 1)
    expect(world.notifications()).toMatchObject([
      { msgid: 1, isWithdrawn: true, content: undefined }
    ])
    world.send(ann, session, '', 'recall', say('c'))
    expect(world.texts()).toEqual([])
  })

  it('gets no text if the user or the operator omits it', () => {
    const { world, say, bob } = subscribed()
    world.options.showsText = false
    say('a')
    expect(world.notifications()).toMatchObject([{ content: undefined }])
    world.options.showsText = true
    world.subscribe(bob, { showsText: false })
    say('b')
    expect(world.notifications()).toMatchObject([{ content: undefined }])
  })

  it('gets it from a new leader', () => {
    const { world, say } = subscribed()
    say('a')
    world.lead('s2', 2)
    expect(world.texts()).toEqual(['a'])
  })

  it('gets it from the next sender if the first does not answer', () => {
    const { world, say } = subscribed()
    say('a')
    world.pass(2_500)
    expect(
      world
        .take('WEB_PUSH')
        .map(({ to }) => to)
        .sort()
    ).toEqual(['push/a', 'push/b'])
  })

  it('gets it after its slot has moved', () => {
    const { world, say, bob } = subscribed()
    say('a')
    expect(world.texts()).toEqual(['a'])
    world.move(bob, 's1')
    world.notifications()
    say('b')
    expect(world.texts()).toEqual(['b'])
  })

  it('of APNs has an event, which has no content after a recall', () => {
    const { world, say, ann, bob, session } = subscribed()
    world.subscribe(bob, { service: 'apns' })
    const pushes = () => {
      const read = { fromMs: 0, after: [{ slot: world.view.slotOf(bob), position: 0 }], limit: 9 }
      const { payload } = world.ask(world.leaderOf(bob), 'EVENTS_READ', read, {}, 'control/n1')
      return (payload as PayloadOf<'EVENTS_READ_OK'>).events.flatMap(
        event => event.notification ?? []
      )
    }
    say('a')
    expect(world.texts()).toEqual([])
    expect(pushes()).toMatchObject([{ uid: bob, content: { body: Buffer.from('a') } }])
    world.send(ann, session, '', 'recall', 1)
    expect(pushes()).toMatchObject([{ isWithdrawn: true, content: undefined }])
  })
})

describe('a device that is online', () => {
  it('gets a notification only if it does not acknowledge', () => {
    const { world, say, bob, session } = subscribed()
    world.connect(bob)
    say('a')
    expect(world.texts()).toEqual([])
    const items = [{ uid: bob, deviceId, session, msgid: 1 }]
    world.post(world.leaderOf(bob), 'UNACKNOWLEDGED', { items }, {}, 'transfer/t1')
    expect(world.texts()).toEqual(['a'])
  })

  it('gets one if its gateway has failed', () => {
    const { world, say, bob } = subscribed(2_000)
    world.connect(bob)
    say('a')
    expect(world.texts()).toEqual([])
    expect(world.texts(7_000)).toEqual(['a'])
  })
})

describe('a group', () => {
  function group(members: number) {
    const world = new PushWorld()
    const [ann = '', ...uids] = [
      ...uidsOf(world.view, 's1', 1),
      ...uidsOf(world.view, 's2', members)
    ]
    world.changeGroup(ann, team, { action: 'create', uids })
    return { world, ann, uids, bob: uids[0]!, say: (text: string) => world.send(ann, team, text) }
  }

  it('notifies members who subscribe or join later, and not those who have left', () => {
    const { world, say, ann, bob } = group(2)
    say('a')
    expect(world.texts()).toEqual([])
    for (const uid of [ann, bob, 'cid']) world.subscribe(uid)
    world.changeGroup(ann, team, { action: 'add', uids: ['cid'] })
    say('b')
    expect(
      world
        .notifications()
        .map(({ uid }) => uid)
        .sort()
    ).toEqual(['cid', bob])
    world.changeGroup(bob, team, { action: 'leave' })
    say('c')
    expect(world.notifications().map(({ uid }) => uid)).toEqual(['cid'])
  })

  it('prefers a mention, shows only mentions while muted, and nothing of a blocked user', () => {
    const { world, say, ann, bob } = group(1)
    world.subscribe(bob)
    world.mention(ann, 'a', [bob])
    say('b')
    expect(world.texts()).toEqual(['a'])
    world.change(bob, team, { muted: true })
    say('c')
    expect(world.texts()).toEqual([])
    world.mention(ann, 'd', [bob])
    expect(world.notifications()).toMatchObject([{ isMention: true, unread: 2 }])
    world.change(bob, p2pSession(ann, bob), { blocked: true })
    world.mention(ann, 'e', [bob])
    expect(world.texts()).toEqual([])
  })

  it('shows replies only to followers of their thread, and a mention of all while muted', () => {
    const { world, ann, bob } = group(1)
    let clientMsgId = 0
    const post = (uid: string, fields: Partial<MessageHeader>) => {
      const message = { session: team, uid, deviceId: 'desk', clientMsgId: ++clientMsgId, type: 0 }
      return world.call('APPEND', {
        ...message,
        header: { ...plainHeader, ...fields },
        body: Buffer.from('a')
      }).msgid
    }
    const other = post(ann, {})
    const own = post(bob, {})
    world.subscribe(bob)
    post(ann, { thread: { root: other, broadcast: false, author: '' } })
    expect(world.texts()).toEqual([])
    post(ann, { thread: { root: own, broadcast: false, author: '' } })
    post(bob, {})
    expect(world.notifications()).toMatchObject([{ thread: own, unread: 1 }])
    world.change(bob, team, { muted: true })
    post(ann, { mentionsAll: true })
    expect(world.notifications()).toMatchObject([{ isMention: true }])
  })

  it.for([
    ['all', undefined, ['plain', 'reply', 'broadcast', 'mention']],
    ['mentions', undefined, ['reply', 'broadcast', 'mention']],
    ['nothing', undefined, []],
    ['nothing', 'mentions', ['reply', 'broadcast', 'mention']],
    ['mentions', 'all', ['plain', 'reply', 'broadcast', 'mention']],
    ['all', 'nothing', []]
  ] as const)(
    "follows the default %s and the user's own level %s",
    ([ofUser, notify, expected]) => {
      const { world, ann, bob } = group(1)
      const root = world.send(bob, team, 'question') as number
      world.call('PRIVACY', { uid: bob, version: 0, notify: ofUser })
      if (notify) world.change(bob, team, { notify })
      world.move(bob, 's1')
      world.subscribe(bob)
      const shown = Object.entries({
        plain: {},
        reply: { thread: { root, broadcast: false, author: '' } },
        broadcast: { thread: { root, broadcast: true, author: '' } },
        mention: { mentions: [bob] }
      }).flatMap(([text, fields]) => {
        const message = world.message(ann, team, text)
        world.call('APPEND', { ...message, header: { ...message.header, ...fields } })
        return world.notifications().map(({ content, unread }) => [`${content?.body}`, unread])
      })
      expect(shown).toEqual(expected.map((text, i) => [text, i + 1]))
    }
  )

  it('shows nothing in the quiet hours of the user', () => {
    const { world, ann, bob } = group(1)
    const counts = [['06:00', '18:00'] as const, ['18:00', '06:00'] as const].map(([from, to]) => {
      world.subscribe(bob, {}, { from, to, timeZone: 'UTC' })
      world.mention(ann, 'a', [bob])
      return world.texts().length
    })
    expect(counts).toEqual([1, 0])
  })

  it('costs one examination for each subscriber and round, whatever the number of messages', () => {
    const { world, say, ann, uids } = group(190)
    for (let i = 0; i < 20; i++) say('a')
    world.pass(later)
    expect(world.count('push_examinations_total')).toBe(0)
    for (const uid of uids.slice(0, 150)) world.subscribe(uid)
    for (let i = 0; i < 100; i++) {
      say('b')
      world.pass(20)
    }
    expect(world.notifications(0)).toHaveLength(150)
    expect(world.count('push_examinations_total')).toBe(150)
    world.mention(ann, 'c', [uids[0]!])
    expect(world.texts(400)).toEqual(['c'])
    expect(world.notifications(later)).toHaveLength(149)
  })

  it('slows down while the senders are busy, and other conversations do not wait', () => {
    const { world, say, ann, bob, uids } = group(150)
    for (const uid of uids) world.subscribe(uid)
    const direct = () => world.send(ann, p2pSession(ann, bob), 'direct')
    const during = (ms: number) => Array.from({ length: ms / 100 }, () => world.texts(100)).flat()
    world.backlog = busyBacklog
    for (const _ of world.options.senders) {
      direct()
      during(later)
    }
    say('a')
    direct()
    const texts = during(600)
    expect(texts).toContain('direct')
    expect(texts.length).toBeGreaterThan(10)
    expect(texts.length).toBeLessThan(100)
    world.backlog = 0
    expect([...texts, ...during(400)].filter(text => text === 'a')).toHaveLength(150)
  })

  it('examines only interested members of a crowded group, but all for a mention of all', () => {
    const { world, say, ann, bob, uids } = group(20)
    for (let at = 0; at < groupLimits.listedMembers; at += groupLimits.changeUsers) {
      const others = Array.from({ length: groupLimits.changeUsers }, (_, i) => `other${at + i}`)
      world.changeGroup(ann, team, { action: 'add', uids: others })
    }
    for (const uid of uids) world.subscribe(uid)
    const notified = (ms = later) => world.notifications(ms).map(({ uid }) => uid)
    say('a')
    expect([notified(), world.count('push_examinations_total')]).toEqual([[], 0])
    world.change(bob, team, { notify: 'all' })
    say('b')
    expect([notified(), world.count('push_examinations_total')]).toEqual([[bob], 1])
    const mention = world.message(ann, team, 'c')
    const { msgid } = world.call('APPEND', {
      ...mention,
      header: { ...plainHeader, mentions: [uids[1]!] }
    })
    expect(notified()).toContain(uids[1])
    world.send(ann, team, '', 'recall', msgid)
    expect(world.texts()).toEqual(['(withdrawn)', '(withdrawn)'])
    const alert = world.message(ann, team, 'd')
    world.call('APPEND', { ...alert, header: { ...plainHeader, mentionsAll: true } })
    expect(notified().sort()).toEqual(uids.toSorted())
  })
})
