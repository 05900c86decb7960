// biome-ignore-all lint/style/noRestrictedGlobals: only the calendar is used, not the clock.
import { parseQuantity, timeUnits } from '../units.ts'
import { trimmed, Unreadable } from './unreadable.ts'

/** What a field means by the parts that a time leaves out. */
export interface TimeMeaning {
  readonly nowMs: number
  /** Whether a date alone is the start or the end of that day. Default: the start. */
  readonly day?: 'start' | 'end'
  /** Whether a duration such as `2h` lies before or after now. Default: before. */
  readonly duration?: 'ago' | 'ahead'
  /** The zone of a time without one. Default: UTC. Pages use `device`, in which they show times. */
  readonly zone?: 'utc' | 'device'
}

const forms = 'expected a time such as 2027-03-31, 2027-03-31T17:00, 2027-03-31T17:00+02:00 or 2h'
/** ISO 8601. It matches the longest valid prefix, so that an error can point at the rest. */
const iso =
  /^(\d{4})-(\d\d)-(\d\d)(?:(?:T| +)(\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)?)?(?: ?(Z|UTC|[+-]\d\d:?\d\d))?/di
const fieldNames = ['year', 'month', 'day', 'hour', 'minute', 'second']

/**
 * Reads an ISO 8601 date or time, `now`, or a duration, and returns milliseconds since 1970. Forms
 * such as 01/02/2027 are refused, because countries disagree about them. Throws Unreadable.
 */
export function readTime(typed: string, meaning: TimeMeaning): number {
  const [text, offset] = trimmed(typed)
  const durationMs = text.toLowerCase() === 'now' ? 0 : (parseQuantity(text, timeUnits) ?? -1)
  if (durationMs >= 0) {
    const atMs = meaning.nowMs + (meaning.duration === 'ahead' ? durationMs : -durationMs)
    if (atMs < Date.UTC(10_000, 0)) return Math.max(Math.floor(atMs), 0)
    throw new Unreadable('the duration is too long', offset)
  }
  const found = iso.exec(text)
  if (found?.[0] !== text) throw new Unreadable(forms, offset + (found?.[0].length ?? 0))
  const fields = found.slice(1, 7).map(field => Number(field ?? 0))
  const [year = 0, month = 0, day = 0, hour = 0, minute = 0, second = 0] = fields
  const lastDay = new Date(Date.UTC(year, month, 0)).getUTCDate()
  const wrong = [year < 1970, month < 1 || month > 12, day < 1 || day > lastDay]
    .concat(hour > 23, minute > 59, second > 59)
    .indexOf(true)
  const startOf = (group: number): number => offset + found.indices![group]![0]
  if (wrong >= 0)
    throw new Unreadable(`the ${fieldNames[wrong]} is out of range`, startOf(wrong + 1))
  const ms = Number((found[7] ?? '').padEnd(3, '0').slice(0, 3))
  const laterDays = found[4] === undefined && meaning.day === 'end' ? 1 : 0
  const parts = [year, month - 1, day + laterDays, hour, minute, second, ms] as const
  const zone = found[8]
  if (zone === undefined && meaning.zone === 'device') return Math.max(+new Date(...parts), 0)
  const [, sign = '+', hours = 0, minutes = 0] = /([+-])(\d\d):?(\d\d)/.exec(zone ?? '') ?? []
  if (+hours > 14 || +minutes > 59) throw new Unreadable('the offset is out of range', startOf(8))
  return Math.max(Date.UTC(...parts) - Number(`${sign}1`) * (+hours * 60 + +minutes) * 60_000, 0)
}
