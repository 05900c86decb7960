export const weekdays = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun'] as const
export type Weekday = (typeof weekdays)[number]

/** The periods in which a user gets no notifications. */
export interface QuietHours {
  /**
   * The start time, such as `22:00`. If `to` is earlier, the period ends on the next day. If the
   * two are equal, only `days` applies.
   */
  readonly from: string
  readonly to: string
  /** An IANA name, such as `Europe/Berlin`. */
  readonly timeZone: string
  /** Days that are quiet all day, such as `['sat', 'sun']`. */
  readonly days?: readonly Weekday[] | undefined
  /** If not set, the chat page updates `timeZone` to match the device in use. */
  readonly keepsTimeZone?: boolean | undefined
}

const shownParts = {
  weekday: 'short',
  hour: '2-digit',
  minute: '2-digit',
  hourCycle: 'h23'
} as const
/** Formatter cache by time zone. It stays small because entry points store canonical names. */
const formats = new Map<string, Intl.DateTimeFormat>()

export function isQuiet({ from, to, timeZone, days }: QuietHours, atMs: number): boolean {
  try {
    if (!formats.has(timeZone))
      formats.set(timeZone, new Intl.DateTimeFormat('en-GB', { timeZone, ...shownParts }))
  } catch {
    // This runtime is too old to know the time zone.
    return false
  }
  const parts = formats.get(timeZone)!.formatToParts(atMs)
  const { weekday, hour, minute } = Object.fromEntries(parts.map(part => [part.type, part.value]))
  if (days?.includes(weekday!.toLowerCase() as Weekday)) return true
  const time = `${hour}:${minute}`
  return from <= to ? from <= time && time < to : from <= time || time < to
}
