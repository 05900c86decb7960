const whole = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 })
const short = new Intl.NumberFormat('en-US', { notation: 'compact', maximumSignificantDigits: 3 })

export const number = (value: number): string => whole.format(value)
export const compact = (value: number): string => short.format(value)
export const percent = (share: number): string => `${Math.round(share * 100)}\u00a0%`

export function counted(value: number, one: string): string {
  return `${number(value)} ${one}${value === 1 ? '' : 's'}`
}

export function duration(ms: number): string {
  if (ms < 10) return `${Number(ms.toFixed(1))}\u00a0ms`
  if (ms < 1_000) return `${Math.round(ms)}\u00a0ms`
  if (ms < 60_000) return `${Number((ms / 1_000).toFixed(ms < 10_000 ? 1 : 0))}\u00a0s`
  if (ms < 3_600_000) return `${Math.round(ms / 60_000)}\u00a0min`
  return ms < 172_800_000
    ? `${Math.round(ms / 3_600_000)}\u00a0h`
    : `${Math.round(ms / 86_400_000)}\u00a0days`
}

export function bytes(value: number): string {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, value)) / 10))
  const unit = ['B', 'KiB', 'MiB', 'GiB', 'TiB'][power]
  return `${Number((value / 1_024 ** power).toPrecision(3))}\u00a0${unit}`
}

/** Formats a time in the browser's time zone. */
export function clock(atMs: number): string {
  return new Date(atMs).toLocaleTimeString('en-GB')
}

/** Formats a day in UTC, as `31 Mar 2027`, `31 Mar` or `Mar 2027`. */
export function utcDay(atMs: number, omitted?: 'year' | 'day'): string {
  const [, day, month, year] = new Date(atMs).toUTCString().split(' ')
  return [omitted !== 'day' && Number(day), month, omitted !== 'year' && year]
    .filter(Boolean)
    .join(' ')
}

/** Formats a time, with the date unless it is today. */
export function moment(atMs: number): string {
  const date = new Date(atMs)
  if (date.toDateString() === new Date().toDateString()) return clock(atMs)
  return date.toLocaleString('en-GB', { dateStyle: 'medium', timeStyle: 'short' })
}

/** Turns a server error into a sentence by capitalizing it and adding a period. */
export function sentence(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1) + (/[.!?]$/.test(text) ? '' : '.')
}
