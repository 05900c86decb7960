import { Prng } from '@ringset/base'
import { groupSession, isGroup, p2pSession, parseSession } from '@ringset/protocol'
import { levelInForce, notifiedCount } from '@ringset/protocol/features'
import {
  blankChange,
  chosenLevel,
  type InboxFilter,
  type PayloadOf,
  workOf
} from '@ringset/protocol/packets'
import { uidsOf } from '@ringset/test/support/router-table.ts'
import { UserWorld } from '@ringset/test/support/user-world.ts'
import { expect, it, vi } from 'vitest'
import { Groups } from '#conversation/groups/state/groups.ts'

type Page = PayloadOf<'CONVERSATIONS_OK'>

const all: InboxFilter = { prefix: '', tenantPrefix: '', unreadOnly: false }
const sessionsOf = (listed: Page['conversations']) => listed.map(({ state }) => state.session)

function counted(world: UserWorld, uid: string, inbox: InboxFilter, after = '', limit = 3): Page {
  for (;;) {
    const page = world.call('CONVERSATIONS', { uid, limit, after, inbox })
    if (!page.isCounting) return page
  }
}

/** What a client would compute from the whole list. */
function expected(list: Page['conversations'], { prefix, unreadOnly }: InboxFilter) {
  const matching = list.filter(
    ({ state }) => !prefix || state.session.startsWith(`group/${prefix}`)
  )
  const unread = matching.filter(({ state }) => state.unread > 0 || state.settings?.markedUnread)
  const totals = { conversations: unread.length, messages: 0, notified: 0 }
  for (const { state } of unread) {
    const ofUser = state.userLevel?.notify ?? 'all'
    const notify = levelInForce(chosenLevel(state.settings), ofUser, isGroup(state.session))
    totals.messages += state.unread
    if (state.isRequest) continue
    totals.notified += notifiedCount({ notify, ...state, unreadMentions: state.mentions ?? 0 })
  }
  return { sessions: sessionsOf(unreadOnly ? unread : matching), totals }
}

it.each([1, 2])('a cached inbox always matches the whole list (seed %i)', seed => {
  const world = new UserWorld({ scannedSessions: 2, inboxSteps: 3 })
  const random = new Prng(seed)
  const pick = <T>(items: readonly T[]): T => items[random.below(items.length)]!
  const [ann = '', near = ''] = uidsOf(world.view, 's1', 2)
  const peers = [near, ...uidsOf(world.view, 's2', 2)]
  const groups = ['order-1', 'order-2', 'order-3', 'order-4', 'help-1', 'help-2'].map(groupSession)
  const write = (session: string, uid: string) => world.send(uid, session, 'hi')
  const anySession = () => pick([...groups, ...peers.map(peer => p2pSession(ann, peer))])
  const ifListed = (change: (session: string, latest: number) => unknown) => () => {
    const listed = world.conversations(ann)
    const { state } = pick(listed) ?? {}
    if (state) change(state.session, state.latest)
  }
  const privacy = (fields: object) => {
    const { version } = world.call('PRIVACY', { uid: ann, version: 0 })
    world.call('PRIVACY', { uid: ann, version, ...fields })
  }
  const steps = [
    () => world.changeGroup(near, pick(groups), { action: 'create', uids: [ann, ...peers] }),
    () => world.changeGroup(near, pick(groups), { action: pick(['add', 'remove']), uids: [ann] }),
    ...Array.from({ length: 4 }, () => () => write(anySession(), pick(peers))),
    () => write(anySession(), ann),
    () => {
      const message = world.message(pick(peers), pick(groups), 'you')
      world.request('APPEND', { ...message, header: { ...message.header, mentions: [ann] } })
    },
    ifListed((session, latest) => world.state(ann, session, latest - random.below(2))),
    ifListed((session, latest) => world.send(near, session, '', 'recall', latest)),
    ifListed((session, clearedTo) => {
      const flag = random.below(2) === 0
      const patches = [{ muted: flag }, { markedUnread: flag }, { pinned: flag }, { clearedTo }]
      world.change(ann, session, pick(patches))
    }),
    () => world.change(ann, p2pSession(ann, pick(peers)), { blocked: random.below(2) === 0 }),
    () => privacy({ notify: pick(['all', 'mentions', 'nothing']) }),
    () => privacy({ firstMessage: pick(['allow', 'request']) })
  ]
  let unread = 0
  for (let step = 0; step < 150; step++) {
    if (step === 80) world.lead('s1', 2)
    if (step === 120) world.move(ann, 's2')
    ;(step < 6 ? steps[0]! : pick(steps))()
    world.pass(50)
    const filter = { ...all, prefix: pick(['', 'order-']), unreadOnly: random.below(2) === 0 }
    const pages = [counted(world, ann, filter)]
    while (pages.at(-1)!.next !== '') pages.push(counted(world, ann, filter, pages.at(-1)!.next))
    const sessions = sessionsOf(pages.flatMap(page => page.conversations))
    const wanted = expected(world.conversations(ann), filter)
    expect({ sessions, totals: pages[0]!.totals }, `step ${step}`).toEqual(wanted)
    unread += wanted.totals.notified
  }
  expect(unread).toBeGreaterThan(20)
})

it("leaves out the conversations beyond a tenant's names", () => {
  const world = new UserWorld()
  for (const from of ['acme-bob', 'eve']) world.send(from, p2pSession(from, 'acme-ann'), 'hi')
  world.pass(300)
  const { totals } = counted(world, 'acme-ann', { ...all, tenantPrefix: 'acme-' })
  expect(totals).toEqual({ conversations: 1, messages: 1, notified: 1 })
})

/** The rosters that each warm request looks at, and the work that it is charged. */
function costsWith(orders: number): number[][] {
  const world = new UserWorld()
  const [seller = '', buyer = ''] = uidsOf(world.view, 's1', 2)
  const names = ['help-1', ...Array.from({ length: orders }, (_, i) => `order-${1e5 + i}`)]
  const change = { ...blankChange, action: 'create' as const, uids: [buyer, seller] }
  const post = <K extends 'GROUP_CHANGE' | 'APPEND'>(kind: K, payload: PayloadOf<K>): void => {
    const key = parseSession(payload.session).routingKey
    world.post(world.leaderOf(key), kind, payload, world.routedBy(key), 'client/b')
  }
  const sessions = names.map(groupSession)
  for (let from = 0; from < sessions.length; from += 100) {
    const some = sessions.slice(from, from + 100)
    for (const session of some) post('GROUP_CHANGE', { uid: '', session, id: 1, change })
    world.pass(100)
    for (const session of some) post('APPEND', world.message(buyer, session, 'hi'))
    world.pass(100)
  }
  world.pass(2_000)
  const filters = [all, { ...all, unreadOnly: true }, { ...all, prefix: 'help-' }]
  // The first change after a request makes the leader index its change log, once for all users.
  counted(world, seller, all)
  world.send(buyer, sessions[0]!, 'again')
  world.pass(100)
  for (const filter of filters) counted(world, seller, filter)
  expect(counted(world, seller, all).totals?.messages).toBe(orders + 2)
  return filters.map(inbox => {
    world.send(buyer, sessions[7]!, 'again')
    world.pass(100)
    const rosters = vi.spyOn(Groups.prototype, 'member')
    const request = { uid: seller, limit: 20, after: '', inbox }
    const answer = world.ask(
      world.leaderOf(seller),
      'CONVERSATIONS',
      request,
      world.routedBy(seller)
    )
    const { length } = rosters.mock.calls
    rosters.mockRestore()
    expect(answer.payload).toHaveProperty('totals')
    return [length, workOf(answer)]
  })
}

it('a warm inbox costs the same with 2,000 unread conversations as with 100', () => {
  const [few, many] = [costsWith(100).flat(), costsWith(2_000).flat()]
  for (const [i, cost] of few.entries()) {
    expect(cost).toBeGreaterThan(0)
    expect(many[i]).toBeLessThanOrEqual(1.2 * cost)
  }
})
