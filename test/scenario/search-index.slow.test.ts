import { Prng } from '@ringset/base'
import { p2pSession } from '@ringset/protocol'
import { queryKeys, SearchQuery } from '@ringset/protocol/features'
import { messageKinds } from '@ringset/protocol/packets'
import { afterEach, expect, test, vi } from 'vitest'
import { Postings } from '../../src/router/modules/search/leader/index/postings.ts'
import { SegmentStore } from '../../src/router/modules/search/leader/index/segment-store.ts'
import { far, near } from '../support/group-world.ts'
import { SearchHistory, SearchWorld } from '../support/search-world.ts'

const [ann, cid] = near
const [bob] = far
const seeds = Number(process.env.RINGSET_SEARCH_SEEDS ?? 4)

afterEach(() => vi.restoreAllMocks())

test('finds what a plain scan finds, in random histories', { timeout: 1_200_000 }, () => {
  const happened = new Set<string>()
  let results = 0
  for (let seed = 1; seed <= seeds; seed++) {
    const limits = {
      searchSegmentMessages: [8, 32, 16_384][seed % 3]!,
      searchMemoryBytes: [2 ** 20, 4_000][seed % 2]!
    }
    const world = new SearchWorld(limits, seed % 4 === 0 ? 10 : 0)
    const history = new SearchHistory(world, new Prng(seed, 'search'))
    for (let step = 0; step < 250; step++) {
      history.step()
      if (step % 2 === 0) continue
      const uid = history.pick(world.users)
      const query = history.query(uid)
      world.fillGaps(uid)
      const before = world.scanned(uid, query)
      world.answers.length = 0
      const found = world.found(uid, query)
      // Only a scan for lack of room may give up, and it must say so.
      const isPartial = limits.searchMemoryBytes < 2 ** 20 && world.answers.some(it => it.isPartial)
      // Messages can expire between the pages.
      const kept = new Set(world.scanned(uid, query))
      const expected = before.filter(line => (kept.has(line) && !isPartial) || found.includes(line))
      expect(found, `seed ${seed}, step ${step}: ${JSON.stringify(query)}`).toEqual(expected)
      results += found.length
    }
    for (const kind of history.happened) happened.add(kind)
    if (world.files.reads > 0) happened.add('file')
  }
  expect([...happened].sort()).toEqual('block clock edit era failover file move recall'.split(' '))
  expect(results).toBeGreaterThan(100 * seeds)
})

/** The number of indexed texts with the keys of a word, among the segments that a user searches. */
function indexed(world: SearchWorld, uid: string, word: string): number {
  const withAll = vi.spyOn(Postings.prototype, 'withAll')
  world.found(uid, { words: 'absent' })
  const segments = new Set(withAll.mock.contexts as Postings[])
  withAll.mockRestore()
  const keys = queryKeys(new SearchQuery(word))
  return [...segments].reduce((sum, postings) => sum + postings.withAll(keys).length, 0)
}

test('indexes the new messages of a user who has searched, before the next search', () => {
  const world = new SearchWorld({})
  const session = p2pSession(ann, cid)
  world.write(session, ann, 'first')
  world.found(ann, { words: 'first' })
  world.pass(2_000)
  const added = vi.spyOn(SegmentStore.prototype, 'add')
  for (let i = 0; i < 40; i++) world.write(session, cid, `text ${i}`)
  world.pass(2_000)
  expect(added).toHaveBeenCalled()
})

test.each([8, 16_384])('drops the keys of removed texts, with segments of %i', segment => {
  const world = new SearchWorld({ searchSegmentMessages: segment })
  const [withBob, withCid] = [p2pSession(ann, bob), p2pSession(ann, cid)]
  const words = ['recalled', 'original', 'interim', 'erased', 'kept']
  const recalled = world.write(withBob, ann, 'recalled') as number
  const edited = world.write(withBob, ann, 'original') as number
  world.write(withBob, bob, 'kept')
  world.write(withCid, cid, 'erased')
  expect(words.map(word => indexed(world, ann, word))).toEqual([1, 1, 0, 1, 1])
  world.write(withBob, ann, 'interim', messageKinds.edit, edited)
  expect(indexed(world, ann, 'interim')).toBe(1)

  world.write(withBob, ann, 'final', messageKinds.edit, edited)
  world.write(withBob, ann, '', messageKinds.recall, recalled)
  world.caller = 'client/a'
  world.get(cid, 'ERASE', { uid: cid, session: '', from: 0, inArchive: false })
  world.caller = 'logic/l1'
  world.pass(2_000)
  world.skip(297_000)
  expect(words.map(word => indexed(world, ann, word))).toEqual([0, 0, 0, 0, 1])
  expect(world.found(ann, { words: 'final' })).toHaveLength(1)
})

test.each([8, 16_384])('finds the messages of all eras, with segments of %i', segment => {
  const world = new SearchWorld({ searchSegmentMessages: segment })
  const session = p2pSession(ann, bob)
  for (const count of [9, 1, 0, 7, 30]) {
    for (let i = 0; i < count; i++) world.write(session, ann, 'note')
    world.beginEra()
  }
  for (const uid of [ann, bob]) expect(world.found(uid, { words: 'note' })).toHaveLength(47)
})

test('short conversations share a segment in a new era too', () => {
  const world = new SearchWorld()
  const write = () => {
    for (let i = 0; i < 20; i++) world.write(p2pSession(bob, `customer${i}`), bob, 'order')
  }
  write()
  world.beginEra()
  write()
  expect(world.found(bob, { words: 'order' })).toHaveLength(40)
  const withAll = vi.spyOn(Postings.prototype, 'withAll')
  world.found(bob, { words: 'absent' })
  expect(new Set(withAll.mock.contexts).size).toBe(1)
})

test('drops the keys of expired messages', () => {
  const world = new SearchWorld({}, 2)
  const session = p2pSession(ann, bob)
  world.write(session, ann, 'expired')
  expect(indexed(world, bob, 'expired')).toBe(1)
  for (let i = 0; i < 20; i++) world.write(session, ann, 'later')
  world.pass(3_000)
  expect(world.scanned(bob, { words: 'expired' })).toEqual([])
  world.skip(297_000)
  expect(indexed(world, bob, 'expired')).toBe(0)
})

test('scans while the index has no room, within its memory limit', () => {
  const world = new SearchWorld({ searchSegmentMessages: 8, searchMemoryBytes: 1_000 })
  world.files.isFull = true
  // As in an imported group, the first message is newer than the history that follows it.
  const { env: clock } = world.leader('s1')
  const early = vi.spyOn(clock, 'wallMs').mockReturnValue(clock.wallMs() + 3_600_000)
  world.write(p2pSession(ann, ann), ann, 'created')
  early.mockRestore()
  for (let i = 0; i < 60; i++) world.write(p2pSession(ann, world.users[i % 4]!), ann, `note ${i}`)
  expect(world.found(ann, { words: 'note', limit: 7 })).toEqual(
    world.scanned(ann, { words: 'note' })
  )
  const { router, env } = world.leader('s1')
  expect(env.counts.get('router_search_scans_total')).toBeGreaterThan(0)
  expect(router.searchIndex().memoryBytes).toBeLessThan(2_000)
})

test('an indexed search takes one call, and its work does not depend on hidden matches', () => {
  const world = new SearchWorld()
  world.change(ann, 'create', { uids: [bob] })
  world.send(ann, 'hello')
  world.change(bob, 'leave')
  for (let i = 0; i < 40; i++) world.send(ann, 'secret')
  for (let i = 0; i < 200; i++) world.write(p2pSession(bob, `customer${i}`), bob, `order ${i}x`)
  const answerTo = (words: string) => {
    world.answers.length = 0
    world.found(bob, { words })
    expect(world.answers).toHaveLength(1)
    return world.answers[0]!
  }
  answerTo('absent')
  expect(answerTo('secret')).toEqual(answerTo('absent'))
  const { results, costBytes } = answerTo('order 117x')
  expect(results).toHaveLength(1)
  expect(costBytes).toBeLessThan(2_000)
})

test('the index takes at most 70 bytes for each short message', () => {
  const world = new SearchWorld()
  const random = new Prng(1)
  // Zipf's law over 20,000 words, most of which contain digits.
  const word = (): string => (Math.floor(20_000 ** random.float()) * 7_919).toString(36)
  const count = 12_000
  for (let i = 0; i < count; i++)
    world.write(
      p2pSession(ann, ann),
      ann,
      Array.from({ length: 4 + random.below(17) }, word).join(' ')
    )
  expect(world.found(ann, { words: 'absent' })).toEqual([])
  const { memoryBytes, diskBytes } = world.leader('s1').router.searchIndex()
  expect((memoryBytes + diskBytes) / count).toBeGreaterThan(10)
  expect((memoryBytes + diskBytes) / count).toBeLessThanOrEqual(70)
})
