import { casual as american, GB as british, type ParsedResult, type Parser } from 'chrono-node/en'
import { casual as chinese } from 'chrono-node/zh'

/** The default hour when only a day is given. */
const morningHour = 9
/** Without “am”, an hour below this one is taken to mean the afternoon. */
const earliestHour = 7
const partOfDay = /morning|noon|evening|night|[早午晚夜晨]/i
const isChinese = (text: string): boolean => /[\p{sc=Han}]/u.test(text)

const repetition =
  /\b(?:(?:every|each)\s+(?:other\s+|\d+\w*\s+)?(?:\w*day|week|month|year|quarter|hour|min|morning|afternoon|evening|night|mon|tue|wed|thu|fri|sat|sun|\d)|everyday|(?:mon|tues|wednes|thurs|fri|satur|sun|week)days|weekends|(?:daily|nightly|weekly|biweekly|fortnightly|(?:bi)?monthly|quarterly|yearly|hourly|annually)(?=\s+(?:at|on|to|from|starting|(?:mon|tues|wednes|thurs|fri|satur|sun)day)\b|\s+\d+(?::|\s*[ap]m)|\W*$))|每[个個隔逢]?[\d一二两三四五六十半]*[个個]?[天日周週月年晚早星礼禮小分工]|工作日|天天/i
/** Matches a leftover piece of a time expression at the end of the text before the parsed time. */
const danglingBefore =
  /(?:\d(?:st|nd|rd|th)?|\b(?:before|after|until|of|next|last|this|past|half|quarter|from|or|and|week|weekend|month)|[月号號周週年底末初下大每])[\s,，]*$/i
/** Like `danglingBefore`, for the start of a text that follows the time. */
const danglingAfter =
  /^[\s,，]*(?:[\d./:-]|(?:at|on|in|of|before|after|next|and|or|from|week|ago)\b|[点點半号號底]|[一三]刻|[一二两三四五六七八九十]+[点點号號分])/i

/** The parsed arguments of `/remind`. */
export interface ReminderPhrase {
  /** The time in the phrase. Undefined if there is none, or if it was only partly understood. */
  readonly atMs: number | undefined
  readonly text: string
  /** Set if the phrase asks for a recurring reminder, which is not supported. */
  readonly isRecurring?: true
}

/**
 * Divides a phrase such as “me tomorrow at 9 to call Bob” or “我明天上午9点开会” into a time
 * in the zone of this device, and a text. The time begins or ends the phrase.
 * @param locale decides whether 05/04 is in May or in April.
 */
export function parseReminder(phrase: string, now: Date, locale: string): ReminderPhrase {
  const rest = phrase.trim().replace(/^(me\b|我)\s*/i, '')
  const unknown = { atMs: undefined, text: withoutLink(rest) }
  if (repetition.test(rest)) return { ...unknown, isRecurring: true }
  // Parse only the part before the text, because the library would mistake “9 to March” for a
  // range.
  const head = /^(?!to\s)(.+?)\s(?:to|that|about)\s/is.exec(rest)?.[1] ?? rest
  const first = timesIn(head, now, locale).find(({ index }) =>
    /^(on|at|在|于)?\s*(the\s+)?$/i.test(rest.slice(0, index))
  )
  const last = timesIn(rest, now, locale).find(found => /^[\s.!。！]*$/.test(after(rest, found)))
  const found = first ?? last
  if (found === undefined || found.end) return unknown
  const text = first
    ? after(rest, first)
    : rest.slice(0, found.index).replace(/\s(on|at)(\sthe)?\s*$/i, '')
  // Detect a time that is split around the text, as in “tomorrow to call Bob at 3”.
  const isSplit =
    first &&
    last &&
    last.index > first.index + first.text.length &&
    last.start.isCertain('hour') &&
    !first.start.isCertain('hour')
  if (isSplit || (first ? danglingAfter : danglingBefore).test(text)) return unknown
  return { atMs: timeOf(found, now), text: withoutLink(text) }
}

const dayOf = (date: Date) => ({
  year: date.getFullYear(),
  month: date.getMonth() + 1,
  day: date.getDate()
})

/** “The 15th” is the next day with that number. The library recognizes it only with a month. */
const dayOfMonth: Parser = {
  pattern: () => /\b(?:on )?the (\d\d?)(?:st|nd|rd|th)(?=\s+at\b|\W*$)/i,
  extract({ refDate: now }, [, digits]) {
    const day = Number(digits)
    const next = [0, 1, 2]
      .map(months => new Date(now.getFullYear(), now.getMonth() + months, day, 23, 59))
      .find(date => date.getDate() === day && date > now)
    return next ? dayOf(next) : null
  }
}

function timesIn(text: string, now: Date, locale: string): ParsedResult[] {
  const order = new Intl.DateTimeFormat(locale).formatToParts(now).map(({ type }) => type)
  // No locale puts the month first in a date with dots.
  const isDayFirst = order.indexOf('day') < order.indexOf('month') || /\b\d\d?\.\d\d?\./.test(text)
  const english = (isDayFirst ? british : american).clone()
  english.parsers.push(dayOfMonth)
  const parsers = isChinese(text) ? [chinese, english] : [english]
  return parsers.flatMap(parser => parser.parse(text, now, { forwardDate: true }))
}

const after = (phrase: string, { index, text }: ParsedResult): string =>
  phrase.slice(index + text.length)

/** Removes the words and punctuation that join the time and the text. */
const withoutLink = (text: string): string =>
  text.replace(/^[\s,:，：]*((to|that|about)\s|提醒我)?/i, '').trim()

/** Builds the timestamp with `Date`, which applies that day's UTC offset rather than today's. */
function timeOf({ start, text }: ParsedResult, now: Date): number {
  // Use the result as is for a duration such as “in 2 hours”, or a time with a zone.
  if (start.isCertain('hour') && start.isCertain('timezoneOffset')) return start.date().getTime()
  const [year, month, parsedDay, hour, minute] = (
    ['year', 'month', 'day', 'hour', 'minute'] as const
  ).map(name => start.get(name)!) as [number, number, number, number, number]
  // The library lets 31 January plus a month overflow into March. Day 0 is the end of February.
  const addsMonths =
    /month|year|[个個]月|年[后後]/i.test(text) &&
    !/day|week|start|begin|first|\dst|[天号號日初]/i.test(text)
  const day = addsMonths && now.getDate() > 28 && parsedDay <= 3 ? 0 : parsedDay
  if (!start.isCertain('hour')) {
    return new Date(year, month - 1, day, partOfDay.test(text) ? hour : morningHour).getTime()
  }
  const meantHour = hourMeant(hour, text, start.isCertain('meridiem'))
  const today = new Date(now.getFullYear(), now.getMonth(), now.getDate(), meantHour, minute)
  const namesDay = start.isCertain('day') || start.isCertain('weekday')
  return (
    !namesDay && today > now ? today : new Date(year, month - 1, day, meantHour, minute)
  ).getTime()
}

/** The hour on a 24-hour clock. Values of 24 and above fall in the night after the given day. */
function hourMeant(hour: number, text: string, hasMeridiem: boolean): number {
  if (/中午/.test(text) && hour < earliestHour) return hour + 12
  if (/\b(to)?night|晚/i.test(text) && hour % 12 < 5) return 24 + (hour % 12)
  const isStated = hasMeridiem || partOfDay.test(text) || /\b0\d:|[后後]$/.test(text)
  return !isStated && hour > 0 && hour < earliestHour ? hour + 12 : hour
}
