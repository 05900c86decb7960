import { at, red } from '@ringset/test/support/history-lines.ts'
import { describe, expect, it } from 'vitest'
import { judge } from './check.ts'
import type { HistoryLine } from './history.ts'

const session = 'p2p/a/b'

/** Messages 1 to 4 are sent by a, b, a and a. */
const messages = ['a', 'b', 'a', 'a'].flatMap((uid, i) => {
  const value = { uid, deviceId: 'd', clientMsgId: i + 1 }
  const line = { process: `${uid}/d`, f: 'send', key: session } as const
  return [
    { ...line, type: 'invoke', value } as const,
    { ...line, type: 'ok', value: { msgid: i + 1, duplicate: false } } as const
  ]
})

const state = { session, latest: 4, unread: 0, readTo: 0, peerReadTo: 0, peerDeliveredTo: 0 }

type Lines = Parameters<typeof at>

/** b reads up to `msgid` and gets `answer`. */
function read(msgid: number, answer: Partial<typeof state>): Lines {
  const line = { process: 'b#1', f: 'read', key: session } as const
  return [
    { ...line, type: 'invoke', value: { uid: 'b', msgid } },
    { ...line, type: 'ok', value: { ...state, ...answer } }
  ]
}

/** The conversation list of a user. */
function list(uid: string, settled: boolean, ...conversations: Partial<typeof state>[]): Lines {
  const line = { process: `${uid}#2`, f: 'conversations', key: uid } as const
  const value = {
    conversations: conversations.map(conversation => ({ ...state, ...conversation }))
  }
  return [
    { ...line, type: 'invoke', value: { settled } },
    { ...line, type: 'ok', value }
  ]
}

const failed = (...lines: Lines): string[] => red(judge(at(...messages, ...lines) as HistoryLine[]))

describe('the check of read states', () => {
  const first = read(1, { readTo: 1, unread: 2 })
  const settled = [
    ...list('b', true, { readTo: 1, unread: 2 }),
    ...list('a', true, { readTo: 0, unread: 1, peerReadTo: 1, peerDeliveredTo: 1 })
  ]

  it('accepts cursors that move forward, exact counts, and equal views of both members', () => {
    expect(failed(...first, ...read(3, { readTo: 3, unread: 1 }))).toEqual([])
    expect(failed(...first, ...settled)).toEqual([])
  })

  it('expects an expiry in a settled list only if it came before the list', () => {
    const value = { session, msgid: 5, first: 1 }
    const expiry = { process: 'a/d', type: 'ok', f: 'expiry', key: session, value } as const
    expect(failed(...first, ...settled, expiry)).toEqual([])
    expect(failed(...first, expiry, ...settled)).toEqual(['read-state'])
  })

  it.each<[string, Lines]>([
    ['a cursor that moves back', [...read(3, { readTo: 3, unread: 1 }), ...first]],
    ['a cursor without a request', read(1, { readTo: 2, unread: 2 })],
    ['a cursor below the requested one', read(3, { readTo: 1, unread: 2 })],
    ['own messages among the unread ones', read(1, { readTo: 1, unread: 3 })],
    ['a read message among the unread ones', read(1, { readTo: 1, unread: 1 })],
    ['a session that is listed twice', list('b', true, { unread: 3 }, { unread: 3 })],
    ['a session that is missing', [...first, ...list('b', true)]],
    [
      'another view of the other member',
      [...first, ...settled.slice(0, 2), ...list('a', true, { unread: 1 })]
    ]
  ])('finds %s', (_what, lines) => {
    expect(failed(...lines)).toEqual(['read-state'])
  })

  it('finds a list that does not begin with the newest message', () => {
    const [invoke, ok] = list('b', true) as [Lines[0], Lines[0]]
    const listed = ['p2p/b/c', session].map((one, i) => {
      return { ...state, session: one, latest: 0, unread: 0, atMs: 5 + i }
    })
    const lines = [invoke, { ...ok, value: { conversations: listed } }]
    expect(failed(...lines)).toEqual(['read-state'])
  })
})
