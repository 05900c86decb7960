import { expect, it } from 'vitest'
import { settingOf } from './settings.ts'

it.each([
  ['retention.maxAgeMs', '90d', 7_776_000_000],
  ['retention.maxAgeMs', '1.5 h', 5_400_000],
  ['limits.bodyBytes', '16KiB', 16_384],
  [
    'retention.tenants',
    [{ tenant: 'a', maxAgeMs: '2s' }],
    [{ tenant: 'a', maxAgeMs: 2_000, maxCount: 0 }]
  ]
])('%s stores %j as numbers', (name, written, value) => {
  expect(JSON.parse(settingOf(name, JSON.stringify(written)).json)).toEqual(value)
})

it.each(['6M', '90MiB', '-1d', '0.1ms', '999y', '1constructor', 'd'])('%s is no age', text => {
  expect(() => settingOf('retention.maxAgeMs', JSON.stringify(text))).toThrow(/must be/)
})
