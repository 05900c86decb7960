import { expect, it } from 'vitest'
import { judge } from './check.ts'
import type { HistoryLine } from './history.ts'

type Line = readonly [type: HistoryLine['type'], f: string, value: unknown]

const session = 'p2p/a/b'
const device = { uid: 'b', device: 'd' }
const message = (msgid: number) => ({ msgid, clientMsgId: msgid, sender: 'a', senderDevice: 'd' })
const sent = [1, 2].flatMap((msgid): Line[] => [
  ['invoke', 'send', { uid: 'a', deviceId: 'd', clientMsgId: msgid }],
  ['ok', 'send', { msgid, duplicate: false }]
])
const unfinished: Line = ['ok', 'unfinished', device]
const received = (msgid: number): Line => [
  'ok',
  'receive',
  { ...device, session, ...message(msgid) }
]
const reading: Line = ['invoke', 'history', { from: 1 }]
const read = (latest: number, stale = false): Line[] => [
  reading,
  ['ok', 'history', { first: 1, latest, stale, messages: [1, 2].slice(0, latest).map(message) }]
]

function result(name: string, key: string, lines: readonly Line[]) {
  const history = lines.map(([type, f, value], time) => ({
    time,
    process: 'p',
    type,
    f,
    key,
    value
  }))
  return judge(history).checks.find(check => check.name === name)!.ok
}

it.each<[boolean | 'unknown', string, Line[]]>([
  [false, 'has caught up without them', [received(1)]],
  ['unknown', 'is behind', [received(1), unfinished]],
  ['unknown', 'is behind, and the read failed', [unfinished, reading, ['info', 'history', null]]],
  ['unknown', 'is behind, and a copy lags', [unfinished, ...read(1, true)]],
  [true, 'is behind, and a read found them', [unfinished, ...read(2)]],
  [false, 'is behind, and a read did not find them', [unfinished, ...read(1)]],
  [false, 'is behind, and has skipped one', [received(2), unfinished, ...read(2)]]
])('`loss` is %s if a device that lacks messages %s', (ok, _, lines) => {
  const member: Line = ['ok', 'member', { session, ...device }]
  expect(result('loss', session, [member, ...sent, ...lines])).toBe(ok)
})

it.each<[boolean | 'unknown', Line[]]>([
  [false, []],
  ['unknown', [unfinished]]
])('`groups` is %s if no device has an acknowledged message yet', (ok, lines) => {
  const acknowledged: Line = ['ok', 'group.result', { uid: 'a', id: 'x', msgid: 2 }]
  expect(result('groups', 'group/g', [acknowledged, ...lines])).toBe(ok)
})
