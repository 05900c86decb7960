import { realClock } from '@ringset/test/support/peer-network-harness.ts'
import { expect, it } from 'vitest'
import { defaultClientLimits } from './client-limits.ts'
import { ClientOrigins } from './client-origins.ts'

function originsWith(limits: Partial<typeof defaultClientLimits>) {
  const time = { nowMs: 0 }
  const clock = { ...realClock, nowMs: () => time.nowMs }
  return { time, origins: new ClientOrigins({ ...defaultClientLimits, ...limits }, clock) }
}

it('an address opens connections at a limited rate, without an effect on other addresses', () => {
  const { time, origins } = originsWith({ connectionsPerSecondPerAddress: 10 })
  const open = (address: string) => origins.enter(address) !== undefined
  const count = (address: string) =>
    Array.from({ length: 100 }, () => open(address)).filter(Boolean)
  expect(count('10.0.0.1').length).toBe(20)
  expect(count('::ffff:10.0.0.1').length).toBe(0)
  expect(count('10.0.0.2').length).toBe(20)
  time.nowMs = 1_000
  expect(count('10.0.0.1').length).toBe(10)
})

it('an address has a limited number of connections; an IPv6 network of 64 bits is one address', () => {
  const { origins } = originsWith({ connectionsPerAddress: 2 })
  const first = origins.enter('2001:db8::1')!
  expect(origins.enter('2001:db8::2')).toBe(first)
  expect(origins.enter('2001:db8::3')).toBe(undefined)
  expect(origins.enter('2001:db8:0:1::1')).toBeDefined()
  origins.leave(first)
  expect(origins.enter('2001:db8::3')).toBe(first)
})

it('exempt networks have no limit', () => {
  const limits = { connectionsPerAddress: 1, connectionsPerSecondPerAddress: 1 }
  const { origins } = originsWith({ ...limits, exemptNetworks: ['10.0.0.0/8', '::1'] })
  for (const address of ['10.1.2.3', '::ffff:10.1.2.3', '::1']) {
    for (let i = 0; i < 10; i++) expect(origins.enter(address), address).toBeDefined()
  }
  expect(origins.enter('11.0.0.1')).toBeDefined()
  expect(origins.enter('11.0.0.1')).toBe(undefined)
})

it.each([
  ['a direct client, who cannot name another', '192.0.2.1', '192.0.2.2', '192.0.2.1'],
  [
    'the client of a proxy, not a forged earlier one',
    '10.0.0.1',
    '192.0.2.9, 192.0.2.2',
    '192.0.2.2'
  ],
  ['the client of two proxies', '10.0.0.1', '[2001:DB8:0::1]:80, 10.0.0.2', '2001:db8::1'],
  ['a proxy that names no address', '10.0.0.1', '192.0.2.2, unknown', '10.0.0.1']
])('a request counts for %s', (_, peer, forwardedFor, client) => {
  const { origins } = originsWith({ exemptNetworks: ['10.0.0.0/8'] })
  expect(origins.clientOf(peer, { headers: { 'x-forwarded-for': forwardedFor } })).toBe(client)
})
