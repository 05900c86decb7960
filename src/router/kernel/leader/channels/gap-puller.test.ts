import { ByteWriter } from '@ringset/base/encoding'
import { type EndpointId, p2pSession } from '@ringset/protocol'
import { answer, type Packet } from '@ringset/protocol/packets'
import { FakeRoleEnv } from '@ringset/test/support/fake-role-env.ts'
import { message } from '@ringset/test/support/router-entries.ts'
import { routerTable } from '@ringset/test/support/router-table.ts'
import { describe, expect, it, vi } from 'vitest'
import { SlotMover } from '#kernel/moves/slot-mover.ts'
import type { SlotState } from '#kernel/state/ownership.ts'
import type { Gap } from '#kernel/state/sessions/gaps.ts'
import { commands } from '#modules.ts'
import { LeaderHints } from '../leader-hints.ts'
import { SetCalls, SetLinks } from '../set-calls.ts'
import { Tasks } from '../tasks.ts'
import type { KernelTerm } from '../term.ts'
import { GapPuller } from './gap-puller.ts'

/** Slot 1 has its home in `s1`, which pulls; slot n in set `sn`. */
const homes = [1, 2, 3, 4]
const table = routerTable(
  1,
  [
    { first: 0, count: 2, setId: 's1', slotEpoch: 1 },
    ...[2, 3].map(slot => ({ first: slot, count: 1, setId: `s${slot}`, slotEpoch: 1 })),
    { first: 4, count: 60, setId: 's4', slotEpoch: 1 }
  ],
  homes.map(home => `s${home}`)
)
const answerMs = 1_000
const restMs = 200

/** A leader with a gap puller. Its commands are logged, and the test decides when to apply them. */
class Stage {
  readonly env = new FakeRoleEnv('router/s1/1')
  readonly gaps = new Map<string, Gap>()
  readonly slots = new Map<string, number>()
  /** The members of each session that belong to this set. */
  localMembers = 1
  readonly filled: { localMembers: number; messages: number }[] = []
  readonly term: KernelTerm
  readonly puller: GapPuller

  constructor() {
    this.env.view = () => table
    const propose = (
      command: unknown,
      { localMembers, messages },
      done: (result: object) => void
    ) => {
      expect(command).toBe(commands.fill)
      this.filled.push({ localMembers, messages: messages.length })
      done({})
      return true
    }
    const routes = {
      homeSlot: (session: string) => this.slots.get(session),
      route: (session: string) => ({
        slot: this.slots.get(session),
        members: ['a', 'b'],
        localMembers: this.localMembers,
        targetSets: []
      })
    }
    const hints = new LeaderHints()
    this.term = {
      env: this.env,
      setId: 's1',
      rows: {},
      hints,
      rules: { bases: { cursorOf() {} } },
      calls: new SetCalls(this.env, hints, 'own', new SetLinks()),
      routes,
      proposals: { propose },
      tasks: new Tasks(this.env, () => true),
      machine: {
        gaps: { all: () => this.gaps },
        sessions: { get: () => ({ latest: 1 }) }
      }
    } as never
    this.puller = new GapPuller(this.term)
  }

  gap(slot: number, name: string): string {
    const session = this.session(slot, name)
    this.gaps.set(session, { slot, session, wanted: 9, localMembers: 1, renewal: 0 })
    return session
  }

  session(slot: number, name: string): string {
    const session = p2pSession(name, `of-${slot}`)
    this.slots.set(session, slot)
    return session
  }

  /** Runs one tick, and returns the requests that it sent. */
  tick(passMs = 20): { to: EndpointId; packet: Packet<'HISTORY_READ'> }[] {
    this.env.now += passMs
    this.term.calls.tick(this.env.now)
    this.puller.tick()
    this.term.tasks.tick(this.env.now)
    return this.env.take() as { to: EndpointId; packet: Packet<'HISTORY_READ'> }[]
  }

  answer(asked: { to: EndpointId; packet: Packet<'HISTORY_READ'> }, msgids: number[]): void {
    const { session } = asked.packet.payload
    const messages = msgids.map(msgid => message(msgid, 'a'))
    const page = { session, first: 1, latest: 9, messages, stale: false }
    this.term.calls.onAnswer(asked.to, answer(asked.packet, 'HISTORY_READ_OK', page))
  }
}

const setsOf = (asked: readonly { to: EndpointId }[]): string[] =>
  asked.map(({ to }) => to.split('/')[1]!)
const count = (all: readonly string[], one: string): number => all.filter(it => it === one).length

describe('copies to bring up to date with their home set', () => {
  const caller = () => {
    const reported = { level: 0, renewed: () => reported.level++ }
    return reported
  }

  it('are dropped once no member here needs them', () => {
    const stage = new Stage()
    const reported = caller()
    stage.puller.renew(stage.session(2, 'x'), reported)
    stage.localMembers = 0
    expect(stage.tick()).toEqual([])
    expect(reported.level).toBe(1)
    expect(stage.tick(restMs)).toEqual([])
  })

  it('are dropped even when an answer arrives later, and nothing of it is logged', () => {
    const stage = new Stage()
    const reported = caller()
    stage.puller.renew(stage.session(2, 'x'), reported)
    const [asked] = stage.tick()
    stage.localMembers = 0
    stage.answer(asked!, [2, 3])
    expect(stage.filled).toEqual([])
    expect(reported.level).toBe(1)
    expect(stage.tick(restMs)).toEqual([])
  })

  it('are pulled until the home set has no more messages', () => {
    const stage = new Stage()
    const reported = caller()
    stage.puller.renew(stage.session(2, 'x'), reported)
    stage.answer(stage.tick()[0]!, [2, 3])
    expect(stage.filled).toEqual([{ localMembers: 1, messages: 2 }])
    expect(reported.level).toBe(0)
    stage.answer(stage.tick()[0]!, [])
    expect(reported.level).toBe(1)
    expect(stage.tick(restMs)).toEqual([])
  })

  it('are not up to date after an answer to an earlier request', () => {
    const stage = new Stage()
    const reported = caller()
    const session = stage.gap(2, 'x')
    const [before] = stage.tick()
    stage.puller.renew(session, reported)
    stage.answer(before!, [])
    expect(reported.level).toBe(0)
    stage.answer(stage.tick()[0]!, [])
    expect(reported.level).toBe(1)
  })

  it('are dropped when the caller cancels the request, unless another one needs them', () => {
    const stage = new Stage()
    const one = caller()
    const other = caller()
    for (const name of ['x', 'y']) stage.puller.renew(stage.session(2, name), one)
    stage.puller.renew(stage.session(2, 'y'), other)
    stage.puller.withdraw(one)
    const asked = stage.tick()
    expect(asked.map(({ packet }) => packet.payload.session)).toEqual([stage.session(2, 'y')])
    stage.answer(asked[0]!, [])
    expect([one.level, other.level]).toEqual([0, 1])
  })

  it("are no longer requested when their users' slot leaves before it is settled", () => {
    const stage = new Stage()
    const session = stage.session(2, 'x')
    const page = new ByteWriter()
    page.u8(1)
    page.string(session)
    let state: SlotState = 'owned'
    const ownership = {
      changes: 0,
      routeEpoch: () => 0,
      unsettled: () => [1],
      state: () => state,
      move: () => 1,
      slotEpoch: () => 1,
      count: () => 0,
      newestSpace: () => table.table
    }
    const catalog = { slotRows: (name: string) => ({ kind: { name } }) }
    Object.assign(stage.term.machine, { ownership, catalog, writeLog: { tracked: () => [] } })
    const row = ['0001/user-page/0/a', Buffer.from([1, ...page.copy()])]
    Object.assign(stage.term, {
      readRows: ({ after, before }, found: (read: unknown) => void) =>
        found({ rows: [row].filter(([key]) => key! > after && key! < before), more: false })
    })
    const { tasks } = stage.term
    const renew = vi.spyOn(stage.puller, 'renew')
    for (const task of new SlotMover(stage.term as never, stage.puller).tasks) tasks.add(task)
    for (let ticks = 0; ticks < 2; ticks++) tasks.tick(stage.env.now)
    expect(renew).toHaveBeenCalledWith(session, expect.anything())
    state = 'imported'
    ownership.changes++
    tasks.tick(stage.env.now)
    expect(stage.tick()).toEqual([])
  })
})

describe('gaps', () => {
  it('that no member needs filled are closed by a single message', () => {
    const stage = new Stage()
    stage.gap(2, 'x')
    const [asked] = stage.tick()
    stage.localMembers = 0
    stage.answer(asked!, [2, 3, 4])
    expect(stage.filled).toEqual([{ localMembers: 0, messages: 1 }])
  })

  it('of a home set that does not answer leave room for others, and for renewals', () => {
    const stage = new Stage()
    for (let i = 0; i < 100; i++) stage.gap(2, `dead-${i}`)
    const mine = stage.gap(3, 'mine')
    stage.puller.renew(stage.session(4, 'z'), { renewed: () => {} })
    const asked = stage.tick()
    const sets = setsOf(asked)
    expect(['s2', 's3', 's4'].map(set => count(sets, set))).toEqual([16, 1, 1])
    // A partly filled gap is pulled again while the request to the unavailable set is pending.
    stage.answer(asked.find(({ packet }) => packet.payload.session === mine)!, [2])
    expect(setsOf(stage.tick())).toEqual(['s3'])
  })

  it('take turns, even when home sets that do not answer use all places', () => {
    const stage = new Stage()
    for (const slot of [2, 3, 4]) for (let i = 0; i < 12; i++) stage.gap(slot, `dead-${i}`)
    const seen = new Set<string>()
    for (let round = 0; round < 2; round++) {
      for (const { packet } of stage.tick(answerMs)) seen.add(packet.payload.session)
      stage.tick(restMs)
    }
    expect(seen.size).toBe(36)
  })

  it('use no place during a pause', () => {
    const stage = new Stage()
    for (let i = 0; i < 40; i++) stage.gap(2, `dead-${i}`)
    stage.env.unreachable.add('router/s2/1').add('router/s2/2').add('router/s2/3')
    for (let ticks = 0; ticks < 5; ticks++) expect(stage.tick()).toEqual([])
    stage.env.unreachable.clear()
    stage.gap(2, 'new')
    stage.gap(3, 'new')
    expect(setsOf(stage.tick())).toEqual(['s2', 's3'])
  })
})
