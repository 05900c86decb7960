import { expect, it } from 'vitest'
import { isQuiet } from './quiet-hours.ts'

it.each([
  ['01-10T20:59', false],
  ['01-10T21:00', true],
  ['01-10T23:30', true],
  ['01-10T06:00', false],
  ['07-10T20:00', true]
])('quiet hours follow their time zone: %s', (time, expected) => {
  expect(
    isQuiet({ from: '22:00', to: '07:00', timeZone: 'Europe/Berlin' }, Date.parse(`2026-${time}Z`))
  ).toBe(expected)
})

it.each([
  ['01-09T22:59', false],
  ['01-09T23:00', true],
  ['01-11T22:59', true],
  ['01-11T23:00', false]
])('a quiet weekend begins and ends at the local midnight: %s', (time, expected) => {
  const weekend = {
    from: '00:00',
    to: '00:00',
    timeZone: 'Europe/Berlin',
    days: ['sat', 'sun']
  } as const
  expect(isQuiet(weekend, Date.parse(`2026-${time}Z`))).toBe(expected)
})
