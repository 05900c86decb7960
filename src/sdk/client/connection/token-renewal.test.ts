import { RingsetError } from '@ringset/base'
import { answer, packet } from '@ringset/protocol/packets'
import { ClientHarness } from '@ringset/test/support/client-harness.ts'
import { describe, expect, it } from 'vitest'

describe('a client with an expiring token', () => {
  it('sends a new one on the same connection', () => {
    const harness = new ClientHarness(true)
    const link = harness.online()
    harness.token = 'fresh'
    link.events.onPacket(packet('TOKEN_EXPIRES', { withinMs: 30_000 }))
    const [renewal, ...more] = harness.take(link, 'TOKEN')
    expect(renewal!.payload).toEqual({ token: 'fresh' })
    expect(more).toEqual([])
    link.events.onPacket(answer(renewal!, 'TOKEN_OK', {}))
    harness.pass(6_000)
    expect(harness.take(link, 'TOKEN')).toEqual([])
    expect(harness.dialed).toHaveLength(1)
  })

  it('retries after a failed fetch or a rejection, while the connection lasts', () => {
    const harness = new ClientHarness(true)
    const link = harness.online()
    harness.token = new RingsetError('UNREACHABLE')
    link.events.onPacket(packet('TOKEN_EXPIRES', { withinMs: 30_000 }))
    harness.token = 'old'
    harness.pass(4_900)
    expect(harness.take(link, 'TOKEN')).toEqual([])
    harness.pass(200)
    const [refused] = harness.take(link, 'TOKEN')
    harness.error(link, refused!, 'TOKEN_EXPIRED')
    harness.token = 'fresh'
    harness.pass(5_100)
    expect(harness.take(link, 'TOKEN')[0]!.payload).toEqual({ token: 'fresh' })
    link.events.onClose(new RingsetError('TOKEN_EXPIRED'))
    harness.pass(1_000)
    expect(harness.dialed).toHaveLength(2)
    const next = harness.online()
    harness.pass(6_000)
    expect(harness.take(next, 'TOKEN')).toEqual([])
  })

  it('with a fixed token runs until the expiry, and then reports the reason', () => {
    const harness = new ClientHarness()
    const link = harness.online()
    link.events.onPacket(packet('TOKEN_EXPIRES', { withinMs: 30_000 }))
    expect(harness.take(link, 'TOKEN')).toEqual([])
    expect(harness.core.state).toBe('connected')
    link.events.onClose(new RingsetError('TOKEN_EXPIRED'))
    expect(harness.states.at(-1)).toEqual(['failed', 'TOKEN_EXPIRED'])
  })
})
