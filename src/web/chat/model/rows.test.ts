import type { ConversationItem, MessageItem } from '@ringset/sdk/internal/client'
import { describe, expect, it } from 'vitest'
import { loadLanguage } from '../language/language.ts'
import { eventText } from '../text/event-text.ts'
import { type Row, rowsOf } from './rows.ts'

const minuteMs = 60_000
const noonMs = new Date(2026, 2, 2, 12).getTime()

function message(msgid: number | undefined, from: string, minute: number, state = 'sent') {
  const atMs = noonMs + minute * minuteMs
  return {
    kind: 'message',
    key: `${minute}`,
    from,
    own: from === 'ann',
    atMs,
    msgid,
    state
  } as MessageItem
}

const short = (rows: readonly Row[]): string[] =>
  rows.map(row => {
    if (row.kind !== 'message') return row.kind
    const edges = `${row.startsSeries ? '[' : ''}${row.item.msgid ?? '-'}${row.endsSeries ? ']' : ''}`
    return row.marksState ? `${edges} ${row.item.state}` : edges
  })

describe('the rows of a conversation', () => {
  it('fold consecutive joins into one line, but not across a message, a leave or a day', async () => {
    await loadLanguage('en', [])
    const change = (action: string, from: string, uid: string, atMs = noonMs) =>
      ({
        kind: 'event',
        key: uid,
        atMs,
        event: { action, from, uids: [uid] }
      }) as unknown as ConversationItem
    const rows = rowsOf([
      change('add', '', 'bob'),
      change('join', 'ann', 'ann'),
      change('add', 'bob', 'cid'),
      message(4, 'bob', 0),
      change('add', 'bob', 'dora'),
      change('add', 'bob', 'eve'),
      change('leave', 'eve', 'eve'),
      change('add', '', 'fay'),
      change('join', 'gus', 'gus', noonMs + 1_440 * minuteMs)
    ])
    const lines = rows.flatMap(row =>
      row.kind === 'event' ? eventText(row.event, 'ann', uid => uid, 'Acme') : []
    )
    expect(lines).toEqual([
      'You, bob and cid joined',
      'bob added dora and eve',
      'eve left',
      'Acme added fay',
      'gus joined'
    ])
  })

  it('group the messages that a user sends within minutes, and separate days', () => {
    const messages = [
      message(1, 'bob', -24 * 60),
      message(2, 'bob', 0),
      message(3, 'bob', 1),
      message(4, 'bob', 30),
      message(5, 'cat', 31),
      message(6, 'ann', 32)
    ]
    expect(short(rowsOf(messages))).toEqual([
      'day',
      '[1]',
      'day',
      '[2',
      '3]',
      '[4]',
      '[5]',
      '[6] sent'
    ])
  })

  it("show the state of the user's own message where it changes, and at the end of a series", () => {
    const states = ['read', 'read', 'delivered', 'sent', 'waiting']
    const messages = [1, 2, 3, 4, undefined].map((msgid, i) =>
      message(msgid, 'ann', i / 10, states[i])
    )
    expect(short(rowsOf(messages))).toEqual([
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
    const rows = rowsOf(messages, 1)
    expect(short(rows)).toEqual(['day', '[1]', '[2] sent', 'unread', '[3]'])
  })
})
