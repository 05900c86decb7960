import { kill } from '@ringset/test/support/drill-facts.ts'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { PresenceLog } from './presence-log.ts'

const gatewaysOf = (node: string): string[] => (node === 's1-a' ? ['t1'] : [])
const on = (transferId: string, transferBootId = 1) => [
  { uid: 'u', routes: [{ transferId, transferBootId }] }
]
const endMs = 20_000

describe('presence lookups', () => {
  let log = new PresenceLog()
  beforeEach(() => {
    log = new PresenceLog()
  })
  afterEach(() => vi.restoreAllMocks())

  /** The response for each group, 10 ms after its request. */
  const answered = (group: number, askedMs: number, users: ReturnType<typeof on>): void => {
    vi.spyOn(performance, 'now').mockReturnValue(askedMs + 10)
    log.answered(group, askedMs, users)
  }
  const afterKill = () => log.after([kill], gatewaysOf, endMs)

  it('returned a dead gateway until its last occurrence', () => {
    for (const askedMs of [5_000, 5_900, 6_250, 6_700]) answered(0, askedMs, on('t1'))
    answered(0, 7_000, on('t2'))
    expect(afterKill()).toEqual([{ fault: 0, transfer: 't1', ms: 700 }])
  })

  it('never returned a gateway after its death', () => {
    answered(0, 5_900, on('t1'))
    answered(0, 6_200, on('t2'))
    expect(afterKill()).toEqual([{ fault: 0, transfer: 't1', ms: 0 }])
  })

  it('may have returned a dead gateway while there was no response', () => {
    answered(0, 5_900, on('t1'))
    answered(0, 7_500, on('t2'))
    expect(afterKill()).toEqual([{ fault: 0, transfer: 't1', ms: 1_500 }])
  })

  it('of other groups do not count', () => {
    answered(0, 5_900, on('t1'))
    answered(1, 5_950, on('t1'))
    answered(0, 6_200, on('t2'))
    expect(afterKill()).toEqual([{ fault: 0, transfer: 't1', ms: endMs - 6_000 }])
    answered(1, 9_000, on('t2'))
    expect(afterKill()).toEqual([{ fault: 0, transfer: 't1', ms: 3_000 }])
  })

  it('may return a restarted gateway', () => {
    answered(0, 5_900, on('t1', 1))
    answered(0, 6_400, on('t1', 2))
    expect(afterKill()).toEqual([{ fault: 0, transfer: 't1', ms: 0 }])
  })

  it('ignore gateways that were never seen, and other faults', () => {
    answered(0, 5_900, on('t2'))
    expect(afterKill()).toEqual([])
    answered(0, 5_950, on('t1'))
    expect(log.after([{ ...kill, action: 'pause' }], gatewaysOf, endMs)).toEqual([])
  })

  it('show the gateway of a user at a given time', () => {
    answered(0, 1_000, on('t1'))
    answered(0, 2_000, on('t2'))
    expect([500, 1_500, 2_500].map(atMs => log.gatewaysOf('u', atMs))).toEqual(['', 't1', 't2'])
  })
})
