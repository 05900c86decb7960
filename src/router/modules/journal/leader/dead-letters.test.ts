import { parseSession } from '@ringset/protocol'
import { decodeMessage } from '@ringset/protocol/content'
import {
  type DeadLetterAction,
  type EventOutcome,
  isContent,
  type PayloadOf
} from '@ringset/protocol/packets'
import { brief, UserWorld } from '@ringset/test/support/user-world.ts'
import { expect, it } from 'vitest'
import { defaultRouterLimits } from '#kernel/limits.ts'

const sink = 'feed'

function setUp(maxCount = 0) {
  const events = { keepMs: 1_000, backlogMs: 20_000, sinks: [{ id: sink, isArchive: false }] }
  const retention = { ...defaultRouterLimits.retention, maxCount }
  const world = new UserWorld({ retention }, { events })
  const { ann, session } = world.pair('s1')
  const key = parseSession(session).routingKey
  const pull = (fields: Partial<PayloadOf<'EVENTS_PULL'>>) => {
    const request = { sink, bootId: 1, lane: 0, lanes: 1, limit: 500, delivered: [], ...fields }
    return world.ask(world.leaderOf(key), 'EVENTS_PULL', request)
      .payload as PayloadOf<'EVENTS_PULL_OK'>
  }
  return {
    world,
    ann,
    session,
    key,
    /** Delivers one batch, and acknowledges it twice. The receiver refuses the text `bad`. */
    deliver(): string[] {
      world.ask(world.leaderOf(key), 'EVENTS_LEASE', { sink, bootId: 1, error: '' })
      const { events, progress, resent } = pull({})
      const texts = events.map(({ message }) => (message ? brief(decodeMessage(message)) : ''))
      const outcomes = events.flatMap(({ slot, position }, i): EventOutcome[] => {
        const at = { slot, position, reason: '' }
        if (texts[i] === 'bad') return [{ ...at, outcome: 'refused' }]
        if (texts[i] === '') return [{ ...at, outcome: 'missed' }]
        return resent!.some(event => event.position === position)
          ? [{ ...at, outcome: 'resent' }]
          : []
      })
      for (let i = 0; i < 2; i++) pull({ delivered: progress, outcomes })
      return texts
    },
    act(action: DeadLetterAction, position = 0): void {
      const positions = [{ slot: world.view.slotOf(key), position }]
      world.ask(world.leaderOf(key), 'EVENTS_ASIDE', { sink, action, positions })
    },
    status: () => world.leader(world.setOf(key)).router.sinks()[0],
    stored: () => world.history(ann, session).filter(isContent).length
  }
}

it('retention waits for a sink as long as the journal does, and counts what it then loses', () => {
  const { world, ann, session, deliver, status, stored } = setUp(10)
  const texts = Array.from({ length: 50 }, (_, i) => `${i}`)
  world.send(ann, session, 'regret')
  world.send(ann, session, '', 'recall', 1)
  for (const text of texts) world.send(ann, session, text)
  world.pass(5_000)
  expect(deliver()).toEqual(['(recalled)', '[recall]', ...texts])
  world.pass(3_000)
  expect([stored(), status()?.missed]).toEqual([10, 0])
  deliver()
  for (const text of texts) world.send(ann, session, text)
  world.pass(28_000)
  // The count includes one extra event, which reports that the 10 delivered messages have expired.
  expect([stored(), status()?.missed]).toEqual([10, 51])
})

it('a refused event outlives the journal, moves with its slot, follows a recall, and ends as missed', () => {
  const { world, ann, session, key, deliver, act, status } = setUp()
  for (const text of ['bad', 'good', 'bad']) world.send(ann, session, text)
  deliver()
  world.pass(3_000)
  world.move(key, 's2')
  expect(status()).toMatchObject({ setAside: 2, waiting: 0, missed: 0 })
  world.send(ann, session, '', 'recall', 1)
  act('resend')
  expect(deliver()).toEqual(['(recalled)', 'bad', '[recall]'])
  expect([deliver(), status()?.setAside]).toEqual([[], 1])
  world.pass(16_000)
  expect(status()).toMatchObject({ setAside: 0, missed: 1 })
  for (const setId of ['s1', 's2']) expect(world.rowsWith(setId, 'journal-aside')).toEqual([])
})

it('a refused event keeps its message on the routers as long as it can be sent again', () => {
  const { world, ann, session, deliver, act, status, stored } = setUp(1)
  for (const text of ['bad', 'a', 'b']) world.send(ann, session, text)
  deliver()
  world.pass(2_000)
  act('resend')
  expect(deliver()[0]).toBe('bad')
  world.pass(28_000)
  expect([stored(), status()?.setAside]).toEqual([1, 0])
})

it('a refused event does not delay a timer', () => {
  const { world, ann, session, deliver, act, stored } = setUp()
  world.send(ann, session, 'before the timer')
  const policy = { maxAgeMs: 0, maxCount: 1 }
  const { version } = world.call('RETENTION', { uid: ann, session, version: 0, policy: undefined })
  world.call('RETENTION', { uid: ann, session, version, policy })
  for (const text of ['bad', 'a', 'b']) world.send(ann, session, text)
  deliver()
  world.pass(2_000)
  expect(stored()).toBe(2)
  act('resend')
  expect(deliver()).not.toContain('bad')
})

it('a slot with too many refused events waits, and loses none', () => {
  const { world, ann, session, deliver, act, status } = setUp()
  for (let i = 0; i < 101; i++) world.send(ann, session, 'bad')
  deliver()
  expect(status()).toMatchObject({ setAside: 100, waiting: 1, missed: 0 })
  expect(deliver()).toEqual([])
  act('discard', 7)
  expect(deliver()).toEqual(['bad'])
  expect(status()).toMatchObject({ setAside: 100, waiting: 0, missed: 0 })
})
