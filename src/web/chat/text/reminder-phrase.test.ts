import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { parseReminder } from './reminder-phrase.ts'

beforeAll(() => void vi.stubEnv('TZ', 'Europe/Berlin'))
afterAll(() => void vi.unstubAllEnvs())

/** Saturday, 10:30 in Berlin. Daylight saving time starts that night. */
const now = new Date('2027-03-27T09:30Z')

it.each([
  ['me tomorrow at 9 to call Bob', '03-28T07:00', 'call Bob'],
  ['me to call Bob tomorrow at 9', '03-28T07:00', 'call Bob'],
  ['me tomorrow to march', '03-28T07:00', 'march'],
  ['me on Monday at 14:15 to plan Friday', '03-29T12:15', 'plan Friday'],
  ['me to plan Friday on Monday', '03-29T07:00', 'plan Friday'],
  ['me in 20 minutes that the tea is ready', '03-27T09:50', 'the tea is ready'],
  ['me in 24 hours to look', '03-28T09:30', 'look'],
  ['me in 3 days to look', '03-30T07:00', 'look'],
  ['me at 3 to leave', '03-27T14:00', 'leave'],
  ['me at 3am to leave', '03-28T01:00', 'leave'],
  ['me at 9 to leave', '03-28T07:00', 'leave'],
  ['me tomorrow evening to cook', '03-28T18:00', 'cook'],
  ['me tomorrow at 9 to email 王芳', '03-28T07:00', 'email 王芳'],
  ['我明天上午9点开会', '03-28T07:00', '开会'],
  ['明天下午三点半，给王芳打电话', '03-28T13:30', '给王芳打电话'],
  ['我 20分钟后 喝水', '03-27T09:50', '喝水'],
  ['我明天交报告', '03-28T07:00', '交报告'],
  ['me to buy 2 apples', undefined, 'buy 2 apples'],
  ['me to ask about the Monday report', undefined, 'ask about the Monday report'],
  ['me on the 15th at 10am to pay', '04-15T08:00', 'pay'],
  ['me to pay on the 31st', '03-31T07:00', 'pay'],
  ['me on the 15th of May to pay', '05-15T07:00', 'pay'],
  ['me 05.04.2027 to pay', '04-05T07:00', 'pay'],
  ['me tomorrow to send the weekly report', '03-28T07:00', 'send the weekly report'],
  ['明天中午1点开会', '03-28T11:00', '开会'],
  ['明天中午12点开会', '03-28T10:00', '开会'],
  ['明天晚上12点睡觉', '03-28T22:00', '睡觉'],
  ['后天3点开会', '03-29T13:00', '开会'],
  ['me tomorrow to call Bob at 3pm', undefined, 'tomorrow to call Bob at 3pm'],
  ['me to pay at the end of next month', '04-30T07:00', 'pay'],
  ['me to pay on the 32nd at 10am', undefined, 'pay on the 32nd at 10am'],
  ['', undefined, '']
])('/remind %s', (phrase, time, text) => {
  const { atMs, ...rest } = parseReminder(phrase, now, 'en-US')
  expect({ time: atMs && new Date(atMs).toISOString().slice(5, 16), ...rest }).toEqual({
    time,
    text
  })
})

it.each([
  ['05/04/2027', 'en-US', '05-04'],
  ['05/04/2027', 'de-DE', '04-05'],
  ['tomorrow', 'en-GB', '02-01'],
  ['in 1 month', 'en-US', '02-28'],
  ['next month', 'en-US', '02-28'],
  ['in 2 months', 'en-US', '03-31'],
  ['in 3 months', 'en-GB', '04-30'],
  ['1个月后', 'zh-CN', '02-28']
])('on 31 January, %s in %s is %s', (phrase, locale, day) => {
  const { atMs } = parseReminder(phrase, new Date('2027-01-31T09:30Z'), locale)
  expect(new Date(atMs!).toISOString().slice(5, 10)).toBe(day)
})

it.each([
  'me to plan every Monday at 9',
  'me daily at 9 to plan',
  'me biweekly Friday plan',
  'me fortnightly on Friday to plan',
  'me daily 9am plan',
  'me on Mondays to plan',
  'me every 2 weeks to plan',
  '每周一9点开会'
])('%s asks for a recurrence', phrase => {
  expect(parseReminder(phrase, now, 'en-US')).toMatchObject({ atMs: undefined, isRecurring: true })
})
