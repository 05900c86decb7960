import { firstKeyId, p2pSession } from '@ringset/protocol'
import { type MessageHeader, messageKinds, plainHeader } from '@ringset/protocol/packets'
import { codeOf } from '@ringset/test/support/codes.ts'
import { far, GroupWorld, near } from '@ringset/test/support/group-world.ts'
import { route } from '@ringset/test/support/router-entries.ts'
import { appendPayload } from '@ringset/test/support/router-world.ts'
import { describe, expect, it } from 'vitest'

const [ann, bob, cat] = near
const [dan] = far

function onlineWorld(): GroupWorld {
  const notifications = { enabled: true, showsText: true, delayMs: 1e6, pauseMs: 0, senders: [] }
  const world = new GroupWorld({ notifications, events: { keepMs: 1e9, backlogMs: 0, sinks: [] } })
  for (const [i, uid] of [ann, bob, cat, dan].entries()) {
    const connection = route({ connId: i + 1, connSeq: 1 })
    world.get(uid, 'REGISTER', { uid, route: connection, issuedAtMs: 2 ** 48 })
    world.get(uid, 'VISIBILITY', { uid, visible: false, changes: 0 })
  }
  return world
}

function send(
  world: GroupWorld,
  from: string,
  to: string,
  id: number,
  header?: MessageHeader
): void {
  const { setId } = world.view.owner(world.sessionHeader(from, to).slot!)!
  const { endpoint } = world.leader(setId)
  const payload = { ...appendPayload(from, to, id), header }
  expect(codeOf(world.ask(endpoint, 'APPEND', payload, world.sessionHeader(from, to)))).toBe('OK')
}

/**
 * Clears all replica caches, and lets other work reload the few set-wide rows.
 * @returns the maximum number of read rounds on any replica, and the rows that caused blocking
 *   reads.
 */
function readsOf(world: GroupWorld, work: () => void): { rounds: number; blocking: string[] } {
  world.pass(1_000)
  const reads = [...world.nodes.values()].map(({ replica }) => replica.watchReads())
  for (const id of [1, 2]) {
    send(world, near[5]!, far[5]!, id)
    send(world, near[6]!, far[6]!, id)
  }
  for (const { rounds, blocking } of reads) rounds.length = blocking.length = 0
  work()
  const ofSlots = (keys: readonly string[]) => keys.filter(key => !key.startsWith('group/'))
  const counts = reads.map(({ rounds }) => rounds.filter(keys => ofSlots(keys).length > 0).length)
  return { rounds: Math.max(...counts), blocking: ofSlots(reads.flatMap(it => it.blocking)) }
}

describe('a message whose rows are not in the cache', () => {
  it.each([
    ['in one set', bob],
    ['between two sets', dan]
  ])('needs one round of reads on each replica: %s', (_, peer) => {
    const world = onlineWorld()
    send(world, ann, peer, 1)
    world.take('DELIVER')
    const work = (): void => {
      world.take('DELIVER')
      send(world, ann, peer, 2)
    }
    expect(readsOf(world, work)).toEqual({ rounds: 1, blocking: [] })
    const pages = world.take('DELIVER').flatMap(({ payload }) => payload.items)
    expect(pages.map(({ page }) => page.session)).toContain(p2pSession(ann, peer))
  })

  it('also brings the rows for the answer, and a new leader reads those that it lacks', () => {
    const world = onlineWorld()
    send(world, ann, bob, 1)
    // Let the messages age, because a new leader resends recent messages.
    world.pass(3_000)
    const talk = (): void => {
      send(world, ann, bob, 2)
      send(world, bob, ann, 1)
      world.groups.get('s1')!.lead(2)
      send(world, bob, ann, 2)
    }
    expect(readsOf(world, talk)).toEqual({ rounds: 2, blocking: [] })
  })

  it('needs one round if it begins a conversation', () => {
    const world = onlineWorld()
    send(world, ann, cat, 1)
    send(world, bob, cat, 1)
    expect(readsOf(world, () => send(world, ann, bob, 1))).toEqual({ rounds: 1, blocking: [] })
  })

  it('needs one round if its sender has a row of idempotency keys', () => {
    const world = onlineWorld()
    for (let id = 1; id <= 6; id++) send(world, ann, bob, firstKeyId + id)
    const work = (): void => send(world, ann, bob, firstKeyId + 7)
    expect(readsOf(world, work)).toEqual({ rounds: 1, blocking: [] })
  })

  it.each([
    ['an edit', { kind: messageKinds.edit, target: 1 }],
    ['a reaction', { kind: messageKinds.reaction, target: 1 }],
    ['a reply', { thread: { root: 1, broadcast: false, author: '' } }]
  ])('waits for no row of the earlier message of %s', (_, fields) => {
    const world = onlineWorld()
    const header = { ...plainHeader, ...fields }
    expect(world.change(ann, 'create', { uids: [bob, dan] })).toBe('changed')
    const msgid = world.send(ann) as number
    const inGroup = header.thread
      ? { ...header, thread: { ...header.thread, root: msgid } }
      : { ...header, target: msgid }
    for (const id of [1, 2]) send(world, ann, dan, id, id === 1 ? undefined : header)
    world.send(ann, 'hi', inGroup)
    const work = (): void => {
      // The conversation is in use, but its first message is not in memory.
      send(world, ann, dan, 3)
      send(world, ann, dan, 4, header)
      expect(world.send(ann, 'again', inGroup)).toBeGreaterThan(msgid)
    }
    expect(readsOf(world, work).blocking).toEqual([])
  })

  it('waits for no row of a small group or of its members', () => {
    const world = onlineWorld()
    expect(world.change(ann, 'create', { uids: [bob, cat, dan] })).toBe('changed')
    world.send(ann)
    // A new leader does not know who is online in the group.
    world.pass(3_000)
    for (const setId of ['s1', 's2']) world.lead(setId, 2)
    const { rounds, blocking } = readsOf(world, () => world.send(ann))
    expect(blocking).toEqual([])
    expect(rounds).toBe(3)
  })
})
