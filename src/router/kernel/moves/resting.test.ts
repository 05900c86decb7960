import { type Packet, type PayloadOf, packet } from '@ringset/protocol/packets'
import { describe, expect, it } from 'vitest'
import { SetCalls, SetLinks } from '../leader/set-calls.ts'
import { Signal, Tasks } from '../leader/tasks.ts'
import { newState } from '../state/sessions/sessions.ts'
import { BackgroundWork } from './background-work.ts'
import { type BatchOrigin, type BatchTerm, SlotBatch } from './batches/slot-batch.ts'
import type { OutboxScanner } from './outbox-scanner.ts'
import { SlotCleaner } from './slot-cleaner.ts'

const slot = 7
const session = 'p2p/a/b'
const latest = 12
const body = Buffer.from('text')

/**
 * A router with a moving slot. The test controls when commands are logged and requests answered.
 */
class Stage {
  nowMs = 1_000
  readonly asked: Packet<'SLOT_READ'>[] = []
  readonly logged: ((result: unknown) => void)[] = []
  readonly term: BatchTerm
  /** Slots with messages that wait in an outbox. */
  waiting = new Set<number>()
  #isSealed = false

  constructor() {
    const env = {
      bootId: 1,
      nowMs: () => this.nowMs,
      table: () => ({ table: { sets: [] }, set: () => undefined }),
      send: (_: string, sent: Packet<'SLOT_READ'>) => this.asked.push(sent) > 0,
      flushIn: () => {},
      log: { info: () => {} }
    }
    const keys = Array.from({ length: 1_200 }, (_, i) => `0007/dedup/${i}`)
    const hints = { endpoint: () => 'router/s1/1', failed: () => {}, note: () => {} }
    const term = {
      env,
      calls: new SetCalls(env as never, hints as never, 'own', new SetLinks()),
      tasks: new Tasks(env as never, () => true),
      rows: new Map(),
      readRows: (_: unknown, found: (page: unknown) => void) =>
        found({ rows: keys.map(key => [key, Buffer.alloc(0)]), more: false }),
      machine: {
        sessions: { get: () => ({ latest: 0 }) },
        ownership: { routeEpoch: () => 0, count: () => 0 },
        catalog: { namesOf: () => [] }
      },
      limits: { movedChanges: 0 },
      routes: { route: () => ({ slot, localMembers: 0, targetSets: [] }), homeSlot: () => slot },
      proposals: {
        propose: (_: unknown, __: unknown, done: (result: unknown) => void) =>
          this.logged.push(done) > 0
      },
      background: new BackgroundWork(() => 1_000),
      rules: {
        arrivals: { forget() {} },
        attachments: { isList: () => false },
        bases: { cursorOf() {} }
      },
      reserveSeal: () => true,
      progress: new Signal(),
      replan: () => {}
    }
    this.term = term as unknown as BatchTerm
  }

  tick(): void {
    this.term.tasks.tick(this.nowMs)
  }

  /** Begins a batch with one slot that has sessions. */
  beginBatch(given: Partial<BatchOrigin> = {}, sizeBytes = 50_000): void {
    const origin = { setId: 's1', lost: false, move: 3, isResumed: false, ...given }
    new SlotBatch(this.term, origin, [{ slot, sizeBytes }]).update(() => true)
  }

  beginCleaner(of: number): void {
    const drained = (slots: Iterable<number>): boolean => {
      return [...slots].every(slot => !this.waiting.has(slot))
    }
    this.term.tasks.start(new SlotCleaner(this.term, of, 4, { drained } as OutboxScanner).run())
  }

  /** Answers the last request. */
  answer(given: Partial<PayloadOf<'SLOT_READ_OK'>>): void {
    this.#isSealed = given.sealed ?? false
    this.#reply(this.asked.at(-1)!, given)
  }

  #reply({ sequence }: Packet<'SLOT_READ'>, given: Partial<PayloadOf<'SLOT_READ_OK'>>): void {
    const none = { sealed: false, next: '', sessions: [], messages: [], rows: [] }
    this.term.calls.onAnswer(
      'router/s1/1',
      packet('SLOT_READ_OK', { ...none, ...given }, { bootId: 1, sequence })
    )
    this.#skipJournal()
  }

  /** Answers a pending journal request as if the slot had no events. */
  #skipJournal(): void {
    const last = this.asked.at(-1)
    if (last?.payload.part !== 'journal') return
    this.asked.pop()
    this.#reply(last, { sealed: this.#isSealed })
  }

  /** Applies all proposals. */
  log(): void {
    for (const done of this.logged.splice(0)) done({ done: true })
    this.#skipJournal()
  }

  get parts(): string[] {
    return this.asked.map(({ payload }) => payload.part)
  }
}

const pageOf = (msgid: number) => ({
  messages: [
    {
      session,
      message: { msgid, from: 'a', deviceId: 'd', clientMsgId: 1, type: 1, atMs: 1, body }
    }
  ]
})

describe('copying a slot', () => {
  it('pauses between pages while the slot is served elsewhere', () => {
    const stage = new Stage()
    stage.beginBatch()
    stage.answer({
      sessions: [{ session, msgid: latest, state: newState(), senders: Buffer.alloc(0) }]
    })
    expect(stage.parts).toEqual(['sessions', 'messages'])
    stage.nowMs += 20
    stage.answer(pageOf(1))
    stage.tick()
    expect(stage.parts, 'nothing is asked for before the page is logged').toHaveLength(2)
    stage.log()
    stage.nowMs += 59
    stage.tick()
    expect(stage.parts, 'nor before the rest is over').toHaveLength(2)
    stage.nowMs += 1
    stage.tick()
    expect(stage.parts).toEqual(['sessions', 'messages', 'messages'])
  })

  it.each([
    [1, 'large', 40_000],
    [2, 'smaller', 30_000]
  ])('copies %i of three %s slots at a time', (count, _size, sizeBytes) => {
    const stage = new Stage()
    for (const move of [1, 2, 3]) {
      stage.beginBatch({ move }, sizeBytes)
      stage.answer({
        sessions: [{ session, msgid: latest, state: newState(), senders: Buffer.alloc(0) }]
      })
    }
    expect(stage.parts.filter(part => part === 'messages')).toHaveLength(count)
  })

  it.each([
    ['behind the seal', false],
    ['from a lost set', true]
  ])('does not rest %s', (_when, lost) => {
    const stage = new Stage()
    stage.beginBatch({ lost })
    stage.answer({ sealed: lost })
    if (!lost) {
      expect(stage.parts).toEqual(['sessions', 'seal'])
      stage.answer({ sealed: true })
      // The rows are requested along with the sessions, but are irrelevant to this test.
      expect(stage.asked.pop()!.payload.part).toBe('rows')
    } else stage.log()
    stage.tick()
    stage.answer({
      sealed: true,
      sessions: [{ session, msgid: latest, state: newState(), senders: Buffer.alloc(0) }]
    })
    for (let msgid = 1; msgid <= 4; msgid++) {
      expect(stage.parts.at(-1)).toBe('messages')
      const { ranges } = stage.asked.at(-1)!.payload
      expect(ranges[0]!.from).toBe(msgid)
      stage.nowMs += 20
      stage.answer({ sealed: true, ...pageOf(msgid) })
    }
  })

  it('proposes `imported` together with the last import, so that they share a log entry', () => {
    const stage = new Stage()
    stage.beginBatch()
    stage.answer({})
    stage.answer({ sealed: true })
    stage.answer({ sealed: true })
    expect(stage.asked.pop()!.payload.part).toBe('rows')
    stage.answer({
      sealed: true,
      sessions: [{ session, msgid: 0, state: newState(), senders: Buffer.alloc(0) }]
    })
    expect(stage.logged).toHaveLength(2)
  })

  it('accepts no answer after the seal from a replica that does not know of it', () => {
    const stage = new Stage()
    stage.beginBatch()
    stage.answer({})
    stage.answer({ sealed: true })
    // The rows are requested along with the sessions, but are irrelevant to this test.
    expect(stage.asked.pop()!.payload.part).toBe('rows')
    // Respond as a former leader of the old set, which is missing the latest messages.
    stage.answer({
      sealed: false,
      sessions: [{ session, msgid: latest - 5, state: newState(), senders: Buffer.alloc(0) }]
    })
    expect(stage.parts.at(-1)).toBe('sessions')
    expect(stage.logged).toHaveLength(0)
    stage.nowMs += 30
    stage.tick()
    expect(stage.parts.slice(-2)).toEqual(['sessions', 'sessions'])
    stage.answer({
      sealed: true,
      sessions: [{ session, msgid: latest, state: newState(), senders: Buffer.alloc(0) }]
    })
    expect(stage.asked.at(-1)!.payload.ranges[0]).toMatchObject({ to: latest })
  })
})

describe('deleting what a slot left behind', () => {
  it('pauses between entries', () => {
    const stage = new Stage()
    stage.beginCleaner(slot)
    stage.tick()
    expect(stage.logged).toHaveLength(1)
    stage.nowMs += 10
    stage.log()
    stage.nowMs += 29
    stage.tick()
    expect(stage.logged).toHaveLength(0)
    stage.nowMs += 1
    stage.tick()
    expect(stage.logged).toHaveLength(1)
  })

  it('continues with slots that wait for nothing while others wait', () => {
    const stage = new Stage()
    stage.waiting = new Set([8, 9])
    for (const of of [7, 8, 9]) stage.beginCleaner(of)
    for (let ticks = 0; ticks < 10; ticks++) {
      stage.tick()
      stage.nowMs += 20
    }
    expect(stage.logged).toHaveLength(1)
  })

  it('leaves its turn to others while it waits', () => {
    const stage = new Stage()
    stage.beginCleaner(7)
    stage.waiting = new Set([7])
    stage.nowMs += 200
    stage.tick()
    expect(stage.logged).toEqual([])
    expect(stage.term.background.begin({}, stage.nowMs)).toBe(true)
  })
})
