import { RingsetError } from '@ringset/base'

const dayMs = 86_400_000

/**
 * Converts a local time in a time zone to an instant. It follows the `compatible` rule of Temporal
 * (TC39): a skipped time moves forward by the gap, and an ambiguous time resolves to its first
 * occurrence. Throws BAD_REQUEST.
 */
export function zonedTimeMs(localTime: string, timeZone: string): number {
  const shownMs = Date.parse(`${localTime}Z`)
  const isValid =
    /^\d{4}-\d\d-\d\dT\d\d:\d\d(:\d\d)?$/.test(localTime) &&
    new Date(shownMs).toJSON()?.startsWith(localTime)
  if (!isValid)
    throw new RingsetError('BAD_REQUEST', 'localTime must have the form 2027-03-28T09:00')
  const format = offsetFormat(timeZone)
  const offsetAt = (atMs: number): number => {
    const [, sign = '+', hours = 0, minutes = 0] =
      /GMT([+-])(\d+):(\d+)/.exec(format.format(atMs)) ?? []
    return Number(`${sign}1`) * (Number(hours) * 60 + Number(minutes)) * 60_000
  }
  const beforeMs = shownMs - offsetAt(shownMs - dayMs)
  const afterMs = shownMs - offsetAt(shownMs + dayMs)
  return [beforeMs, afterMs].find(atMs => atMs + offsetAt(atMs) === shownMs) ?? beforeMs
}

function offsetFormat(timeZone: string): Intl.DateTimeFormat {
  try {
    return new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' })
  } catch {
    throw new RingsetError('BAD_REQUEST', 'timeZone must be a name such as Europe/Berlin')
  }
}
