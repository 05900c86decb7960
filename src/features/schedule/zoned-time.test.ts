import { expect, it } from 'vitest'
import { zonedTimeMs } from './zoned-time.ts'

it.each([
  ['2027-03-27T09:00', 'Europe/Berlin', '2027-03-27T08:00'],
  ['2027-03-28T09:00', 'Europe/Berlin', '2027-03-28T07:00'],
  ['2027-03-28T02:30', 'Europe/Berlin', '2027-03-28T01:30'],
  ['2027-10-31T02:30', 'Europe/Berlin', '2027-10-31T00:30'],
  ['2027-11-07T09:00', 'America/St_Johns', '2027-11-07T12:30'],
  ['2027-10-03T02:15', 'Australia/Lord_Howe', '2027-10-02T15:45'],
  ['2027-01-01T00:00:00', 'UTC', '2027-01-01T00:00']
])('%s in %s is %s UTC', (localTime, zone, utc) => {
  expect(zonedTimeMs(localTime, zone)).toBe(Date.parse(`${utc}Z`))
})

it.each([
  ['2027-02-30T09:00', 'UTC'],
  ['2027-13-01T09:00', 'UTC'],
  ['2027-03-01', 'UTC'],
  ['2027-03-01T09:00', 'Mars/Olympus']
])('refuses %s in %s', (localTime, zone) => {
  expect(() => zonedTimeMs(localTime, zone)).toThrow(
    expect.objectContaining({ code: 'BAD_REQUEST' })
  )
})
