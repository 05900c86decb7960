import { describe, expect, it } from 'vitest'
import { type Row, rowsOf, type ShownMessage } from './rows.ts'

const minuteMs = 60_000
const noonMs = new Date(2026, 2, 2, 12).getTime()

function message(msgid: number | undefined, from: string, minute: number): ShownMessage {
  const atMs = noonMs + minute * minuteMs
  const key = `${msgid ?? 'unsent'} ${minute}`
  return { key, own: from === 'ann', type: 'text', text: '', atMs, msgid, error: undefined }
}

const short = (rows: readonly Row[]): string[] =>
  rows.map(row => {
    if (row.kind !== 'message') return row.kind
    const edges = `${row.startsGroup ? '[' : ''}${row.message.msgid ?? '-'}${row.endsGroup ? ']' : ''}`
    return row.marksState ? `${edges} ${row.state}` : edges
  })

describe('the rows of a conversation', () => {
  it('group the messages that a user sends within minutes, and separate days', () => {
    const messages = [
      message(1, 'bob', -24 * 60),
      message(2, 'bob', 0),
      message(3, 'bob', 1),
      message(4, 'bob', 30),
      message(5, 'ann', 31)
    ]
    expect(short(rowsOf(messages, { deliveredTo: 0, readTo: 0 }))).toEqual([
      'day',
      '[1]',
      'day',
      '[2',
      '3]',
      '[4]',
      '[5] sent'
    ])
  })

  it('show the state of an own message where it changes, and at the end of a group', () => {
    const messages = [1, 2, 3, 4, undefined].map((msgid, i) => message(msgid, 'ann', i / 10))
    expect(short(rowsOf(messages, { deliveredTo: 3, readTo: 2 }))).toEqual([
      'day',
      '[1',
      '2 read',
      '3 delivered',
      '4 sent',
      '-] waiting'
    ])
  })

  it('mark the first unread message of the other user', () => {
    const messages = [message(1, 'bob', 0), message(2, 'ann', 1), message(3, 'bob', 2)]
    const rows = rowsOf(messages, { deliveredTo: 2, readTo: 2 }, 1)
    expect(short(rows)).toEqual(['day', '[1]', '[2] read', 'unread', '[3]'])
  })
})
