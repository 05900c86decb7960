import { breakMessage } from '@ringset/protocol'
import { encodeMessage } from '@ringset/protocol/content'
import {
  type Message,
  type MessageHeader,
  messageKinds,
  plainHeader
} from '@ringset/protocol/packets'
import { timelineKey, timelineRow } from '@ringset/router/rows'
import { expect, it } from 'vitest'
import { compare, hasText, type Source } from './dropped-messages.ts'

/** Builds a message from a name such as `2b`, which means msgid 2 in history b. */
function message(name: string, header: Partial<MessageHeader> = {}, text = name): Message {
  const [msgid, atMs] = [Number(name[0]), name.charCodeAt(1)]
  const sender = { from: 'ann', deviceId: 'phone', clientMsgId: msgid }
  return {
    ...sender,
    msgid,
    atMs,
    type: 0,
    header: { ...plainHeader, ...header },
    body: Buffer.from(text)
  }
}

type Timeline = readonly (string | Message)[]

function source(
  set: string,
  fate: Source['fate'],
  timeline: Timeline,
  ...later: [string, Buffer][]
): Source {
  async function* rows() {
    for (const one of timeline.map(it => (typeof it === 'string' ? message(it) : it))) {
      yield [timelineKey(1, 'group/team', one.msgid), timelineRow(encodeMessage(one))] as const
    }
    yield* later
  }
  return { set, fate, rows: rows() }
}

const home = (...timeline: Timeline) => source('s1', 'chosen', timeline)
const rival = (...timeline: Timeline) => source('s1', 'abandoned', timeline)
const copy = (...timeline: Timeline) => source('s2', 'serving', timeline)
const edit = (name: string, target: number) => message(name, { kind: messageKinds.edit, target })
const recalled = (name: string) => message(name, {}, '')
/** The version of the row, and the time of the erasure. */
const erasure = Buffer.from([1, message('1b').atMs])

it.each<[string, Source[], string]>([
  ['a copy that extends the home', [home('1a'), copy('1a', '2b')], ''],
  ['a conversation that only a copy has', [home(), copy('1b')], ''],
  ['a longer copy that conflicts', [home('1a', '2a'), copy('1a', '2b', '3b')], '2b 3b'],
  ['a shorter copy that conflicts', [home('1a', '2a', '3a'), copy('1a', '2b')], '2b'],
  [
    'copies that conflict with each other',
    [home('1a'), copy('1a', '2b'), copy('1a', '2c', '3c')],
    '2c 3c'
  ],
  [
    'an abandoned replica with more than the copy',
    [home('1a'), copy('1a', '2b'), rival('1a', '2b', '3b')],
    '3b'
  ],
  ['a message in several sources', [home('1a'), copy('1b'), rival('1b')], '1b'],
  ['messages that have expired at the home', [home('3a'), rival('1a', '2a', '3a')], ''],
  [
    'a copy whose break skips chosen messages',
    [home('1a', '2a'), copy('1a', breakMessage(1, 1, 5), { ...message('3b'), msgid: 2 ** 32 + 1 })],
    '3b'
  ],
  [
    'a recall that the copy has missed',
    [home('1a'), copy('1b'), rival(recalled('1b'))],
    'withheld'
  ],
  ['an edit', [home('1a', '2a'), copy('1a', edit('2b', 1))], '2b'],
  [
    'an edit of a recalled message',
    [home(recalled('1a'), '2a'), copy('1a', edit('2b', 1))],
    'withheld'
  ],
  ['a disappearing message', [home('1a'), copy(message('1b', { lifetimeMs: 5 }))], 'withheld'],
  [
    'a sender whom the chosen history has erased',
    [source('s1', 'chosen', ['1a'], ['0002/erased-user/ann', erasure]), copy('1b', '2c')],
    'withheld 2c'
  ],
  [
    'an erased sender who kept writing in a history without the erasure',
    [source('s1', 'chosen', ['1a'], ['0002/erased-user/ann', erasure]), rival('1b', '2c')],
    'withheld withheld'
  ]
])('finds the dropped messages of %s', async (_, sources, expected) => {
  const dropped = (await compare(sources, () => 's1')).filter(hasText)
  expect(dropped.map(it => (it.mayExport ? it.message.body : 'withheld')).join(' ')).toBe(expected)
})

it('finds a conflict without any text, which also rules out the retirement of a set', async () => {
  const reaction = message('2b', { kind: messageKinds.reaction, target: 1 })
  const dropped = await compare([home('1a', '2a'), copy('1a', reaction)], () => 's1')
  expect(dropped.map(hasText)).toEqual([false])
})
