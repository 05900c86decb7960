import { p2pSession } from '@ringset/protocol'
import { encodeMessage } from '@ringset/protocol/content'
import { type Message, plainHeader } from '@ringset/protocol/packets'
import { MapRows } from '@ringset/test/support/map-rows.ts'
import {
  append,
  type CommandWriter,
  entryOf,
  homeSlot,
  importItems,
  ownAll
} from '@ringset/test/support/router-entries.ts'
import { oneSetTable } from '@ringset/test/support/router-table.ts'
import { describe, expect, it } from 'vitest'
import { RouterMachine, writeCommand } from '#router-machine.ts'
import { progressRow } from '../moves/arrival-progress.ts'
import { newState } from '../sessions/sessions.ts'
import { timelineKey } from '../sessions/timelines.ts'

/** A row store that records which keys are read. */
class NotedRows extends MapRows {
  readonly looked: string[] = []

  override get(key: string): Buffer | undefined {
    this.looked.push(key)
    return super.get(key)
  }
}

const session = p2pSession('ann', 'bob')
const slot = homeSlot(oneSetTable(), 'ann', 'bob')
const head = { slot, move: 5 }

const message = (msgid: number): Message => ({
  msgid,
  from: 'ann',
  deviceId: 'd1',
  clientMsgId: msgid,
  type: 0,
  atMs: 1,
  body: Buffer.from('hello')
})

const messages =
  (first: number, count: number): CommandWriter =>
  writer => {
    const all = Array.from({ length: count }, (_, i) => {
      const msgid = first + i
      return { slot, session, msgid, message: encodeMessage(message(msgid)) }
    })
    writeCommand(writer, 'importMessages', { ...head, messages: all })
  }

const sessions =
  (latest: number, state = newState()): CommandWriter =>
  writer =>
    writeCommand(writer, 'importSessions', {
      ...head,
      sessions: [{ slot, session, latest, state, senders: Buffer.alloc(0) }]
    })

/** An empty group. */
function group() {
  const rows = new NotedRows()
  const appended: number[] = []
  const machine = new RouterMachine({
    appended: (_, msgid) => appended.push(msgid),
    queued() {},
    registered() {},
    unregistered() {},
    changed() {},
    ended() {}
  })
  let index = 0
  const apply = (...commands: CommandWriter[]): unknown[] => {
    return machine.apply(++index, entryOf(...commands), rows)
  }
  return { rows, appended, machine, apply }
}

/** Creates a Raft group that is importing the slot of ann and bob. */
function arriving() {
  const { rows, appended, machine, apply } = group()
  apply(writer => writeCommand(writer, 'slotStep', { step: 'import', slot, move: 5, epoch: 0 }))
  const lookedFor = (): number => {
    const begin = timelineKey(slot, session, 0).slice(0, -4)
    return rows.looked.filter(key => key.startsWith(begin)).length
  }
  const latest = (): number => machine.sessions.get(rows, slot, session).latest
  const state = () => machine.sessions.get(rows, slot, session).state
  const gaps = (): string[] => [...machine.gaps.all(rows).keys()]
  return { rows, appended, machine, apply, lookedFor, latest, state, gaps }
}

describe('a session that arrives with its slot', () => {
  it('is available immediately, however many messages it has', () => {
    const { rows, appended, apply, lookedFor, latest } = arriving()
    apply(messages(1, 1_000))
    rows.looked.length = 0
    expect(apply(sessions(1_000))).toEqual([{ done: true }])
    expect(latest()).toBe(1_000)
    expect(lookedFor()).toBe(1)
    expect(appended).toEqual([])
  })

  it('brings the state of its members along', () => {
    const { apply, state } = arriving()
    const ann = { sent: 6, newest: 8, readTo: 5, seen: 2, deliveredTo: 7 }
    const bob = { sent: 2, newest: 3, readTo: 8, seen: 6, deliveredTo: 8 }
    apply(messages(1, 8), sessions(8, { preview: 8, atMs: 9, ordinal: 7, members: [ann, bob] }))
    // Only the user's own set knows how many messages the user has seen.
    expect(state()).toEqual({
      preview: 8,
      atMs: 9,
      ordinal: 7,
      members: [ann, { ...bob, seen: 0 }]
    })
  })

  it('keeps a read cursor that is newer than the one in a page from before the seal', () => {
    const { apply, state } = arriving()
    const progress = { ...head, source: 's2', log: 1, position: 0, copiedBytes: 0, servedAtMs: 0 }
    const rows = [progressRow(slot, { ...progress, step: 'sessions', after: '' })]
    const readTo = (readTo: number) => {
      const { members, ...counts } = newState()
      return { ...counts, members: members.map(member => ({ ...member, readTo })) }
    }
    apply(writer => writeCommand(writer, 'importRows', { ...head, rows }))
    apply(messages(1, 8), sessions(8, readTo(7)), sessions(8, readTo(5)))
    expect(state().members.map(member => member.readTo)).toEqual([7, 7])
  })

  it('shows users who had a part of it here the rest, in order', () => {
    const { appended, apply, latest } = arriving()
    apply(messages(1, 3), sessions(3))
    apply(messages(4, 5), sessions(8))
    expect(latest()).toBe(8)
    expect(appended).toEqual([4, 5, 6, 7, 8])
  })

  it('is never available without its newest message', () => {
    const { apply } = arriving()
    expect(() => apply(messages(1, 3), sessions(4))).toThrow(
      'messages are imported before their session'
    )
  })

  it('reaches a member who was waiting for its first messages', () => {
    const { appended, apply, gaps } = arriving()
    apply(importItems(oneSetTable(), 's9', 1, [{ a: 'ann', b: 'bob', msgid: 3 }]))
    expect([gaps(), appended]).toEqual([[session], []])
    apply(messages(1, 3), sessions(3))
    expect([gaps(), appended]).toEqual([[], [1, 2, 3]])
  })

  it('leaves no gap that only the lost set could have filled', () => {
    const { apply, gaps } = arriving()
    const step = (step: 'imported' | 'take', epoch: number): CommandWriter => {
      return writer => writeCommand(writer, 'slotStep', { step, slot, move: 5, epoch })
    }
    apply(importItems(oneSetTable(), 's9', 1, [{ a: 'ann', b: 'bob', msgid: 4 }]))
    apply(messages(1, 2), sessions(2), step('imported', 0))
    expect(gaps()).toEqual([session])
    expect(apply(step('take', 6))).toEqual([{ done: true }])
    expect(gaps()).toEqual([])
  })
})

describe('a member who moves to the home of a session that is new to them', () => {
  const table = oneSetTable()
  const followsHim: CommandWriter = writer =>
    writeCommand(writer, 'redirect', { slot, session, msgid: 1, localMembers: 3, targetSets: [] })

  it.each([
    ['was on its way to his former set', followsHim],
    ['comes from its former home', importItems(table, 's2', 1, [{ a: 'ann', b: 'bob', msgid: 1 }])]
  ])('gets the message immediately that %s', (_which, command) => {
    const { appended, apply } = group()
    const send = (clientMsgId: number): CommandWriter =>
      append(table, { from: 'ann', to: 'bob', clientMsgId, localMembers: 1, targetSets: ['s2'] })
    apply(ownAll, send(1), send(2))
    appended.length = 0
    apply(command, command)
    expect(appended).toEqual([2])
  })
})

it('a copy that takes its counts from the old set has the threads of its messages', () => {
  const { rows, machine, apply } = arriving()
  const header = { ...plainHeader, thread: { root: 1, broadcast: false, author: '' } }
  const reply = { slot, session, msgid: 2, message: encodeMessage({ ...message(2), header }) }
  const replies: CommandWriter = writer =>
    writeCommand(writer, 'importMessages', { ...head, messages: [reply] })
  apply(messages(1, 1), replies, replies, sessions(2))
  const { threads } = machine.groups
  expect(threads.replies.get(rows, { slot, session }, 1)).toEqual([{ msgid: 2, from: 'ann' }])
  expect(threads.involvements.get(rows, { slot, session }, 'bob')).toMatchObject([{ root: 1 }])
})
