import { describe, expect, it } from 'vitest'
import { noChanges, position } from '../../../../test/support/heartbeats.ts'
import { TransferBench } from '../../../../test/support/transfer-bench.ts'
import { errorCodes } from '../../../base/error-codes/error-codes.ts'
import { packet } from '../../../protocol/packets/packet.ts'

const day = 86_400_000

/** A client that pings, so that only its token can end the connection. */
class TokenBench extends TransferBench {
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
      for (const transfer of this.take('SYNC')) {
        this.reply(transfer, 'SYNC_OK', {
          pages: [],
          more: false,
          ...noChanges,
          next: 0,
          costBytes: 0
        })
      }
    }
  }

  /** Presents a token; returns the code of the refusal, 0 if there is none. */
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
    const bench = new TokenBench()
    const connId = bench.lasting(60_000)
    bench.live(connId, 29_900)
    expect(bench.notices(connId)).toEqual([])
    bench.live(connId, 200)
    const [withinMs, ...more] = bench.notices(connId)
    expect(withinMs).toBeGreaterThan(29_900)
    expect(more).toEqual([])
    bench.live(connId, 29_800)
    expect(bench.links.closed.has(connId)).toBe(false)
    bench.live(connId, 200)
    expect(bench.links.closed.get(connId)).toBe('TOKEN_EXPIRED')
    expect(bench.notices(connId)).toEqual([])
    expect(bench.take('UNREGISTER')).toHaveLength(1)
  })

  it('is refused if that happens while its set has no leader', () => {
    const bench = new TokenBench()
    const connId = bench.open()
    bench.connect(connId, bench.token(1_000))
    const [register] = bench.take('REGISTER')
    // The answer arrives before the next tick.
    bench.env.now += 1_000
    bench.reply(register!, 'REGISTER_OK', { newerConnSeq: 0, position })
    expect(bench.links.closed.get(connId)).toBe('TOKEN_EXPIRED')
    expect(bench.links.take(connId, 'CONNECTED')).toEqual([])
    expect(bench.take('UNREGISTER')).toHaveLength(1)
  })

  it('is notified after half of the time when there is less', () => {
    const bench = new TokenBench()
    const connId = bench.lasting(2_000)
    bench.pass(900)
    expect(bench.notices(connId)).toEqual([])
    bench.pass(200)
    expect(bench.notices(connId)).toHaveLength(1)
    bench.pass(1_000)
    expect(bench.links.closed.get(connId)).toBe('TOKEN_EXPIRED')
  })

  it('continues with a newer token of the same user, which is requested in time', () => {
    const bench = new TokenBench()
    const connId = bench.lasting(60_000)
    bench.live(connId, 31_000)
    expect(bench.notices(connId)).toHaveLength(1)
    expect(bench.renew(connId, bench.token(100_000))).toBe(0)
    expect(bench.links.take(connId, 'TOKEN_OK')).toHaveLength(1)
    bench.live(connId, 69_000)
    expect(bench.notices(connId)).toEqual([])
    bench.live(connId, 2_000)
    expect(bench.notices(connId)).toHaveLength(1)
    expect(bench.links.closed.has(connId)).toBe(false)
    bench.live(connId, 30_000)
    expect(bench.links.closed.get(connId)).toBe('TOKEN_EXPIRED')
  })

  it('accepts no token of another user, none that expires as soon, and at most one a second', () => {
    const bench = new TokenBench()
    const connId = bench.lasting(60_000)
    const tries: [string, keyof typeof errorCodes][] = [
      [bench.token(day, 'another'), 'BAD_TOKEN'],
      ['bad', 'BAD_TOKEN'],
      [bench.token(-1), 'TOKEN_EXPIRED'],
      [bench.token(50_000), 'TOKEN_EXPIRED']
    ]
    for (const [token, code] of tries) {
      expect(bench.renew(connId, token)).toBe(errorCodes[code].number)
      expect(bench.renew(connId, bench.token(day))).toBe(errorCodes.RATE_LIMITED.number)
      bench.live(connId, 1_000)
    }
    bench.live(connId, 57_000)
    expect(bench.links.closed.get(connId)).toBe('TOKEN_EXPIRED')
  })

  it('is closed while it is still being registered, and its route is unregistered', () => {
    const bench = new TokenBench()
    const connId = bench.open()
    bench.connect(connId, bench.token(1_000))
    const [open] = bench.take('REGISTER')
    bench.pass(1_100)
    expect(bench.links.closed.get(connId)).toBe('TOKEN_EXPIRED')
    bench.reply(open!, 'REGISTER_OK', { newerConnSeq: 0, position })
    expect(bench.take('UNREGISTER')).toHaveLength(1)
  })

  it('stays when the token is valid for years, or permanently', () => {
    const bench = new TokenBench()
    const years = bench.lasting(5_000 * day)
    const ever = bench.online(bench.uid, 'tablet')
    for (const connId of [years, ever]) {
      bench.live(connId, 1_000)
      expect(bench.notices(connId)).toEqual([])
      expect(bench.links.closed.has(connId)).toBe(false)
    }
  })
})
