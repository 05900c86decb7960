/* The value of a date field, such as `2027-03-31`, in the time zone of the device. */

import { readTime } from '@ringset/base/input'

/** Returns midnight at the end of `day`, or 0 if the field is empty. */
export function endOfDay(day: string): number {
  return day === '' ? 0 : readTime(day, { nowMs: Date.now(), day: 'end', zone: 'device' })
}

export function dayOf(atMs: number): string {
  const offsetMs = new Date(atMs).getTimezoneOffset() * 60_000
  return new Date(atMs - offsetMs).toISOString().slice(0, 10)
}
