import { grouped } from '@ringset/base'
import type { ApiResponse } from '@ringset/net/rpc'
import { bytesText, tableLines } from '@ringset/operations/terminal'

const titles = [
  'day (UTC)',
  'active',
  'weekly',
  'monthly',
  'new',
  'messages',
  'peak',
  'database',
  'files'
]

/** The output of `ringset status --daily`. */
export function statisticsLines({
  days,
  activeUsersError
}: ApiResponse<'getStatistics'>): string[] {
  if (days.length === 0) {
    return ['There are no statistics for these days. A set saves its statistics once a minute.']
  }
  const shown = (format: (value: number) => string) => (value: number | undefined) =>
    value === undefined ? '-' : format(value)
  const rows = days.map(day => {
    const users = [day.dailyActiveUsers, day.weeklyActiveUsers, day.monthlyActiveUsers]
    return [
      `${day.date}${day.isPartial ? '*' : ''}`,
      ...[...users, day.newUsers, day.messages, day.peakConnections].map(shown(grouped)),
      ...[day.databaseBytes, day.fileBytes].map(shown(bytesText))
    ]
  })
  const error = `${(100 * activeUsersError).toFixed(1)} %`
  return [
    ...tableLines(titles, rows),
    '',
    'active, weekly, monthly: users who were connected in the last 1, 7 and 30 days.',
    `These are estimates with a standard error of ${error}.`,
    'new: first connected with a conversation. peak: simultaneous connections.',
    'database: one replica, without up to 16 MiB of recent writes.',
    '* The day has not ended, or some of its data is missing. - means unknown.'
  ]
}
