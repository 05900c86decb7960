import { expect, it } from 'vitest'
import { networkOf } from './network-of.ts'

it('an IPv6 network of 64 bits counts as one client', () => {
  expect(networkOf('10.1.2.3')).toBe('10.1.2.3')
  expect(networkOf('::ffff:10.1.2.3')).toBe('10.1.2.3')
  expect(networkOf('::1')).toBe('0:0:0:0::/64')
  expect(networkOf('2001:db8:1:2:3::9')).toBe('2001:db8:1:2::/64')
  expect(networkOf('2001:db8::5')).toBe('2001:db8:0:0::/64')
  expect(networkOf('fe80::')).toBe('fe80:0:0:0::/64')
  expect(networkOf('fe80::1%eth0')).toBe('fe80:0:0:0::/64')
})

it.each(['x'.repeat(16_000), '1:'.repeat(8_000), '1:1:1:1:1:1:1:1:1::1', ''])(
  'a forged address has a short key (%#)',
  address => expect(networkOf(address).length).toBeLessThan(50)
)
