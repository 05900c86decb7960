import { RingsetError } from '@ringset/base'
import { groupSession, p2pSession } from '@ringset/protocol'
import type { PayloadOf, SinkProgress } from '@ringset/protocol/packets'
import { far, near } from '@ringset/test/support/group-world.ts'
import { UserWorld } from '@ringset/test/support/user-world.ts'
import { expect, it } from 'vitest'
import {
  type PublicEvent,
  parseEventId,
  publicEvent
} from '../../foundation/events/event-format.ts'
import { patienceMs, UnreadReminders } from './unread-reminders.ts'

const [ann, local] = near
const [bob, cid] = far
const home = near[7]!
const session = groupSession(home)
const delayMs = 2_000
const sink = { id: 'mail', isArchive: false, startsNow: true }

/** Two sets with a group, and an exporter of a delayed sink. */
class Scene {
  readonly events = { keepMs: 3_600_000, backlogMs: 3_600_000, sinks: [sink] }
  readonly world = new UserWorld({}, { events: this.events })
  /** Added to the exporter's clock. */
  laterMs = 0
  downSet = ''
  readonly #reminders = new UnreadReminders({
    delayMs,
    wallMs: () => this.world.leader('s1').env.wallMs() + this.laterMs,
    setOf: uid => this.world.setOf(uid),
    check: async (uid, request) => {
      const { world } = this
      if (world.setOf(uid) === this.downSet) throw new RingsetError('TIMEOUT')
      const answer = world.ask(world.leaderOf(uid), 'UNREAD_CHECK', request, world.routedBy(uid))
      return answer.payload as PayloadOf<'UNREAD_CHECK_OK'>
    }
  })

  constructor() {
    this.world.changeGroup(ann, session, { action: 'create', uids: [local, bob, cid] })
  }

  /** Lets time pass, and delivers everything that is due in both sets. */
  async after(passMs: number): Promise<PublicEvent[]> {
    const { world } = this
    world.pass(passMs)
    const found: PublicEvent[] = []
    for (const setId of ['s1', 's2']) {
      const { endpoint } = world.leader(setId)
      const exporter = { sink: sink.id, bootId: 1 }
      world.ask(endpoint, 'EVENTS_LEASE', { ...exporter, error: '' })
      let delivered: SinkProgress[] = []
      do {
        const pull = { ...exporter, lane: 0, lanes: 1, limit: 100, delivered, delayMs }
        const batch = world.ask(endpoint, 'EVENTS_PULL', pull)
          .payload as PayloadOf<'EVENTS_PULL_OK'>
        found.push(...(await this.#reminders.of(batch.events)).map(event => publicEvent(event)!))
        delivered = batch.progress
      } while (delivered.length > 0)
    }
    return found
  }
}

const uidsOf = (events: readonly PublicEvent[]) => events.map(({ data }) => data.uid).sort()

it('reminds each recipient once of a burst, after the delay, with the current text', async () => {
  const scene = new Scene()
  const { world } = scene
  world.send(ann, session, 'at five')
  world.send(ann, session, 'hello?')
  world.send(ann, session, 'at six', 'edit', 2)
  expect(await scene.after(delayMs - 500)).toEqual([])
  const events = await scene.after(600)
  expect(uidsOf(events)).toEqual([local, bob, cid].sort())
  const data = { group: home, msgid: 2, from: ann, text: 'at six', unread: 2 }
  for (const event of events) expect(event).toMatchObject({ type: 'message.unread', data })
  expect(new Set(events.map(({ id }) => id)).size).toBe(3)
  expect(parseEventId(events[0]!.id)).toBeDefined()
  expect(await scene.after(delayMs)).toEqual([])
  world.send(ann, session, 'much later')
  expect(await scene.after(delayMs + 100)).toHaveLength(3)
})

it.each<[string, (world: UserWorld) => unknown]>([
  ['read it', world => world.state(bob, session, 2)],
  ['muted it', world => world.change(bob, session, { muted: true })],
  ['blocked its sender', world => world.change(bob, p2pSession(ann, bob), { blocked: true })],
  ['left', world => world.changeGroup(bob, session, { action: 'leave' })],
  [
    'been banned',
    world =>
      world.ask(
        world.leaderOf(bob),
        'USER_CHANGE',
        { uid: bob, change: 'ban', after: 0 },
        world.routedBy(bob)
      )
  ]
])('does not remind a user who has %s', async (_, act) => {
  const scene = new Scene()
  scene.world.send(ann, session, 'hi')
  scene.world.pass(100)
  act(scene.world)
  expect(uidsOf(await scene.after(delayMs))).toEqual([local, cid].sort())
})

it('passes over a recalled message, and covers direct conversations', async () => {
  const scene = new Scene()
  scene.world.send(ann, session, 'oops')
  scene.world.send(ann, session, '', 'recall', 2)
  scene.world.send(ann, p2pSession(ann, bob), 'hi')
  expect(await scene.after(delayMs + 100)).toMatchObject([{ data: { uid: bob, text: 'hi' } }])
})

it('survives a failover and a move', async () => {
  const scene = new Scene()
  scene.world.send(ann, session, 'hi')
  expect(await scene.after(100)).toEqual([])
  scene.world.lead('s1', 2)
  scene.world.move(home, 's2')
  expect(uidsOf(await scene.after(delayMs))).toEqual([local, bob, cid].sort())
})

it('waits for a set that is down, and then marks its users as unconfirmed', async () => {
  const scene = new Scene()
  scene.world.send(ann, session, 'hi')
  scene.downSet = 's2'
  await expect(scene.after(delayMs + 100)).rejects.toThrow('s2')
  scene.laterMs = patienceMs / 2 + 1
  await expect(scene.after(0)).rejects.toThrow('s2')
  scene.laterMs = patienceMs
  const events = await scene.after(0)
  expect(uidsOf(events)).toHaveLength(3)
  expect(uidsOf(events.filter(({ data }) => data.unconfirmed))).toEqual([bob, cid].sort())
})

it('a new sink does not remind of earlier messages', async () => {
  const scene = new Scene()
  scene.events.sinks = []
  scene.world.pass(1_000)
  scene.world.send(ann, session, 'hi')
  scene.events.sinks = [sink]
  expect(await scene.after(delayMs + 100)).toEqual([])
})
