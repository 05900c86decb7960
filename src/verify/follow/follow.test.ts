import type { MessageHop } from '@ringset/protocol/server'
import { expect, it } from 'vitest'
import { judge } from '../check/check.ts'
import type { HistoryLine } from '../check/history.ts'
import { follow } from './follow.ts'
import type { Recording } from './journey.ts'

const session = 'p2p/ann b/bob'

function line(atMs: number, process: string, type: HistoryLine['type'], f: string, value: unknown) {
  return { time: atMs * 1e6, process, type, f, key: process === 'nemesis' ? null : session, value }
}

const sent = (clientMsgId: number) => ({ uid: 'ann b', deviceId: 'd', clientMsgId })
const got = (clientMsgId: number, msgid: number) => {
  return { uid: 'bob', device: 'd', session, sender: 'ann b', clientMsgId, msgid }
}

/** Message 7 is in flight when a leader crashes. Message 8 is acknowledged but never delivered. */
const history = [
  line(0, 'members', 'ok', 'member', { session, uid: 'bob', device: 'd' }),
  line(1_000, 'ann b#0', 'invoke', 'send', sent(7)),
  line(1_005, 'nemesis', 'info', 'fault', { text: 'kill s1-a' }),
  line(1_310, 'ann b#0', 'ok', 'send', { msgid: 1, duplicate: true }),
  line(1_330, 'bob/d', 'ok', 'receive', got(7, 1)),
  line(1_400, 'ann b#0', 'invoke', 'send', sent(8)),
  line(1_410, 'ann b#0', 'ok', 'send', { msgid: 2, duplicate: false }),
  line(9_000, 'nemesis', 'info', 'fault', { text: 'kill s2-a' })
]

function hop(atMs: number, from: string, to: string, kind: string, more: object): MessageHop {
  return { atMs, node: `n-${to}`, from, to, kind, id: '5/1', epoch: 4, term: 0, ...more }
}

const copy = { id: '0/0', session, label: '7', msgid: 1, position: 12 }
const hops = [
  hop(1_300, 'r2', 'logic', 'APPEND_OK', { msgid: 1, duplicate: true, term: 3 }),
  hop(1_002, 'logic', 'r1', 'APPEND', { session, label: '7' }),
  hop(1_100, 'logic', 'r2', 'APPEND', { session, label: '7' }),
  hop(1_101, 'r2', 'logic', 'ERROR', { error: 'NO_LEADER' }),
  hop(1_102, 'r2', 'logic', 'ERROR', { id: '5/9', error: 'OVERLOADED' }),
  hop(1_103, 'r2', 'other', 'ERROR', { error: 'NOT_LEADER' }),
  hop(1_312, 'r2', 'far', 'CHANNEL', copy),
  ...[11, 12, 13].map(position => hop(1_302 + position, 'far', 'r2', 'CHANNEL_OK', { position })),
  hop(1_402, 'logic', 'r2', 'APPEND', { id: '5/2', session, label: '8' })
]
const recording: Recording = {
  historyStartMs: 0,
  startMs: 1_000,
  history: () => history,
  hops: () => hops,
  notes: () => [1_250, 5_000].map(atMs => ({ atMs, who: 's1-b', text: `leads at ${atMs}` }))
}

it.each(['7', `${session}#1`])(
  '%s shows the steps of one message between faults and logs',
  name => {
    const [journey] = follow(recording, [name])
    expect(journey!.summary).toBe(
      `Message 7 of ${session} was acknowledged as msgid 1 after 310 ms, and was received by 1 device.`
    )
    expect(journey!.steps.map(({ at, kind, text }) => `${at} ${kind} ${text}`)).toEqual([
      '0 client sends message 7',
      '0.002 hop APPEND: table epoch 4',
      '0.005 fault kill s1-a',
      '0.1 hop APPEND: table epoch 4',
      '0.101 hop ERROR: NO_LEADER, table epoch 4',
      '0.25 log leads at 1250',
      '0.3 commit APPEND_OK: committed by an earlier attempt, msgid 1, table epoch 4, term 3',
      '0.31 client gets the acknowledgement of message 7: msgid 1',
      '0.312 hop CHANNEL: msgid 1, position 12, table epoch 4',
      '0.314 commit CHANNEL_OK: the copy is committed, position 12, table epoch 4',
      '0.33 client receives message 7 as msgid 1'
    ])
  }
)

it.each([
  ['loss', [], 8],
  ['duplicates', [got(7, 1)], 7],
  ['reassigned', [got(8, 1)], 8],
  ['phantoms', [got(9, 3)], 9],
  ['order', [got(9, 3), got(8, 2)], 8],
  ['contiguity', [got(9, 3)], 8]
])('a violation of `%s` leads to its message', (name, receipts, label) => {
  const lines = [...history, ...receipts.map(value => line(9_001, 'bob/d', 'ok', 'receive', value))]
  const [example] = judge(lines).checks.find(check => check.name === name)!.examples
  const [journey] = follow({ ...recording, history: () => lines }, [example!])
  expect(journey?.summary, example).toContain(`Message ${label} of`)
})

it('finds nothing for a text that names no recorded message', () => {
  const texts = ['99', `${session}#99`, 'p2p/x/y#1', 's1 has 2 leaders']
  expect(follow(recording, texts)).toEqual(texts.map(() => undefined))
})

it.each(['7', `${session}#5`])('%s names both msgids of a message that was stored twice', name => {
  const lines = history.toSpliced(3, 0, line(1_200, 'bob/d', 'ok', 'receive', got(7, 5)))
  const [journey] = follow({ ...recording, history: () => lines }, [name])
  expect(journey!.summary).toContain('as msgids 1, 5, was acknowledged as msgid 1 ')
})
