import { ByteWriter } from '@ringset/base/encoding'
import { parseSession } from '@ringset/protocol'
import { isContent } from '@ringset/protocol/packets'
import { brief, UserWorld } from '@ringset/test/support/user-world.ts'
import { describe, expect, it, vi } from 'vitest'
import { defaultRouterLimits } from '#kernel/limits.ts'
import { beginEntry, finishEntry } from '#kernel/state/entries.ts'
import { writeCommand } from '#router-machine.ts'
import type { DeletionExtent } from './deletion-extent.ts'

const dayMs = 86_400_000

/** Creates a message and its event, both of which expire in a day. */
function worldWithData() {
  const retention = { ...defaultRouterLimits.retention, maxAgeMs: dayMs, graceMs: 10_000 }
  const events = { keepMs: dayMs, backlogMs: dayMs, sinks: [] }
  const world = new UserWorld({ retention }, { events })
  const { ann, bob, session } = world.pair('s1')
  world.pass(1_000)
  world.send(ann, session, 'text')
  const leader = () => world.leader('s1')
  const texts = () => world.history(bob, session).filter(isContent).map(brief)
  const hasEvents = () => {
    let count = 0
    const none = { keepMs: 0, backlogMs: 0 }
    leader().router.measureDeletion({ retention, events: none }, extent => {
      count = extent.events
    })
    return count > 0
  }
  const pending = () =>
    leader()
      .router.deletions()
      .pendingDeletions.map(({ what }) => what)
  return { world, retention, events, ann, session, leader, texts, hasEvents, pending }
}

describe('a stricter limit', () => {
  it('can be undone in its grace period, which a new leader does not shorten', () => {
    const { world, retention, events, texts, hasEvents, pending } = worldWithData()
    const limit = (ms: number) => {
      retention.maxAgeMs = events.keepMs = ms
    }
    limit(90)
    world.pass(8_000)
    expect(pending()).toEqual(['messages older than 90ms', 'events older than 90ms'])
    limit(dayMs)
    world.pass(12_000)
    expect(pending()).toEqual([])
    // Simulate a restart with a different configuration file.
    limit(90)
    world.lead('s1', 2)
    world.pass(8_000)
    expect([texts(), hasEvents()]).toEqual([['text'], true])
    world.pass(7_000)
    expect([texts(), hasEvents(), pending()]).toEqual([[], false, []])
  })

  it('is no longer counted as pending by a replica that has ceased to lead', () => {
    const { world, retention, events, leader } = worldWithData()
    const gauge = vi.spyOn(leader().env.metrics, 'gauge')
    const pending = () =>
      ['router_pending_policies', 'router_pending_journal_limits'].map(
        name => gauge.mock.calls.findLast(([called]) => called === name)?.[1]
      )
    retention.maxAgeMs = events.keepMs = 90
    world.pass(1_000)
    expect(pending()).toEqual([1, 1])
    world.lead('s1', 2)
    world.pass(100)
    expect(pending()).toEqual([0, 0])
  })

  it.each([
    [{ maxAgeMs: 90 }, 6],
    [{ maxAgeMs: 12_000 }, 1],
    [{ maxCount: 2 }, 4],
    [{ maxCount: 6 }, 0]
  ])('is measured: %j', (policy, messages) => {
    const { world, retention, events, ann, session, leader } = worldWithData()
    world.pass(3_000)
    world.send(ann, session, '+', 'reaction', 1)
    for (let i = 0; i < 5; i++) world.send(ann, session, 'later')
    const found: unknown[] = []
    leader().router.measureDeletion({ retention: { ...retention, ...policy }, events }, extent =>
      found.push(extent)
    )
    expect(found).toEqual([
      { messages, conversations: Math.sign(messages), events: 0, exact: true }
    ])
  })

  it('is never reported as larger than it is, even if the time ends after any slot', () => {
    const { retention, events, leader } = worldWithData()
    const { env, router } = leader()
    const startMs = env.nowMs()
    const found: DeletionExtent[] = []
    for (const stepMs of [1, 20, 50, 100, 200, 400, 800, 1_600, 3_200]) {
      let readings = 0
      env.nowMs = () => startMs + stepMs * readings++
      const limits = { retention: { ...retention, maxAgeMs: 90 }, events }
      router.measureDeletion(limits, extent => found.push(extent))
    }
    expect(found.some(({ exact, messages }) => !exact && messages > 0)).toBe(true)
    expect(Math.max(...found.map(({ messages }) => messages))).toBe(1)
  })
})

describe('a clock that is a year ahead', () => {
  const aheadMs = 365 * dayMs

  it('deletes nothing while the other replicas disagree', () => {
    const { world, leader, texts, hasEvents } = worldWithData()
    leader().env.aheadMs = aheadMs
    world.pass(75_000)
    expect([texts(), hasEvents()]).toEqual([['text'], true])
    expect(leader().router.deletions().clockAheadMs).toBeGreaterThan(aheadMs - dayMs)
    leader().env.aheadMs = 0
    world.pass(1_000)
    expect(leader().router.deletions().clockAheadMs).toBe(0)
  })

  it('on all replicas is trusted only after the grace period', () => {
    const { world, retention, texts } = worldWithData()
    retention.graceMs = 30_000
    for (const { env } of world.nodes.values()) env.aheadMs = aheadMs
    world.pass(28_000)
    expect(texts()).toEqual(['text'])
    world.pass(4_000)
    expect(texts()).toEqual([])
  })

  it('is also noticed by a leader that has not seen the jump', () => {
    const { world, texts } = worldWithData()
    for (const { env } of world.nodes.values()) env.now += aheadMs
    world.lead('s1', 2)
    world.pass(8_000)
    expect(texts()).toEqual(['text'])
    world.pass(4_000)
    expect(texts()).toEqual([])
  })
})

it('a policy deletes nothing after the sink of the archive was removed, until that is confirmed', () => {
  const retention = {
    ...defaultRouterLimits.retention,
    maxAgeMs: 1_000,
    graceMs: 10_000,
    archiveRemoved: false
  }
  const world = new UserWorld({ retention })
  const { ann, bob, session } = world.pair('s1')
  const slot = world.view.slotOf(parseSession(session).routingKey)
  const writer = new ByteWriter()
  beginEntry(writer, world.view.table!.slotCount)
  writeCommand(writer, 'configureJournal', {
    enabled: true,
    sinks: [{ id: 'old', isArchive: true }]
  })
  writeCommand(writer, 'refillArchive', {
    sink: 'old',
    slots: [{ slot, generation: 0, isBehind: false }]
  })
  world.leader('s1').replica.propose(finishEntry(writer, 2, 0), () => {})
  world.send(ann, session, 'text')
  world.lead('s1', 2)
  const texts = () => world.history(bob, session).filter(isContent).map(brief)
  world.pass(15_000)
  retention.archiveRemoved = true
  world.pass(8_000)
  expect(texts()).toEqual(['text'])
  world.pass(7_000)
  expect(texts()).toEqual([])
})
