import { breakMessage, eraMessages, isMissedRange, lastBefore } from '@ringset/protocol'
import { summaryIn, summaryMessage } from '@ringset/protocol/content'
import type { Message, Page } from '@ringset/protocol/packets'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { HighWaterMark } from './high-water-mark.ts'
import { type Deliver, Inbox } from './inbox.ts'

const message = (msgid: number): Message => ({
  msgid,
  from: 'a',
  deviceId: 'd',
  clientMsgId: msgid,
  type: 0,
  atMs: 0,
  body: Buffer.alloc(0)
})

/** Messages `from` … `to` of a session whose oldest stored message is `first`. */
const page = (session: string, from: number, to: number, first = 1): Page => ({
  session,
  first,
  latest: to,
  messages: Array.from({ length: Math.max(to - from + 1, 0) }, (_, i) => message(from + i))
})

class Listener {
  readonly got = new Map<string, number[]>()
  outcome: () => ReturnType<Deliver> = () => 'done'

  readonly deliver: Deliver = (session, { msgid }) => {
    const outcome = this.outcome()
    const got = this.got.get(session) ?? []
    got.push(msgid)
    this.got.set(session, got)
    return outcome
  }

  of(session: string): number[] {
    return this.got.get(session) ?? []
  }
}

const upTo = (n: number): number[] => Array.from({ length: n }, (_, i) => i + 1)

describe('an inbox', () => {
  it('counts the messages of a group as one move until its cursor is confirmed', () => {
    const inbox = new Inbox(() => 'done')
    inbox.acceptAll([page('group/team', 1, 500), page('p2p/a/b', 1, 3)])
    expect(inbox.moves).toBe(4)
    inbox.confirm([{ session: 'group/team', msgid: 500 }], [])
    inbox.accept(page('group/team', 501, 900))
    expect(inbox.moves).toBe(5)
  })

  it.each([
    ['behind the backup', 3, [4, 5]],
    ['ahead of the backup', 9, []],
    ['in the era of an earlier restore', eraMessages + 7, []]
  ])('delivers all new messages after a restore, with a cursor %s', (_, msgid, old) => {
    const listener = new Listener()
    const inbox = new Inbox(listener.deliver, [{ session: 's', msgid }])
    inbox.continueBefore(eraMessages)
    const messages = [...upTo(5).map(message), breakMessage(1, 5, 0), message(eraMessages + 1)]
    inbox.accept({ session: 's', first: 1, latest: eraMessages + 1, messages })
    expect(listener.of('s')).toEqual([...old, eraMessages, eraMessages + 1])
  })

  it('delivers in order for any order of arrival, and reports gaps', () => {
    const listener = new Listener()
    const inbox = new Inbox(listener.deliver)
    inbox.accept(page('s', 3, 4))
    expect(listener.of('s')).toEqual([])
    expect(inbox.changedCursors(1_000)).toEqual([{ session: 's', msgid: 0 }])
    inbox.accept(page('s', 1, 3))
    expect(listener.of('s')).toEqual([1, 2, 3, 4])
    expect(inbox.hasGaps).toBe(false)
  })

  it('reports whether new messages were accepted', () => {
    const listener = new Listener()
    listener.outcome = () => 'pending'
    const inbox = new Inbox(listener.deliver, [], { aheadPerSession: 3, ahead: 3 })
    expect(inbox.accept(page('s', 1, 2))).toBe(true)
    expect(inbox.accept(page('s', 1, 2))).toBe(false)
    expect(inbox.accept(page('s', 1, 3))).toBe(true)
    expect(inbox.accept(page('s', 1, 9))).toBe(false)
    inbox.settled('s')
    expect(inbox.accept(page('s', 1, 1))).toBe(false)
    expect(inbox.accept(page('t', 1, 0, 7))).toBe(true)
  })

  it('counts how often the buffer of an incomplete session became empty', () => {
    const listener = new Listener()
    listener.outcome = () => 'pending'
    const inbox = new Inbox(listener.deliver)
    inbox.accept({ ...page('s', 1, 2), latest: 3 })
    inbox.settled('s')
    expect(inbox.refills).toBe(0)
    inbox.settled('s')
    expect(inbox.refills).toBe(1)
    inbox.accept(page('s', 3, 3))
    inbox.settled('s')
    expect(inbox.refills).toBe(1)
  })

  it('continues from its cursors', () => {
    const listener = new Listener()
    const inbox = new Inbox(listener.deliver, [{ session: 's', msgid: 5 }])
    inbox.accept(page('s', 4, 7))
    expect(listener.of('s')).toEqual([6, 7])
    expect(inbox.takeChanged()).toEqual([{ session: 's', msgid: 7 }])
    expect(inbox.takeChanged()).toEqual([])
  })

  it('does not wait for messages that are no longer stored', () => {
    const listener = new Listener()
    const inbox = new Inbox(listener.deliver, [{ session: 's', msgid: 2 }])
    inbox.accept(page('s', 12, 12, 10))
    expect(inbox.hasGaps).toBe(true)
    inbox.accept(page('s', 10, 12, 10))
    expect(listener.of('s')).toEqual([10, 11, 12])
    inbox.accept(page('s', 30, 29, 30))
    expect(inbox.cursor('s')).toBe(29)
  })

  it('moves a cursor when the listener has completed the message', () => {
    const listener = new Listener()
    listener.outcome = () => 'pending'
    const inbox = new Inbox(listener.deliver)
    inbox.accept(page('s', 1, 2))
    inbox.accept(page('s', 1, 2))
    expect(listener.of('s')).toEqual([1])
    expect(inbox.takeChanged()).toEqual([])
    inbox.settled('s')
    expect(inbox.cursor('s')).toBe(1)
    expect(listener.of('s')).toEqual([1, 2])
    inbox.settled('s')
    inbox.settled('s')
    expect(inbox.cursor('s')).toBe(2)
  })

  it('requests nothing of a session that waits for the listener, and claims no message', () => {
    const listener = new Listener()
    listener.outcome = () => 'pending'
    const inbox = new Inbox(listener.deliver)
    inbox.accept(page('s', 1, 3))
    expect(inbox.shareCursors(1, 1_000)).toEqual([{ session: 's', msgid: 2 ** 53 - 1 }])
    expect(inbox.takeAcks(9)).toEqual([])
    inbox.settled('s')
    expect(inbox.takeAcks(9)).toEqual([{ session: 's', msgid: 1 }])
  })

  it('blocks only the session with an incomplete message', () => {
    const listener = new Listener()
    const inbox = new Inbox(listener.deliver)
    listener.outcome = () => 'pending'
    inbox.accept(page('s', 1, 3))
    listener.outcome = () => 'done'
    inbox.accept(page('s', 1, 4))
    inbox.accept(page('other', 1, 1))
    expect(listener.of('s')).toEqual([1])
    expect(listener.of('other')).toEqual([1])
    inbox.settled('s')
    expect(listener.of('s')).toEqual([1, 2, 3, 4])
  })

  it('acknowledges moved cursors and duplicates', () => {
    const inbox = new Inbox(new Listener().deliver)
    inbox.accept(page('s', 1, 2))
    expect(inbox.takeAcks(10)).toEqual([{ session: 's', msgid: 2 }])
    expect(inbox.takeAcks(10)).toEqual([])
    inbox.accept(page('s', 1, 2))
    expect(inbox.takeAcks(10)).toEqual([{ session: 's', msgid: 2 }])
  })

  it('does not buffer duplicates', () => {
    const listener = new Listener()
    const inbox = new Inbox(listener.deliver, [], { aheadPerSession: 3, ahead: 3 })
    inbox.accept(page('s', 1, 1))
    for (let i = 0; i < 10; i++) inbox.accept(page('s', 1, 1))
    inbox.accept(page('s', 3, 5))
    inbox.accept(page('s', 2, 2))
    expect(listener.of('s')).toEqual(upTo(5))
  })

  it('limits buffered messages and fetches the others again', () => {
    const listener = new Listener()
    const inbox = new Inbox(listener.deliver, [], { aheadPerSession: 5, ahead: 7 })
    inbox.accept(page('s', 2, 100))
    inbox.accept(page('t', 2, 100))
    inbox.accept(page('s', 1, 1))
    expect(listener.of('s')).toEqual(upTo(6))
    expect(inbox.changedCursors(1_000)).toEqual([
      { session: 's', msgid: 6 },
      { session: 't', msgid: 0 }
    ])
    inbox.accept(page('s', 7, 100))
    inbox.accept(page('t', 1, 100))
    expect(listener.of('s')).toEqual(upTo(100))
    expect(listener.of('t')).toEqual(upTo(100))
  })
})

describe('any sequence of lost, duplicated and reordered pushes with catch-up pages', () => {
  const sessions = ['s', 't', 'u']
  const step = fc.record({
    session: fc.constantFrom(...sessions),
    from: fc.integer({ min: 1, max: 40 }),
    length: fc.integer({ min: 1, max: 12 }),
    /** The reaction of the listener to each message. */
    outcome: fc.constantFrom('done' as const, 'pending' as const),
    settle: fc.constantFrom(undefined, ...sessions)
  })

  it('is delivered exactly once, in order, without a gap', async () => {
    await fc.assert(
      fc.property(
        fc.array(step, { maxLength: 80 }),
        fc.record({ aheadPerSession: fc.integer({ min: 1, max: 20 }), ahead: fc.nat(40) }),
        (steps, bounds) => {
          const dealtWith = new Map<string, number[]>(sessions.map(session => [session, []]))
          const current = new Map<string, number>()
          let outcome: 'done' | 'pending' = 'done'
          const inbox = new Inbox(
            (session, { msgid }) => {
              expect(current.has(session)).toBe(false)
              if (outcome === 'done') dealtWith.get(session)!.push(msgid)
              if (outcome === 'pending') current.set(session, msgid)
              return outcome
            },
            [],
            bounds
          )
          const settle = (session: string): void => {
            const msgid = current.get(session)
            if (msgid === undefined) return
            current.delete(session)
            dealtWith.get(session)!.push(msgid)
            inbox.settled(session)
          }
          for (const { session, from, length, ...rest } of steps) {
            outcome = rest.outcome
            inbox.accept(page(session, from, from + length - 1))
            if (rest.settle) settle(rest.settle)
            for (const session of sessions) {
              const got = dealtWith.get(session)!
              expect(got).toEqual(upTo(got.length))
              expect(inbox.cursor(session)).toBe(got.length)
            }
          }
          outcome = 'done'
          for (const session of sessions) settle(session)
          // The heartbeat requests missing messages by cursor until none is missing.
          for (const session of sessions) inbox.accept(page(session, inbox.cursor(session) + 1, 60))
          for (const session of sessions) expect(dealtWith.get(session)).toEqual(upTo(60))
          expect(inbox.hasGaps).toBe(false)
        }
      )
    )
  })
})

describe('an inbox with a session whose set was lost', () => {
  const broken = (after: number, ...next: number[]): Page => ({
    session: 's',
    first: 1,
    latest: eraMessages + 3,
    messages: [breakMessage(1, after, 0), ...next.map(n => message(eraMessages + n))]
  })

  it('continues after the break, also from messages that exist only in its buffer', () => {
    for (const cursor of [4, 5, 9]) {
      const listener = new Listener()
      const inbox = new Inbox(listener.deliver, [{ session: 's', msgid: cursor }])
      inbox.accept(broken(4, 1, 2))
      expect(listener.of('s')).toEqual([0, 1, 2].map(n => eraMessages + n))
      expect(inbox.hasGaps).toBe(false)
    }
  })

  it('first requests missing messages before the break', () => {
    const listener = new Listener()
    const inbox = new Inbox(listener.deliver, [{ session: 's', msgid: 2 }])
    inbox.accept(broken(4, 1))
    expect(listener.of('s')).toEqual([])
    expect(inbox.changedCursors(1_000)).toEqual([{ session: 's', msgid: 2 }])
    inbox.accept(page('s', 3, 4))
    expect(listener.of('s')).toEqual([3, 4, eraMessages, eraMessages + 1])
  })

  it('waits for the break when later messages arrive first, and while it is processed', () => {
    const listener = new Listener()
    const inbox = new Inbox(listener.deliver, [{ session: 's', msgid: 4 }])
    inbox.accept({ ...broken(4), messages: [message(eraMessages + 1)] })
    expect(inbox.hasGaps).toBe(true)
    listener.outcome = () => 'pending'
    inbox.accept(broken(4))
    expect(inbox.cursor('s')).toBe(4)
    listener.outcome = () => 'done'
    inbox.settled('s')
    expect(inbox.cursor('s')).toBe(eraMessages + 1)
  })

  it('distinguishes messages of users from breaks', () => {
    const listener = new Listener()
    const inbox = new Inbox(listener.deliver, [{ session: 's', msgid: 4 }])
    const forged = { ...breakMessage(1, 4, 0), from: 'mallory' }
    inbox.accept({ ...broken(4), messages: [forged] })
    expect(listener.of('s')).toEqual([])
  })
})

describe('a session that starts at its newest message', () => {
  it('is reported only if the set has a head for it', () => {
    const inbox = new Inbox(() => 'done')
    inbox.acceptAll([page('a', 8, 7, 8), page('b', 4, 3, 4)])
    const cursors = [{ session: 'b', msgid: 3 }]
    inbox.confirm([], cursors)
    expect(inbox.takeAcks(10)).toEqual(cursors)
    expect(inbox.changedCursors(1_000)).toEqual(cursors)
    expect(inbox.takeChanged()).toHaveLength(2)
  })
})

describe('a summary', () => {
  const summary = (after: number, msgid: number): Page => {
    const content = { covers: 'listed' as const, counted: [after + 1, msgid], replies: [] }
    return { ...page('s', 1, 0), messages: [summaryMessage(after, msgid, content)] }
  }

  it('counts only what follows the cursor, and is not acknowledged', () => {
    const counted: unknown[] = []
    const deliver: Deliver = (_, message) => {
      counted.push(summaryIn(message)?.counted)
      return 'done'
    }
    const inbox = new Inbox(deliver, [{ session: 's', msgid: 4 }])
    inbox.accept(summary(2, 9))
    expect([counted, inbox.cursor('s'), inbox.hasAcks]).toEqual([[[9]], 9, false])
  })

  it('waits for earlier messages', () => {
    const inbox = new Inbox(() => 'done')
    inbox.accept(summary(2, 9))
    expect([inbox.cursor('s'), inbox.hasGaps]).toEqual([0, true])
    inbox.accept(page('s', 1, 3))
    expect([inbox.cursor('s'), inbox.hasGaps]).toEqual([9, false])
  })

  it('closes the gap before a buffered message with its own msgid', () => {
    const inbox = new Inbox(() => 'done')
    inbox.acceptAll([page('s', 9, 9), summary(0, 9)])
    expect([inbox.cursor('s'), inbox.hasGaps]).toEqual([9, false])
  })
})

describe('messages that are no longer stored', () => {
  function inboxAt(cursor: number, branch: number | undefined) {
    const got: string[] = []
    const inbox = new Inbox(
      (_, received) => {
        const first = isMissedRange(received) ? `${lastBefore(received) + 1}..` : ''
        got.push(`${first}${received.msgid}`)
        return 'done'
      },
      [{ session: 's', msgid: cursor }]
    )
    inbox.highWaterMark = new HighWaterMark({
      position: { slotEpoch: 1, index: 1, branch },
      atMs: 0
    })
    return { inbox, got }
  }

  it.for([
    ['after the cursor', 1, ['3..8', '9']],
    ['after the user has joined', 6, ['6..8', '9']],
    ['never, if the user has joined later', 9, ['9']]
  ] as const)('are reported %s', ([, wantedFrom, expected]) => {
    const { inbox, got } = inboxAt(2, 7)
    inbox.accept({ ...page('s', 9, 9, 9), wantedFrom })
    expect(got).toEqual(expected)
  })

  it('hold back a push until a heartbeat has explained them', () => {
    const { inbox, got } = inboxAt(2, 7)
    inbox.accept(page('s', 9, 9, 9))
    expect([got, inbox.hasGaps]).toEqual([[], true])
    inbox.accept({ ...page('s', 9, 8, 9), wantedFrom: 1 })
    expect([got, inbox.hasGaps]).toEqual([['3..8', '9'], false])
  })

  it('are skipped if the set is too old to explain them', () => {
    const { inbox, got } = inboxAt(2, undefined)
    inbox.accept(page('s', 9, 9, 9))
    expect(got).toEqual(['9'])
  })
})
