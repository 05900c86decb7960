import { describe, expect, it } from 'vitest'
import { ClientBench } from '../../../../test/support/client-bench.ts'
import { RingsetError } from '../../../base/errors.ts'
import { answer, packet } from '../../../protocol/packets/packet.ts'

describe('a client with an expiring token', () => {
  it('sends a new one on the same connection', () => {
    const bench = new ClientBench(true)
    const link = bench.online()
    bench.token = 'fresh'
    link.events.onPacket(packet('TOKEN_EXPIRES', { withinMs: 30_000 }))
    const [renewal, ...more] = bench.take(link, 'TOKEN')
    expect(renewal!.payload).toEqual({ token: 'fresh' })
    expect(more).toEqual([])
    link.events.onPacket(answer(renewal!, 'TOKEN_OK', {}))
    bench.pass(6_000)
    expect(bench.take(link, 'TOKEN')).toEqual([])
    expect(bench.dialed).toHaveLength(1)
  })

  it('retries after a failed fetch or a rejection, while the connection lasts', () => {
    const bench = new ClientBench(true)
    const link = bench.online()
    bench.token = new RingsetError('UNREACHABLE')
    link.events.onPacket(packet('TOKEN_EXPIRES', { withinMs: 30_000 }))
    bench.token = 'old'
    bench.pass(4_900)
    expect(bench.take(link, 'TOKEN')).toEqual([])
    bench.pass(200)
    const [refused] = bench.take(link, 'TOKEN')
    bench.error(link, refused!, 'TOKEN_EXPIRED')
    bench.token = 'fresh'
    bench.pass(5_100)
    expect(bench.take(link, 'TOKEN')[0]!.payload).toEqual({ token: 'fresh' })
    link.events.onClose(new RingsetError('TOKEN_EXPIRED'))
    bench.pass(1_000)
    expect(bench.dialed).toHaveLength(2)
    const next = bench.online()
    bench.pass(6_000)
    expect(bench.take(next, 'TOKEN')).toEqual([])
  })

  it('with a fixed token runs until the expiry, and then reports the reason', () => {
    const bench = new ClientBench()
    const link = bench.online()
    link.events.onPacket(packet('TOKEN_EXPIRES', { withinMs: 30_000 }))
    expect(bench.take(link, 'TOKEN')).toEqual([])
    expect(bench.core.state).toBe('connected')
    link.events.onClose(new RingsetError('TOKEN_EXPIRED'))
    expect(bench.states.at(-1)).toEqual(['failed', 'TOKEN_EXPIRED'])
  })
})
