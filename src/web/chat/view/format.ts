import { computed, signal } from '@preact/signals'
import { locale, t } from '../language/language.ts'

function dateFormat(options: Intl.DateTimeFormatOptions): (atMs: number) => string {
  const format = computed(() => new Intl.DateTimeFormat(locale.value, options))
  return atMs => format.value.format(atMs)
}

const time = dateFormat({ timeStyle: 'short' })
const weekday = dateFormat({ weekday: 'long' })
const date = dateFormat({ weekday: 'long', day: 'numeric', month: 'long' })
const dateOfYear = dateFormat({ dateStyle: 'long' })
const shortDate = dateFormat({ day: 'numeric', month: 'short' })
const shortDateOfYear = dateFormat({ dateStyle: 'short' })

const dayMs = 24 * 3_600_000

/** The start of today. It is polled, since sleep or a zone change would break a midnight timer. */
const today = signal(startOfDay(Date.now()))
setInterval(() => {
  today.value = startOfDay(Date.now())
}, 10_000)

export function countText(value: number): string {
  return value.toLocaleString(locale.value)
}

/** Formats the end of a mute: "14:30", "2 Mar". Undefined if it is more than a year away. */
export function untilText(untilMs: number): string | undefined {
  const leftMs = untilMs - Date.now()
  if (leftMs > 365 * dayMs) return undefined
  return leftMs < dayMs ? time(untilMs) : shortDate(untilMs)
}

export function timeText(atMs: number): string {
  return time(atMs)
}

/** Formats a day heading: "Today", "Yesterday", "Monday, 2 March". */
export function dayText(atMs: number, nowMs: number): string {
  const days = daysBetween(atMs, nowMs)
  if (days <= 0) return t.common.today
  if (days === 1) return t.common.yesterday
  if (days < 7) return weekday(atMs)
  return isSameYear(atMs, nowMs) ? date(atMs) : dateOfYear(atMs)
}

/** Formats a compact timestamp for a list: a time, "Yesterday", "Monday" or "2 Mar". */
export function agoText(atMs: number, nowMs: number): string {
  const days = daysBetween(atMs, nowMs)
  if (days <= 0) return timeText(atMs)
  if (days < 7) return dayText(atMs, nowMs)
  return isSameYear(atMs, nowMs) ? shortDate(atMs) : shortDateOfYear(atMs)
}

/** Counts calendar days. A day with a daylight saving transition has 23 or 25 hours. */
function daysBetween(fromMs: number, toMs: number): number {
  // Subscribe to `today`, so that views showing the result re-render when the day changes.
  void today.value
  return Math.round((startOfDay(toMs) - startOfDay(fromMs)) / dayMs)
}

function startOfDay(atMs: number): number {
  return new Date(atMs).setHours(0, 0, 0, 0)
}

function isSameYear(aMs: number, bMs: number): boolean {
  return new Date(aMs).getFullYear() === new Date(bMs).getFullYear()
}
