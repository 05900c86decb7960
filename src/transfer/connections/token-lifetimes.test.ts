import { errorCodes } from '@ringset/base'
import { packet } from '@ringset/protocol/packets'
import { noChanges, position } from '@ringset/test/support/heartbeats.ts'
import { TransferHarness } from '@ringset/test/support/transfer-harness.ts'
import { describe, expect, it } from 'vitest'

const day = 86_400_000

/** A client that pings, so that only its token can end the connection. */
class TokenHarness extends TransferHarness {
  #sequence = 0

  /** A connection whose token is valid for this long from now. */
  lasting(ms: number): number {
    const connId = this.open()
    this.connect(connId, this.token(ms))
    for (const open of this.take('REGISTER'))
      this.reply(open, 'REGISTER_OK', { newerConnSeq: 0, position })
    return connId
  }

  token(ms: number, uid = this.uid): string {
    return `${uid}|${this.env.now + ms}`
  }

  live(connId: number, ms: number): void {
    for (let passed = 0; passed < ms; passed += 500) {
      this.pass(Math.min(500, ms - passed))
      const payload = {
        intervalMs: 1_000,
        share: 0,
        cursors: [],
        fromNewest: false,
        position,
        periodic: false
      }
      this.client(connId, packet('PING', payload, { bootId: 9, sequence: ++this.#sequence }))
      for (const request of this.take('SYNC')) {
        this.reply(request, 'SYNC_OK', {
          pages: [],
          more: false,
          ...noChanges,
          next: 0,
          costBytes: 0
        })
      }
    }
  }

  /** Presents a token; returns the refusal code, 0 if there is none. */
  renew(connId: number, token: string): number {
    this.client(connId, packet('TOKEN', { token }, { bootId: 9, sequence: ++this.#sequence }))
    const [error] = this.links.take(connId, 'ERROR')
    return error?.payload.code ?? 0
  }

  notices(connId: number): number[] {
    return this.links.take(connId, 'TOKEN_EXPIRES').map(({ payload }) => payload.withinMs)
  }
}

describe('a connection whose token expires', () => {
  it('is notified 30 s before, and closed then', () => {
    const harness = new TokenHarness()
    const connId = harness.lasting(60_000)
    harness.live(connId, 29_900)
    expect(harness.notices(connId)).toEqual([])
    harness.live(connId, 200)
    const [withinMs, ...more] = harness.notices(connId)
    expect(withinMs).toBeGreaterThan(29_900)
    expect(more).toEqual([])
    harness.live(connId, 29_800)
    expect(harness.links.closed.has(connId)).toBe(false)
    harness.live(connId, 200)
    expect(harness.links.closed.get(connId)).toBe('TOKEN_EXPIRED')
    expect(harness.notices(connId)).toEqual([])
    expect(harness.take('UNREGISTER')).toHaveLength(1)
  })

  it('is refused if that happens while its set has no leader', () => {
    const harness = new TokenHarness()
    const connId = harness.open()
    harness.connect(connId, harness.token(1_000))
    const [register] = harness.take('REGISTER')
    // The response arrives before the next tick.
    harness.env.now += 1_000
    harness.reply(register!, 'REGISTER_OK', { newerConnSeq: 0, position })
    expect(harness.links.closed.get(connId)).toBe('TOKEN_EXPIRED')
    expect(harness.links.take(connId, 'CONNECTED')).toEqual([])
    expect(harness.take('UNREGISTER')).toHaveLength(1)
  })

  it('is notified after half of the time when there is less', () => {
    const harness = new TokenHarness()
    const connId = harness.lasting(2_000)
    harness.pass(900)
    expect(harness.notices(connId)).toEqual([])
    harness.pass(200)
    expect(harness.notices(connId)).toHaveLength(1)
    harness.pass(1_000)
    expect(harness.links.closed.get(connId)).toBe('TOKEN_EXPIRED')
  })

  it('continues with a newer token of the same user, which is requested in time', () => {
    const harness = new TokenHarness()
    const connId = harness.lasting(60_000)
    harness.live(connId, 31_000)
    expect(harness.notices(connId)).toHaveLength(1)
    expect(harness.renew(connId, harness.token(100_000))).toBe(0)
    expect(harness.links.take(connId, 'TOKEN_OK')).toHaveLength(1)
    harness.live(connId, 69_000)
    expect(harness.notices(connId)).toEqual([])
    harness.live(connId, 2_000)
    expect(harness.notices(connId)).toHaveLength(1)
    expect(harness.links.closed.has(connId)).toBe(false)
    harness.live(connId, 30_000)
    expect(harness.links.closed.get(connId)).toBe('TOKEN_EXPIRED')
  })

  it('accepts no token of another user, none that expires as soon, and at most one a second', () => {
    const harness = new TokenHarness()
    const connId = harness.lasting(60_000)
    const tries: [string, keyof typeof errorCodes][] = [
      [harness.token(day, 'another'), 'BAD_TOKEN'],
      ['bad', 'BAD_TOKEN'],
      [harness.token(-1), 'TOKEN_EXPIRED'],
      [harness.token(50_000), 'TOKEN_EXPIRED']
    ]
    for (const [token, code] of tries) {
      expect(harness.renew(connId, token)).toBe(errorCodes[code].number)
      expect(harness.renew(connId, harness.token(day))).toBe(errorCodes.RATE_LIMITED.number)
      harness.live(connId, 1_000)
    }
    harness.live(connId, 57_000)
    expect(harness.links.closed.get(connId)).toBe('TOKEN_EXPIRED')
  })

  it('is closed while it is still being registered, and its route is unregistered', () => {
    const harness = new TokenHarness()
    const connId = harness.open()
    harness.connect(connId, harness.token(1_000))
    const [open] = harness.take('REGISTER')
    harness.pass(1_100)
    expect(harness.links.closed.get(connId)).toBe('TOKEN_EXPIRED')
    harness.reply(open!, 'REGISTER_OK', { newerConnSeq: 0, position })
    expect(harness.take('UNREGISTER')).toHaveLength(1)
  })

  it('stays when the token is valid for years, or permanently', () => {
    const harness = new TokenHarness()
    const years = harness.lasting(5_000 * day)
    const ever = harness.online(harness.uid, 'tablet')
    for (const connId of [years, ever]) {
      harness.live(connId, 1_000)
      expect(harness.notices(connId)).toEqual([])
      expect(harness.links.closed.has(connId)).toBe(false)
    }
  })
})
