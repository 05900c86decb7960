import { kill } from '@ringset/test/support/drill-facts.ts'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { PresenceLog } from './presence-log.ts'

const gatewaysOf = (node: string): string[] => (node === 's1-a' ? ['t1'] : [])
const on = (transferId: string, transferBootId = 1) => [
  { uid: 'u', routes: [{ transferId, transferBootId }] }
]
const dropped = (ms: number) => ({ fault: 0, transfer: 't1', ms, totalMs: ms, isDropped: true })

describe('presence lookups', () => {
  let log = new PresenceLog()
  beforeEach(() => {
    log = new PresenceLog()
    log.expectToVanish(['u'])
  })
  afterEach(() => vi.restoreAllMocks())

  /** The response for each group, 10 ms after its request. */
  const answered = (group: number, askedMs: number, users: ReturnType<typeof on>): void => {
    vi.spyOn(performance, 'now').mockReturnValue(askedMs + 10)
    log.answered(group, askedMs, users)
  }
  const afterKill = () => log.after([kill], gatewaysOf, [])

  it('returned a dead gateway until its last occurrence', () => {
    for (const askedMs of [5_000, 5_900, 6_250, 6_700]) answered(0, askedMs, on('t1'))
    answered(0, 7_000, on('t2'))
    expect(afterKill()).toEqual([dropped(700)])
  })

  it('never returned a gateway after its death', () => {
    answered(0, 5_900, on('t1'))
    answered(0, 6_200, on('t2'))
    expect(afterKill()).toEqual([dropped(0)])
  })

  it('may have returned a dead gateway while there was no response', () => {
    answered(0, 5_900, on('t1'))
    answered(0, 7_500, on('t2'))
    expect(afterKill()).toEqual([dropped(1_500)])
  })

  it('of other groups do not count', () => {
    answered(0, 5_900, on('t1'))
    answered(1, 5_950, on('t1'))
    answered(0, 6_200, on('t2'))
    expect(afterKill()).toEqual([{ ...dropped(0), isDropped: false }])
    answered(1, 9_000, on('t2'))
    expect(afterKill()).toEqual([dropped(3_000)])
  })

  it('show nothing about a gateway whose users all reconnect', () => {
    log.expectToVanish(['other'])
    answered(0, 5_900, on('t1'))
    answered(0, 6_200, on('t2'))
    expect(afterKill()).toEqual([])
  })

  it('are timed anew after an election in the set of the gateway', () => {
    for (const askedMs of [5_900, 19_000]) answered(0, askedMs, on('t1'))
    answered(0, 19_250, [])
    const elections = [
      { group: 's1', atMs: 9_000 },
      { group: 's2', atMs: 12_000 }
    ]
    const again = { ...kill, atMs: 8_900 }
    expect(log.after([kill, again], gatewaysOf, elections)).toEqual([
      { ...dropped(13_000), ms: 10_000 }
    ])
  })

  it('may return a restarted gateway', () => {
    answered(0, 5_900, on('t1', 1))
    answered(0, 6_400, on('t1', 2))
    expect(afterKill()).toEqual([dropped(0)])
  })

  it('ignore gateways that were never seen, and other faults', () => {
    answered(0, 5_900, on('t2'))
    expect(afterKill()).toEqual([])
    answered(0, 5_950, on('t1'))
    expect(log.after([{ ...kill, action: 'pause' }], gatewaysOf, [])).toEqual([])
  })

  it('show the gateway of a user at a given time', () => {
    answered(0, 1_000, on('t1'))
    answered(0, 2_000, on('t2'))
    expect([500, 1_500, 2_500].map(atMs => log.gatewaysOf('u', atMs))).toEqual(['', 't1', 't2'])
  })
})
