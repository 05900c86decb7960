import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { parseReminder } from './reminder-phrase.ts'

beforeAll(() => void vi.stubEnv('TZ', 'Europe/Berlin'))
afterAll(() => void vi.unstubAllEnvs())

/** Saturday, 10:30 in Berlin. Its clocks go forward in the next night. */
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
  ['', undefined, '']
])('/remind %s', (phrase, time, text) => {
  const { atMs, ...rest } = parseReminder(phrase, now)
  expect({ time: atMs && new Date(atMs).toISOString().slice(5, 16), ...rest }).toEqual({
    time,
    text
  })
})
