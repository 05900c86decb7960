import { Prng } from '@ringset/base'
import { p2pSession } from '@ringset/protocol'
import type { PayloadOf } from '@ringset/protocol/packets'
import { far, GroupWorld, msgidsOf, near } from '@ringset/test/support/group-world.ts'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { RowCatalog } from '#kernel/state/rows/row-kind.ts'
import { SlotTable } from '#kernel/state/rows/row-table.ts'
import { Sessions } from '#kernel/state/sessions/sessions.ts'
import { UserIndex } from '#kernel/state/sessions/user-index.ts'
import { ConversationOrder } from './conversation-order.ts'

const [owner] = near
const [ann] = far
const withPeer = (i: number): string => p2pSession(ann, `u${i}`)

/** A world in which Ann has one group, and one message from each of several other users. */
class World extends GroupWorld {
  #sent = 0

  constructor(peers: number, unorderedSessions = 512) {
    super({ limits: { unorderedSessions } })
    this.change(owner, 'create', { uids: [ann] })
    for (let i = 0; i < peers; i++) this.write(i)
  }

  write(peer: number): void {
    const session = withPeer(peer)
    const sender = { uid: `u${peer}`, deviceId: 'phone', clientMsgId: ++this.#sent }
    this.get(this.homeKey(session), 'APPEND', {
      ...sender,
      session,
      type: 0,
      body: Buffer.from('hi')
    })
  }

  page(after = '') {
    const page = this.get(ann, 'CONVERSATIONS', { uid: ann, limit: 10, after })
    return { ...page, sessions: page.conversations.map(({ state }) => state.session) }
  }

  sync(fields: Partial<PayloadOf<'SYNC'>>) {
    return this.get(ann, 'SYNC', {
      uid: ann,
      share: 0,
      cursors: [],
      fromNewest: false,
      skip: 0,
      ...fields
    })
  }

  start() {
    return this.sync({ share: 1, fromNewest: true, startMs: 0 })
  }

  /** Ages all messages so far, and lets the replicas confirm their leader's clock. */
  age(): void {
    this.pass(130_000)
    this.start()
  }
}

/** The number of rows that are looked up, whether they are cached or not. */
function rowsReadBy(work: () => void): number {
  const spies = [vi.spyOn(SlotTable.prototype, 'peek'), vi.spyOn(SlotTable.prototype, 'ofSlot')]
  work()
  const ids = spies.flatMap(spy => spy.mock.calls.map(([, , id]) => id))
  vi.restoreAllMocks()
  return ids.filter(id => id.includes(ann) || id.startsWith('group/')).length
}

afterEach(() => vi.restoreAllMocks())

it('a page and the start of a device read as many rows with 40 conversations as with 120', () => {
  const [few, many] = [40, 120].map(peers => {
    const world = new World(peers)
    world.age()
    world.page()
    world.write(1)
    world.send(owner)
    return [rowsReadBy(() => world.page(world.page().next)), rowsReadBy(() => world.start())]
  })
  expect(many).toEqual(few)
})

describe('the order of many conversations', () => {
  it.each([512, 8])('follows messages, pins and groups, if it is stored above %i', limit => {
    const world = new World(40, limit)
    world.page()
    world.write(3)
    world.send(owner)
    world.write(99)
    world.get(ann, 'SETTINGS', {
      uid: ann,
      session: withPeer(7),
      version: 0,
      patch: { pinned: true }
    })
    expect(world.page().sessions.slice(0, 4)).toEqual([
      withPeer(7),
      withPeer(99),
      world.session,
      withPeer(3)
    ])
    world.change(ann, 'leave')
    const page = world.page()
    expect([page.sessions[1], page.total]).toEqual([world.session, 42])
    world.lead('s2', 2)
    expect(world.page()).toEqual(page)
    world.write(5)
    world.change(owner, 'add', { uids: [ann] })
    const all: string[] = []
    for (let one = world.page(); ; one = world.page(one.next)) {
      all.push(...one.sessions)
      if (one.next === '') break
    }
    expect(all.slice(0, 3)).toEqual([withPeer(7), world.session, withPeer(5)])
    expect([all.length, new Set(all).size, world.page().total]).toEqual([42, 42, 42])
  })

  it('costs a new leader as many rows for the first page with 20 as with 60', () => {
    const [few, many] = [20, 60].map(peers => {
      const world = new World(peers, 8)
      world.lead('s2', 2)
      return rowsReadBy(() => world.page())
    })
    expect(many).toBe(few)
  })

  it('equals a sorted list after random changes', () => {
    const random = new Prng(1)
    const order = new ConversationOrder()
    const model = new Map<string, number | undefined>()
    for (let i = 0; i < 20_000; i++) {
      const session = `s${random.below(2_000)}`
      const atMs = random.below(10) === 0 ? undefined : Math.floor(i / 100) + random.below(5)
      order.set(session, atMs)
      model.set(session, atMs)
    }
    const sorted = [...model]
      .flatMap(([session, atMs]) => (atMs === undefined ? [] : { session, atMs }))
      .sort((a, b) => b.atMs - a.atMs || (a.session < b.session ? -1 : 1))
    expect(order.size).toBe(sorted.length)
    for (let at = 0; at < sorted.length; at += 70) {
      expect(order.after(sorted[at - 1], 70)).toEqual(sorted.slice(at, at + 70))
    }
  })
})

it('a device that starts by a time gets exactly the later messages', () => {
  const world = new World(40)
  expect(world.start().startMs).toBeUndefined()
  for (let i = 0; i < 6; i++) world.write(2)
  world.send(owner)
  world.age()
  world.write(1)
  // A device without a start time.
  expect(world.sync({ share: 1, fromNewest: true }).pages).toHaveLength(41)
  const { pages, startMs } = world.start()
  expect(pages).toEqual([
    { session: withPeer(1), first: 3, latest: 2, wantedFrom: 3, messages: [] }
  ])

  for (const peer of [1, 2, 2, 99]) world.write(peer)
  world.send(owner)
  world.lead('s2', 2)
  // A push moves a cursor to the oldest stored message.
  const cursors = [
    { session: withPeer(1), msgid: 2 },
    { session: withPeer(2), msgid: 3 }
  ]
  const later = world
    .sync({ share: 1, cursors, startMs })
    .pages.filter(page => page.messages.length > 0)
  expect(later.map(page => [page.session, page.first, msgidsOf(page)])).toEqual([
    [withPeer(1), 1, [3]],
    [withPeer(2), 8, [8, 9]],
    [withPeer(99), 1, [1]],
    [world.session, 3, [3]]
  ])
})

describe('a group that was left', () => {
  it('is not read by heartbeats until the user joins again, and stays in the export', () => {
    const world = new World(0)
    const connected = world.connect(ann)
    world.change(ann, 'leave')
    const { position } = world.sync({ position: connected })
    world.pass(1_000)
    world.send(owner)
    const reads = vi.spyOn(Sessions.prototype, 'peek')
    world.sync({ position })
    expect(reads).not.toHaveBeenCalled()
    expect(world.sync({ position: connected }).heads).toMatchObject([{ msgid: 2 }])
    const data = world.get(ann, 'USER_DATA', { uid: ann, groups: true, skip: 0, limit: 9 })
    expect(data.conversations).toHaveLength(1)

    world.change(owner, 'add', { uids: [ann] })
    const joined = world.sync({ position }).position
    const msgid = world.send(owner)
    expect(world.sync({ position: joined }).heads).toMatchObject([{ msgid }])
  })

  it('costs no page of the index', () => {
    const users = new UserIndex(new RowCatalog())
    const user = [{ get: () => undefined }, 0, ann] as const
    const all = Array.from({ length: 1_000 }, (_, i) => `group/g${i}`)
    for (const session of all) users.add(...user, session)
    users.markLeft(...user, new Set(all.slice(600)))
    users.markLeft(...user, new Set(all.slice(1)))
    for (const i of [500, 999]) users.unmarkLeft(...user, all[i]!)
    const read = () => expect([...users.groups(...user)]).toEqual([all[0], all[500], all[999]])
    expect(rowsReadBy(read)).toBe(8)
  })
})
