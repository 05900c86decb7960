/** The time of each day in which a user gets no notifications. */
export interface QuietHours {
  /** Such as `22:00`. If `to` is earlier, it is on the next day. */
  readonly from: string
  readonly to: string
  /** An IANA name, such as `Europe/Berlin`. */
  readonly timeZone: string
}

/** By time zone. Entry points store canonical names, so there are few. */
const formats = new Map<string, Intl.DateTimeFormat>()

export function isQuiet({ from, to, timeZone }: QuietHours, atMs: number): boolean {
  try {
    if (!formats.has(timeZone))
      formats.set(timeZone, new Intl.DateTimeFormat('en-GB', { timeZone, timeStyle: 'short' }))
  } catch {
    // The zone is newer than this runtime.
    return false
  }
  const time = formats.get(timeZone)!.format(atMs)
  return from <= to ? from <= time && time < to : from <= time || time < to
}
