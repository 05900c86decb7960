import { RingsetError } from '@ringset/base'
import { type Packet, packet } from '@ringset/protocol/packets'
import { expect, it } from 'vitest'
import { Calls } from './calls.ts'

it('retries when the rate limit permits it, unless the deadline is earlier', () => {
  const asked: Packet[] = []
  const results: unknown[] = []
  const calls = new Calls(request => asked.push(request))
  const range = { session: 's', from: 1, limit: 5 }
  const request = packet('HISTORY', range, { bootId: 1, sequence: 3 })
  const limited = new RingsetError('RATE_LIMITED')
  calls.add(request, 5_000, result => results.push(result))
  calls.refused(0, 3, limited, 1_000)
  calls.tick(900, true)
  calls.tick(1_000, false)
  expect(asked).toEqual([])
  calls.tick(1_100, true)
  calls.tick(1_200, true)
  expect(asked).toEqual([request])
  calls.refused(1_200, 3, limited, 10_000)
  expect(results).toEqual([limited])
  expect(calls.size).toBe(0)
})

it('repeats a change of a group with an unknown outcome until its deadline', () => {
  const asked: Packet[] = []
  const results: unknown[] = []
  const calls = new Calls(request => asked.push(request))
  const request = packet('GROUP_CHANGE', {} as never, { bootId: 1, sequence: 3 })
  calls.add(request, 20_000, result => results.push(result))
  calls.refused(5_000, 3, new RingsetError('TIMEOUT'), 0)
  calls.tick(6_000, true)
  expect([asked, results]).toEqual([[request], []])
  // This refusal says nothing about the first attempt.
  calls.refused(6_000, 3, new RingsetError('OVERLOADED'), 60_000)
  calls.tick(20_000, true)
  expect(results).toMatchObject([{ code: 'TIMEOUT', outcome: 'unknown' }])
})

it.each(['CONVERSATIONS', 'THREADS', 'MENTIONS'] as const)(
  'repeats %s after the timeout of the gateway, until its own deadline',
  kind => {
    const asked: Packet[] = []
    const results: unknown[] = []
    const calls = new Calls(request => asked.push(request))
    const request = packet(kind, {} as never, { bootId: 1, sequence: 3 })
    calls.add(request, 60_000, result => results.push(result))
    calls.refused(5_000, 3, new RingsetError('TIMEOUT'), 0)
    calls.tick(5_100, true)
    expect([asked, results]).toEqual([[request], []])
    calls.tick(60_000, true)
    expect(results).toMatchObject([{ code: 'TIMEOUT' }])
  }
)
