import { Prng } from '@ringset/base'
import { isInShare } from '@ringset/protocol'
import type { Cursor, PayloadOf } from '@ringset/protocol/packets'
import { page } from '@ringset/test/support/client-harness.ts'
import { pongWith, position, welcomeWith } from '@ringset/test/support/heartbeats.ts'
import { describe, expect, it, vi } from 'vitest'
import { CatchUp } from './catch-up.ts'
import { defaultInboxOptions, Inbox, type InboxOptions } from './inbox.ts'

const stepMs = 50

/** An asynchronous listener, and a gateway that responds to a PING one step later. */
class Harness {
  now = 0
  pings = 0
  got: number[] = []
  /** Number of messages that the listener completes in one step. */
  pace = 0
  readonly #stored: number
  readonly #pageSize: number
  readonly #catchUp: CatchUp
  readonly #inbox: Inbox
  #open: PayloadOf<'PING'> | undefined

  constructor(stored: number, pageSize: number, options: InboxOptions) {
    this.#stored = stored
    this.#pageSize = pageSize
    const deliver = (_: string, { msgid }: { msgid: number }): 'pending' => {
      this.got.push(msgid)
      return 'pending'
    }
    this.#inbox = new Inbox(deliver, [], options)
    this.#catchUp = new CatchUp({ random: new Prng(1) }, this.#inbox, ping => {
      this.#open = ping
      return ++this.pings
    })
    this.#catchUp.connected(0, welcomeWith())
  }

  get cursor(): number {
    return this.#inbox.cursor('s')
  }

  pass(ms: number): void {
    for (const end = this.now + ms; this.now < end;) {
      this.now += stepMs
      this.#answer()
      for (let i = 0; i < this.pace; i++) this.#inbox.settled('s')
      expect(this.#catchUp.tick(this.now)).toBe(true)
    }
  }

  #answer(): void {
    if (!this.#open) return
    const from = (this.#open.cursors[0]?.msgid ?? 0) + 1
    this.#open = undefined
    this.#catchUp.packetReceived(this.now)
    const to = Math.min(from + this.#pageSize - 1, this.#stored)
    const served = from <= to
    if (served) {
      const fresh = this.#inbox.accept({ ...page(from, to), latest: this.#stored })
      this.#catchUp.pushed(this.now, fresh)
    }
    this.#catchUp.pong(this.now, this.pings, pongWith({ more: served && to < this.#stored }))
  }
}

const upTo = (n: number): number[] => Array.from({ length: n }, (_, i) => i + 1)

describe('catching up with a slow listener', () => {
  it('does not request the same page repeatedly', () => {
    const harness = new Harness(100, 10, { aheadPerSession: 512, ahead: 10_000 })
    harness.pass(20_000)
    expect(harness.got).toEqual([1])
    expect(harness.pings).toBeLessThan(12)
  })

  it('requests the next page when the listener has completed the present one', () => {
    const harness = new Harness(40, 10, { aheadPerSession: 512, ahead: 10_000 })
    harness.pass(25_000)
    const { pings } = harness
    harness.pace = 10
    harness.pass(1_000)
    expect(harness.cursor).toBe(40)
    expect(harness.got).toEqual(upTo(40))
    expect(harness.pings - pings).toBeLessThan(10)
  })

  it('requests dropped messages when the buffer has room', () => {
    const harness = new Harness(40, 40, { aheadPerSession: 8, ahead: 8 })
    harness.pass(1_000)
    expect(harness.pings).toBe(1)
    harness.pace = 1
    harness.pass(5_000)
    expect(harness.cursor).toBe(40)
    expect(harness.got).toEqual(upTo(40))
    expect(harness.pings).toBeLessThan(10)
    harness.pass(20_000)
    expect(harness.pings).toBeLessThan(10)
  })
})

describe('a session whose listener fails', () => {
  /** Responses have at most 10 messages. Sessions with a cursor come first, as in the router. */
  function twoSessions() {
    const stored = new Map([['busy', 100]])
    const got = { busy: [] as number[], other: [] as number[] }
    let stuck = true
    const inbox = new Inbox((session, { msgid }) => {
      if (session === 'busy' && stuck) return 'pending'
      got[session as 'busy' | 'other'].push(msgid)
      return 'done'
    })
    const pings: PayloadOf<'PING'>[] = []
    const catchUp = new CatchUp({ random: new Prng(1) }, inbox, ping => pings.push(ping))
    catchUp.connected(0, welcomeWith())
    let answered = 0
    const push = (nowMs: number, session: string, from: number, to: number): void => {
      const latest = stored.get(session)!
      catchUp.pushed(nowMs, inbox.accept({ ...page(from, to), session, latest }))
    }
    const answer = (nowMs: number): void => {
      const { share, cursors } = pings[answered++]!
      const told = new Map(cursors.map(({ session, msgid }) => [session, msgid]))
      if (share > 0) for (const session of stored.keys()) told.set(session, told.get(session) ?? 0)
      let room = 10
      let more = false
      for (const [session, after] of told) {
        const to = Math.min(stored.get(session)!, after + room)
        if (to > after) push(nowMs, session, after + 1, to)
        room -= Math.max(to - after, 0)
        more ||= to < stored.get(session)!
      }
      const heads = [...stored].map(([session, msgid]) => ({ session, msgid }))
      catchUp.pong(nowMs, answered, pongWith({ more, heads }))
    }
    let now = 0
    const pass = (ms: number): void => {
      for (const end = now + ms; now < end;) {
        now += 100
        if (answered < pings.length) answer(now)
        catchUp.tick(now)
      }
    }
    const recover = (): void => {
      stuck = false
      got.busy.push(1)
      inbox.settled('busy')
    }
    return { stored, got, pings, inbox, pass, recover }
  }

  it('does not delay other sessions', () => {
    const { stored, got, pings, inbox, pass, recover } = twoSessions()
    stored.set('other', 3)
    pass(2_000)
    expect(got).toEqual({ busy: [], other: [1, 2, 3] })
    for (let i = 4; i < 40; i++) {
      stored.set('other', i)
      pass(1_000)
    }
    expect(pings.length).toBeLessThan(8)
    expect(inbox.takeAcks(10)).toEqual([{ session: 'other', msgid: got.other.length }])
    recover()
    pass(5_000)
    expect(got.busy).toEqual(upTo(100))
    pass(60_000)
    expect(got.other).toEqual(upTo(39))
  })
})

/**
 * A device that has the first message of every second session. Each session has two stored
 * messages.
 */
function manySessions(names: readonly string[], bodyLimitBytes = 65_536) {
  const held = names.filter((_, i) => i % 2 === 0).map(session => ({ session, msgid: 1 }))
  const got = new Map<string, number[]>()
  const deliver = (session: string, { msgid }: { msgid: number }): 'done' => {
    got.set(session, [...(got.get(session) ?? []), msgid])
    return 'done'
  }
  const inbox = new Inbox(deliver, held)
  const pings: PayloadOf<'PING'>[] = []
  const catchUp = new CatchUp({ random: new Prng(1) }, inbox, ping => pings.push(ping))
  catchUp.connected(0, welcomeWith(bodyLimitBytes))
  const answer = ({ share, cursors }: PayloadOf<'PING'>): void => {
    const told = new Map(cursors.map(({ session, msgid }: Cursor) => [session, msgid]))
    for (const session of names) {
      const from = told.get(session) ?? (share > 0 && isInShare(share, session) ? 0 : 2)
      if (from < 2) inbox.accept({ ...page(from + 1, 2), session })
    }
  }
  let answered = 0
  const answerAll = (nowMs: number): PayloadOf<'PING'>[] => {
    const first = answered
    for (; answered < pings.length && answered < 1_000; answered++) {
      answer(pings[answered]!)
      catchUp.pong(nowMs, answered + 1, pongWith())
    }
    return pings.slice(first)
  }
  answerAll(0)
  const heartbeat = (nowMs: number): PayloadOf<'PING'>[] => {
    catchUp.tick(nowMs)
    return answerAll(nowMs)
  }
  return { got, pings, held, heartbeat, inbox, catchUp }
}

const sessionsOf = (pings: readonly PayloadOf<'PING'>[]): Set<string> => {
  return new Set(pings.flatMap(({ cursors }) => cursors.map(({ session }) => session)))
}

describe('catching up on more sessions than fit into one PING', () => {
  it('requests them in shares, and receives each new message once', () => {
    const names = Array.from({ length: 10_000 }, (_, i) => `p2p/a-customer-of-the-shop-${i}/shop`)
    const { got, pings, held } = manySessions(names)
    expect(got.size).toBe(names.length)
    for (const [i, name] of names.entries()) expect(got.get(name)).toEqual(i % 2 ? [1, 2] : [2])
    expect(sessionsOf(pings).size).toBeGreaterThanOrEqual(held.length)
    expect(pings.length).toBeLessThan(40)
    for (const { cursors } of pings) {
      expect(cursors.reduce((sum, { session }) => sum + session.length + 3, 0)).toBeLessThan(65_536)
    }
  })

  it('then sends each cursor that has moved once, and nothing at later heartbeats', () => {
    const names = Array.from({ length: 1_000 }, (_, i) => `p2p/a-customer-of-the-shop-${i}/shop`)
    const { heartbeat, inbox, catchUp, pings } = manySessions(names)
    expect(sessionsOf([...pings, ...heartbeat(300_000)]).size).toBe(1_000)
    const empty = [{ share: 0, cursors: [], position }]
    expect(heartbeat(600_000)).toMatchObject(empty)
    catchUp.disconnected()
    catchUp.connected(700_000, welcomeWith())
    expect(heartbeat(700_000)).toMatchObject(empty)
    inbox.accept({ ...page(3, 3), session: names[5]! })
    expect(heartbeat(1_000_000)).toMatchObject([{ cursors: [{ session: names[5], msgid: 3 }] }])
  })

  it('starts at the newest messages of all sessions, and at the first of later ones', () => {
    const sessions = Array.from({ length: 3_000 }, (_, i) => `p2p/a-customer-of-the-shop-${i}/shop`)
    const got: string[] = []
    const inbox = new Inbox((session, { msgid }) => {
      got.push(`${session} ${msgid}`)
      return 'done'
    })
    const pings: PayloadOf<'PING'>[] = []
    let startedAtPing = 0
    const onStarted = (): void => {
      startedAtPing = pings.length
    }
    const catchUp = new CatchUp({ random: new Prng(1), onStarted }, inbox, request =>
      pings.push(request)
    )
    catchUp.connected(0, welcomeWith(8_192))
    // A pushed message leaves a gap until the session has a cursor.
    catchUp.pushed(0, inbox.accept({ ...page(7, 7), session: sessions[0]! }))
    let answered = 0
    for (let i = 0; startedAtPing === 0; i++) {
      answered++
      const { share, cursors, fromNewest } = pings[i]!
      expect(fromNewest).toBe(true)
      const told = new Map(cursors.map(({ session, msgid }) => [session, msgid]))
      const lacked = sessions.filter(
        session => (told.get(session) ?? (isInShare(share, session) ? 0 : 7)) === 0
      )
      for (const session of lacked.slice(0, 500)) {
        inbox.accept({ session, first: 8, latest: 7, messages: [] })
        catchUp.pushed(0, true)
      }
      catchUp.pong(0, i + 1, pongWith({ more: lacked.length > 500 }))
    }
    expect(startedAtPing).toBe(answered)
    expect(inbox.takeChanged()).toHaveLength(sessions.length)
    for (const session of sessions) inbox.accept({ ...page(8, 8), session })
    inbox.accept({ ...page(1, 2), session: 'later' })
    expect(got).toEqual([...sessions.map(session => `${session} 8`), 'later 1', 'later 2'])
    catchUp.tick(300_000)
    expect(pings.at(-1)).toMatchObject({ fromNewest: false })
  })

  it('stops halving for malicious uids that always belong to the same share', () => {
    const inbox = new Inbox(() => 'done')
    inbox.shareCursors = () => undefined
    const pings: PayloadOf<'PING'>[] = []
    const catchUp = new CatchUp({ random: new Prng(1) }, inbox, ping => pings.push(ping))
    catchUp.connected(0, welcomeWith())
    expect(pings).toMatchObject([{ share: 0 }])
  })
})

describe('a device with a stored position', () => {
  function restarted() {
    const pings: PayloadOf<'PING'>[] = []
    const inbox = new Inbox(
      () => 'pending',
      [{ session: 's', msgid: 1 }],
      defaultInboxOptions,
      stored
    )
    const onChangesUnknown = vi.fn()
    const env = { random: new Prng(1), onChangesUnknown }
    const catchUp = new CatchUp(env, inbox, ping => pings.push(ping))
    catchUp.connected(0, welcomeWith())
    return { pings, inbox, catchUp, onChangesUnknown }
  }
  const stored = { slotEpoch: 1, index: 2 }

  it('fetches what has changed, and stores the new position when that is processed', () => {
    const { pings, inbox, catchUp, onChangesUnknown } = restarted()
    expect(pings).toMatchObject([{ share: 0, cursors: [], position: stored }])
    catchUp.pong(1, 1, pongWith({ heads: [{ session: 's', msgid: 2 }] }))
    expect(pings[1]).toMatchObject({ share: 0, cursors: [{ session: 's', msgid: 1 }], position })
    inbox.accept(page(2, 2))
    expect(inbox.takePosition()).toBeUndefined()
    inbox.settled('s')
    // The receipt is not stored yet.
    expect(inbox.takePosition()).toBeUndefined()
    inbox.confirm([{ session: 's', msgid: 2 }], [])
    expect(inbox.takePosition()).toEqual(position)
    expect(onChangesUnknown).not.toHaveBeenCalled()
  })

  it('compares all sessions if the set does not know the changes, before it stores another', () => {
    const { pings, inbox, catchUp, onChangesUnknown } = restarted()
    catchUp.pong(1, 1, pongWith({ compare: true }))
    expect(onChangesUnknown).toHaveBeenCalledOnce()
    expect(pings[1]).toMatchObject({ share: 1, cursors: [{ session: 's', msgid: 1 }], position })
    expect(inbox.takePosition()).toBeUndefined()
    catchUp.pong(2, 2, pongWith())
    expect([pings.length, inbox.takePosition()]).toEqual([2, position])
  })
})
