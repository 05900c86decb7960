import { casual as english, type ParsedResult } from 'chrono-node/en'
import { casual as chinese } from 'chrono-node/zh'

/** The hour of a day that is named without a time. */
const morningHour = 9
/** Without “am”, people mean the afternoon by an hour below this one. */
const earliestHour = 7
const partOfDay = /morning|noon|evening|night|[早午晚夜晨]/i
const isChinese = (text: string): boolean => /[\p{sc=Han}]/u.test(text)

/** What follows `/remind`. */
export interface ReminderPhrase {
  /** The time that the phrase names. Undefined if it has no single time. */
  readonly atMs: number | undefined
  readonly text: string
}

/**
 * Divides a phrase such as “me tomorrow at 9 to call Bob” or “我明天上午9点开会” into a time
 * in the zone of this device, and a text. The time begins or ends the phrase.
 */
export function parseReminder(phrase: string, now: Date): ReminderPhrase {
  const rest = phrase.trim().replace(/^(me\b|我)\s*/i, '')
  // The library would take “9 to March” for a range.
  const head = /^(?!to\s)(.+?)\s(?:to|that|about)\s/is.exec(rest)?.[1] ?? rest
  const first = timesIn(head, now).find(({ index }) =>
    /^(on|at|在|于)?\s*$/i.test(rest.slice(0, index))
  )
  const last = timesIn(rest, now).find(found => /^[\s.!。！]*$/.test(after(rest, found)))
  const found = first ?? last
  if (found === undefined || found.end) return { atMs: undefined, text: withoutLink(rest) }
  const text = first ? after(rest, first) : rest.slice(0, found.index).replace(/\s(on|at)\s*$/i, '')
  return { atMs: timeOf(found, now), text: withoutLink(text) }
}

function timesIn(text: string, now: Date): ParsedResult[] {
  const parsers = isChinese(text) ? [chinese, english] : [english]
  return parsers.flatMap(parser => parser.parse(text, now, { forwardDate: true }))
}

const after = (phrase: string, { index, text }: ParsedResult): string =>
  phrase.slice(index + text.length)

/** Removes the words and signs that join the time and the text. */
const withoutLink = (text: string): string =>
  text.replace(/^[\s,:，：]*((to|that|about)\s|提醒我)?/i, '').trim()

/** `Date` applies the offset of the named day, which may differ from that of today. */
function timeOf({ start, text }: ParsedResult, now: Date): number {
  // A duration such as “in 2 hours”, or a time with a zone.
  if (start.isCertain('hour') && start.isCertain('timezoneOffset')) return start.date().getTime()
  const [year, month, day, hour, minute] = (
    ['year', 'month', 'day', 'hour', 'minute'] as const
  ).map(name => start.get(name)!) as [number, number, number, number, number]
  if (!start.isCertain('hour')) {
    return new Date(year, month - 1, day, partOfDay.test(text) ? hour : morningHour).getTime()
  }
  const isStated = start.isCertain('meridiem') || partOfDay.test(text) || /\b0\d:|后|後/.test(text)
  const meantHour = !isStated && hour > 0 && hour < earliestHour ? hour + 12 : hour
  const today = new Date(now.getFullYear(), now.getMonth(), now.getDate(), meantHour, minute)
  const namesDay = start.isCertain('day') || start.isCertain('weekday')
  return (
    !namesDay && today > now ? today : new Date(year, month - 1, day, meantHour, minute)
  ).getTime()
}
