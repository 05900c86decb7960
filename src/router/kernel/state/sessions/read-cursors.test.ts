import { memberIndexOf, ordinalOf, p2pSession } from '@ringset/protocol'
import { decodeMessage } from '@ringset/protocol/content'
import { messageKinds, plainHeader, type ReadState } from '@ringset/protocol/packets'
import { MapRows } from '@ringset/test/support/map-rows.ts'
import {
  append,
  type CommandWriter,
  entryOf,
  homeSlot,
  ownAll
} from '@ringset/test/support/router-entries.ts'
import { oneSetTable } from '@ringset/test/support/router-table.ts'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { PairParticipant } from '#conversation/messages/state/pair-participant.ts'
import { readStateOf } from '#conversation/messages/state/participant.ts'
import { RouterMachine, writeCommand } from '#router-machine.ts'
import { examinedMax } from './read-cursors.ts'
import { getMessage } from './timelines.ts'

const table = oneSetTable()
const session = p2pSession('ann', 'bob')
const slot = homeSlot(table, 'ann', 'bob')

/** A Raft group that holds the conversation between ann and bob. */
class Group {
  readonly rows = new MapRows()
  readonly machine = new RouterMachine({
    appended() {},
    queued() {},
    registered() {},
    unregistered() {},
    changed() {},
    ended() {}
  })
  #index = 0
  #messages = 0

  constructor() {
    this.apply(ownAll)
  }

  apply(...commands: CommandWriter[]): unknown[] {
    return this.machine.apply(++this.#index, entryOf(...commands), this.rows)
  }

  /** Adds one message from each of these senders. */
  send(...senders: string[]): void {
    const commands = senders.map(from => {
      const to = from === 'ann' ? 'bob' : 'ann'
      return append(table, { from, to, clientMsgId: ++this.#messages })
    })
    this.apply(...commands)
  }

  read(uid: string, msgid: number): ReadState {
    const routing = { homeSlot: slot, localMembers: 3, targetSets: [] }
    const position = memberIndexOf(session, uid)
    const command = { slot: table.slotOf(uid), slotEpoch: 1, ...routing, session, position, msgid }
    const [result] = this.apply(writer => writeCommand(writer, 'read', command))
    return result as ReadState
  }

  state(uid: string): ReadState {
    const row = this.machine.sessions.get(this.rows, slot, session)
    return readStateOf(new PairParticipant(row, memberIndexOf(session, uid)))
  }
}

describe('a message that is not content', () => {
  const header = { ...plainHeader, kind: messageKinds.reaction, target: 1 }
  const reaction = (from: string, to: string, fields = header): CommandWriter =>
    append(table, { from, to, clientMsgId: 100, header: fields })

  it('takes a msgid, but no ordinal, and is neither unread nor the preview', () => {
    const group = new Group()
    group.send('ann')
    group.apply(reaction('ann', 'bob'))
    group.send('ann', 'ann', 'ann')
    group.apply(reaction('bob', 'ann'))
    group.machine.reset()
    const stored = [1, 2, 3, 4, 5, 6].map(msgid =>
      decodeMessage(getMessage(group.rows, slot, session, msgid)!)
    )
    expect(stored.map(ordinalOf)).toEqual([1, 1, 2, 3, 4, 4])
    expect(stored[1]!.header).toEqual({ ...header, ordinalOffset: 1 })
    const { state } = group.machine.sessions.get(group.rows, slot, session)
    expect(state).toMatchObject({ ordinal: 4, preview: 5 })
    expect(group.state('bob')).toMatchObject({ latest: 6, unread: 4 })
    expect(group.read('bob', 2)).toMatchObject({ unread: 3 })
    // Bob is not a contact of Ann.
    expect(group.state('ann')).toMatchObject({ unread: 0, peerReadTo: 0 })
  })

  it('is a duplicate only with the same header', () => {
    const group = new Group()
    group.send('ann')
    const other = reaction('ann', 'bob', { ...header, target: 2 })
    expect(group.apply(reaction('ann', 'bob'), reaction('ann', 'bob'), other)).toMatchObject([
      { duplicate: false },
      { duplicate: true },
      { error: 'MESSAGE_ID_REUSED' }
    ])
  })
})

describe('a read cursor', () => {
  it('only moves forward, and only to a message that exists', () => {
    const group = new Group()
    group.send('ann', 'ann', 'ann')
    expect(group.read('bob', 2)).toMatchObject({ readTo: 2, unread: 1, latest: 3 })
    expect(group.read('bob', 1)).toMatchObject({ readTo: 2, unread: 1 })
    expect(group.read('bob', 4)).toMatchObject({ readTo: 2, unread: 1 })
    expect(group.read('bob', 3)).toMatchObject({ readTo: 3, unread: 0 })
    group.send('ann')
    expect(group.state('bob')).toMatchObject({ readTo: 3, unread: 1 })
    expect(group.state('ann')).toMatchObject({ readTo: 0, unread: 0, peerReadTo: 0 })
    group.send('bob')
    expect(group.state('ann')).toMatchObject({ readTo: 0, unread: 1, peerReadTo: 3 })
  })

  it('leaves exactly the messages of the other member unread that are above it', async () => {
    const step = fc.oneof(
      { weight: 3, arbitrary: fc.constantFrom('ann', 'bob') },
      fc.record({ uid: fc.constantFrom('ann', 'bob'), share: fc.integer({ min: 0, max: 12 }) })
    )
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), steps => {
        const group = new Group()
        const senders: string[] = []
        const cursors = new Map([
          ['ann', 0],
          ['bob', 0]
        ])
        for (const step of steps) {
          if (typeof step === 'string') {
            group.send(step)
            senders.push(step)
          } else {
            const msgid = Math.floor((senders.length * step.share) / 10)
            group.read(step.uid, msgid)
            const reached = Math.max(cursors.get(step.uid)!, msgid)
            if (msgid <= senders.length) cursors.set(step.uid, reached)
          }
          for (const [uid, readTo] of cursors) {
            const unread = senders.slice(readTo).filter(from => from !== uid).length
            expect(group.state(uid)).toMatchObject({ readTo, unread })
          }
        }
      }),
      { numRuns: 60 }
    )
  })

  it('passes a limited number of messages with one command, unless few remain above it', () => {
    const group = new Group()
    const count = 4 * examinedMax
    group.send(...Array.from({ length: count }, (_, i) => (i % 2 === 0 ? 'ann' : 'bob')))
    expect(group.read('bob', 2 * examinedMax)).toMatchObject({ readTo: examinedMax })
    expect(group.read('bob', 2 * examinedMax)).toMatchObject({ readTo: 2 * examinedMax })
    expect(group.state('bob').unread).toBe(examinedMax)
    expect(group.read('bob', count - 10)).toMatchObject({ readTo: count - 10, unread: 5 })
  })
})
