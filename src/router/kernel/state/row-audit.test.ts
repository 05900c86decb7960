import { ByteWriter } from '@ringset/base/encoding'
import { breakMessage, eraMessages } from '@ringset/protocol'
import { encodeMessage } from '@ringset/protocol/content'
import type { Message } from '@ringset/protocol/packets'
import { expect, it } from 'vitest'
import { RowAudit } from './row-audit.ts'
import { sessionKey } from './sessions/sessions.ts'
import { timelineKey, timelineRow } from './sessions/timelines.ts'

const session = 'p/ann/bob'
const keyOf = (msgid: number): string => timelineKey(1, session, msgid)
const rowOf = (message: Message): Buffer => timelineRow(encodeMessage(message))
const text = (msgid: number): Buffer =>
  rowOf({ msgid, from: 'ann', deviceId: 'd', clientMsgId: 1, type: 0, atMs: 1, body: Buffer.of(1) })

/** Audits a session with the messages 2 to 4, a break and one more, after these changes. */
function audit(changes: readonly [msgid: number, row: Buffer | undefined][]) {
  const head = new ByteWriter()
  for (const value of [1, eraMessages + 1, 2]) head.varint(value)
  const messages = new Map<number, Buffer | undefined>([
    ...[2, 3, 4, eraMessages + 1].map(msgid => [msgid, text(msgid)] as const),
    [eraMessages, rowOf(breakMessage(1, 4, 1))],
    ...changes
  ])
  const audit = new RowAudit([])
  audit.addRow(sessionKey(1, session), head.copy())
  for (const [msgid, row] of [...messages].sort(([a], [b]) => a - b))
    if (row !== undefined) audit.addRow(keyOf(msgid), row)
  audit.addRow('group/counters', Buffer.of(1))
  return audit.finish().examples
}

it('accepts a break, and messages outside the range of the session', () => {
  expect(audit([1, eraMessages + 5].map(msgid => [msgid, text(msgid)]))).toEqual([])
})

it.each([2, 3, 4, eraMessages + 1])('finds that message %i is missing', msgid => {
  expect(audit([[msgid, undefined]])).toEqual([{ key: keyOf(msgid), fault: 'missing' }])
})

it.each([
  ['misplaced', text(2)],
  ['unreadable', Buffer.of(1, 255)],
  ['unreadable', Buffer.of(9)]
])('finds a row that is %s', (fault, row) => {
  expect(audit([[3, row]])).toEqual([{ key: keyOf(3), fault }])
})
