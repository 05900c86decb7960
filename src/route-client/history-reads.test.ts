import { type ErrorCode, errorCodes, RingsetError } from '@ringset/base'
import { p2pSession } from '@ringset/protocol'
import { answer, type HistoryPage, type Packet } from '@ringset/protocol/packets'
import { imTable, uidIn } from '@ringset/test/support/fake-im-table.ts'
import { FakeRoleEnv } from '@ringset/test/support/fake-role-env.ts'
import { describe, expect, it } from 'vitest'
import { HistoryReads } from './history-reads.ts'
import { RouteClient } from './route-client.ts'

type Sent = { readonly to: string; readonly packet: Packet }

/**
 * `ann` of set s1 reads a session with `bob` of s2, which is the session's home. The test acts as
 * the routers.
 */
class Harness {
  readonly env = new FakeRoleEnv('logic/l1', 5)
  readonly view = imTable(2)
  /** The first of the two names is the session's routing key. */
  readonly ann = uidIn(this.view, 's1', 'z')
  readonly bob = uidIn(this.view, 's2', 'a')
  readonly session = p2pSession(this.ann, this.bob)
  readonly route: RouteClient
  readonly reads: HistoryReads
  readonly results: (HistoryPage | ErrorCode)[] = []
  /** Sets whose routers answer. */
  readonly up = new Set(['s1', 's2'])

  constructor() {
    this.env.view = () => this.view
    this.route = new RouteClient(this.env)
    this.reads = new HistoryReads(this.env, this.route)
  }

  read(uid = this.ann, copy = false, deadlineMs = 5_000): void {
    const range = { uid, session: this.session, from: 1, limit: 10, copy }
    this.reads.read(range, {
      deadlineMs,
      onDone: result =>
        this.results.push(result instanceof RingsetError ? result.code : result.payload)
    })
  }

  /**
   * Advances the time; the routers of sets that are up answer immediately. Returns the sets that
   * were asked.
   */
  pass(ms: number): string[] {
    const asked: string[] = []
    for (const end = this.env.now + ms; this.env.now < end; this.env.now += 10) {
      for (const sent of this.env.take()) {
        const setId = sent.to.split('/')[1]!
        asked.push(setId)
        if (this.up.has(setId)) this.#answer(sent, setId)
      }
      this.route.tick()
    }
    return asked
  }

  refuse(code: ErrorCode): void {
    for (const { to, packet } of this.env.take()) {
      const payload = { code: errorCodes[code].number, text: '', retryAfterMs: 0, hint: undefined }
      this.route.onPacket(to, answer(packet, 'ERROR', payload))
    }
  }

  #answer({ to, packet }: Sent, setId: string): void {
    const { session } = this
    if (packet.kind === 'LATEST') {
      this.route.onPacket(to, answer(packet, 'LATEST_OK', { cursors: [{ session, msgid: 1 }] }))
      return
    }
    const page = { session, first: 1, latest: 1, messages: [], stale: setId === 's1' }
    this.route.onPacket(to, answer(packet, 'HISTORY_READ_OK', page))
  }
}

describe('a read of a session that is at home in another set', () => {
  it('goes to its home set, for both members', () => {
    const harness = new Harness()
    harness.read()
    harness.read(harness.bob)
    expect(harness.pass(10)).toEqual(['s2', 's2'])
    expect(harness.results).toMatchObject([{ stale: false }, { stale: false }])
  })

  it('is served from the copy within about a second while the home set is down', () => {
    const harness = new Harness()
    harness.up.delete('s2')
    harness.read()
    harness.pass(900)
    expect(harness.results).toEqual([])
    harness.pass(200)
    expect(harness.results).toMatchObject([{ stale: true }])
  })

  it('does not wait again while the home set stays down, and returns to it afterwards', () => {
    const harness = new Harness()
    harness.up.delete('s2')
    harness.read()
    harness.pass(1_100)
    for (let i = 0; i < 5; i++) {
      harness.read()
      harness.pass(20)
    }
    expect(harness.results).toHaveLength(6)
    harness.pass(1_100)
    harness.up.add('s2')
    harness.pass(1_000)
    harness.read()
    expect(harness.pass(20)).toEqual(['s2'])
    expect(harness.results.at(-1)).toMatchObject({ stale: false })
  })

  it('does not wait again during a long outage, as long as there are readers', () => {
    const harness = new Harness()
    harness.up.delete('s2')
    harness.read()
    for (let reads = 2; reads < 6; reads++) {
      harness.pass(4_000)
      harness.read()
      harness.pass(20)
      expect(harness.results).toHaveLength(reads)
    }
  })

  it('ends its probes when nobody reads', () => {
    const harness = new Harness()
    harness.up.delete('s2')
    harness.read()
    harness.pass(1_100)
    expect([harness.route.pending, harness.reads.probes]).toEqual([1, 1])
    harness.pass(6_000)
    expect([harness.route.pending, harness.reads.probes]).toEqual([0, 0])
  })

  it('ends its probes when all requests are cancelled', () => {
    const harness = new Harness()
    harness.up.delete('s2')
    harness.read()
    harness.pass(1_900)
    harness.route.cancelAll()
    expect([harness.route.pending, harness.reads.probes]).toEqual([0, 0])
  })

  it('is not affected by an old outage of the home set', () => {
    const harness = new Harness()
    harness.up.delete('s2')
    harness.read()
    harness.pass(1_100)
    harness.up.add('s2')
    harness.pass(5_000)
    harness.read()
    expect(harness.pass(10)).toEqual(['s2'])
    expect(harness.results).toMatchObject([{ stale: true }, { stale: false }])
  })

  it('probes a silent home set rarely, however many read', () => {
    const harness = new Harness()
    harness.up.delete('s2')
    for (let i = 0; i < 5; i++) harness.read()
    harness.pass(1_100)
    for (let i = 0; i < 50; i++) harness.read()
    harness.pass(10)
    expect(harness.results).toHaveLength(55)
    expect(harness.route.pending).toBe(1)
  })

  it('returns to the home set when the copy does not answer either', () => {
    const harness = new Harness()
    harness.up.clear()
    harness.read()
    harness.pass(2_100)
    harness.up.add('s2')
    harness.pass(1_500)
    expect(harness.results).toMatchObject([{ stale: false }])
  })

  it('returns to the copy when that is the first to answer again', () => {
    const harness = new Harness()
    harness.up.clear()
    harness.read()
    harness.pass(2_100)
    harness.up.add('s1')
    harness.pass(1_500)
    expect(harness.results).toMatchObject([{ stale: true }])
    expect(harness.route.pending).toBe(harness.reads.probes)
    harness.pass(6_000)
    expect([harness.results.length, harness.reads.probes]).toEqual([1, 0])
  })

  it('ends at its deadline', () => {
    const harness = new Harness()
    harness.up.clear()
    harness.read(harness.ann, false, 1_500)
    harness.pass(1_480)
    expect(harness.results).toEqual([])
    harness.pass(40)
    expect(harness.results).toEqual(['TIMEOUT'])
  })

  it('with a final error is not tried elsewhere', () => {
    const harness = new Harness()
    harness.read()
    harness.refuse('FORBIDDEN')
    expect(harness.results).toEqual(['FORBIDDEN'])
    expect(harness.pass(1_000)).toEqual([])
  })
})

describe('a read of a copy', () => {
  it('never leaves the set of the user', () => {
    const harness = new Harness()
    harness.read(harness.ann, true)
    expect(harness.pass(10)).toEqual(['s1'])
  })
})

describe('a read of a session that is at home in the set of the user', () => {
  it('may use the whole deadline', () => {
    const harness = new Harness()
    harness.up.delete('s2')
    harness.read(harness.bob)
    harness.pass(4_000)
    harness.up.add('s2')
    harness.pass(900)
    expect(harness.results).toMatchObject([{ stale: false }])
  })
})
