/* A search finds each acknowledged message, or says that it could not look everywhere. */

import { errorCodes } from '@ringset/base'
import { p2pSession } from '@ringset/protocol'
import { answer } from '@ringset/protocol/packets'
import { afterEach, expect, test, vi } from 'vitest'
import { SlotSettler } from '../../src/router/kernel/moves/slot-settler.ts'
import type { SentPacket } from '../support/fake-role-env.ts'
import { far, near } from '../support/group-world.ts'
import { SearchWorld } from '../support/search-world.ts'

const [ann, cid] = near
const [bob] = far

afterEach(() => vi.restoreAllMocks())

/** Holds back some packets of a set's leader. @returns a function that delivers them. */
function hold(world: SearchWorld, setId: string, isHeld: (sent: SentPacket) => boolean) {
  const { env, endpoint } = world.leader(setId)
  const take = env.take.bind(env)
  const held: SentPacket[] = []
  env.take = () => take().filter(sent => !isHeld(sent) || !held.push(sent))
  return () => {
    env.take = take
    for (const { to, packet, epoch } of held) {
      world.nodes.get(to)!.router.onPacket(endpoint, { ...packet, epoch })
    }
  }
}

const isItem = ({ packet }: SentPacket): boolean => packet.kind === 'CHANNEL'

/** Searches for `word`, and calls `release` while the search waits. */
function foundWith(world: SearchWorld, uid: string, session = '', release = () => {}) {
  const read = world.startSearch({ uid, words: 'word', session, limit: 10, after: '' })
  world.pass(50)
  release()
  const { results, isPartial, next } = read()
  return { texts: results.map(({ message }) => `${message.body}`), isPartial, next }
}

const complete = (...texts: string[]) => ({ texts, isPartial: false, next: '' })

/** A direct conversation, its member in the home set, and the other member. */
function acrossSets(world: SearchWorld) {
  const session = p2pSession(ann, bob)
  const [writer, reader] = world.homeKey(session) === ann ? [ann, bob] : [bob, ann]
  const [home, other] = writer === ann ? ['s1', 's2'] : ['s2', 's1']
  return { session, writer, reader, home, other } as const
}

test.each([
  ['reader', 'the home'],
  ['reader', 's3'],
  ['writer', 's3']
] as const)('finds a message that is on its way while its %s moves to %s', (moved, to) => {
  const world = new SearchWorld({}, 0, ['s1', 's2', 's3'])
  const { session, home, other, ...users } = acrossSets(world)
  // With an open link, the home waits for the response instead of sending the item again.
  world.leader(home).router.onPeer(world.leader(other).endpoint, true, false)
  const release = hold(world, home, isItem)
  world.write(session, users.writer, 'word')
  world.move(users[moved], to === 's3' ? to : home)
  const searched = moved === 'writer' ? session : ''
  expect(foundWith(world, users.reader, searched, release)).toEqual(complete('word'))
})

test.each(['', 'one conversation'])('finds what only the former set has got: %s', scope => {
  const world = new SearchWorld()
  const { writer, home, other } = acrossSets(world)
  // A second user of the home set, whose conversation is also homed there.
  const peer = (home === 's1' ? near : far).find(
    uid => uid !== writer && world.homeKey(p2pSession(writer, uid)) === writer
  )!
  const local = p2pSession(writer, peer)
  world.write(local, writer, 'word first')
  // As in a large slot, the settler has not reached the conversation.
  vi.spyOn(SlotSettler.prototype, 'run').mockImplementation(function* () {
    yield Number.POSITIVE_INFINITY
  })
  world.move(peer, other, () => world.write(local, writer, 'word sealed'))
  expect(foundWith(world, peer, scope && local)).toEqual(complete('word sealed', 'word first'))
})

test('is partial while a set refuses to tell the end of its outbox', () => {
  const world = new SearchWorld()
  const { session, writer, reader, home } = acrossSets(world)
  const release = hold(world, home, isItem)
  world.write(session, writer, 'word')
  expect(foundWith(world, reader, '', release)).toEqual(complete('word'))

  const { router, env } = world.leader(home)
  const onPacket = router.onPacket.bind(router)
  const refusal = {
    code: errorCodes.UNKNOWN_KIND.number,
    text: '',
    retryAfterMs: 0,
    hint: undefined
  }
  router.onPacket = (from, packet) => {
    if (packet.kind === 'CHANNEL_END') env.send(from, answer(packet, 'ERROR', refusal))
    else onPacket(from, packet)
  }
  expect(foundWith(world, reader)).toEqual({ ...complete('word'), isPartial: true })
})

/** A message from a fast clock precedes older ones. Another conversation lies between them. */
function skewedWorld(aheadMs: number, limits = {}): SearchWorld {
  const world = new SearchWorld(limits)
  const { env } = world.leader('s1')
  const write = (peer: string, ms: number): void => {
    env.aheadMs = ms
    world.write(p2pSession(ann, peer), ann, `word ${ms}`)
  }
  write(cid, aheadMs)
  for (let i = 0; i < 3; i++) write(cid, i)
  for (let i = 0; i < 3; i++) write(ann, aheadMs / 2 + i)
  return world
}

test.each([10_000, 3_600_000])('finds the message of a clock that was %i ms ahead', aheadMs => {
  const world = skewedWorld(aheadMs, { searchSegmentMessages: 8 })
  const query = { words: 'word', limit: 1 }
  expect(world.found(ann, query)).toEqual(world.scanned(ann, query))
  expect(world.answers.some(({ isPartial }) => isPartial)).toBe(false)
})

test.each([
  ['a clock was a year ahead', 365 * 86_400_000, {}],
  ['the index has no room', 10_000, { searchMemoryBytes: 0 }]
])('is partial if it has passed a message because %s', (_, aheadMs, limits) => {
  const world = skewedWorld(aheadMs, { searchSegmentMessages: 8, ...limits })
  expect(world.found(ann, { words: 'word', limit: 1 })).toHaveLength(6)
  expect(world.answers.some(({ isPartial }) => isPartial)).toBe(true)
})
