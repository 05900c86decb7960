/**
 * Measures each piece of work on a user's text with hostile texts, and fails above 20 ms: see
 * docs/operate/performance.md. The optional argument is `limits.bodyBytes`.
 */

import { RingsetError } from '@ringset/base/errors.ts'
import { visibleJson } from '@ringset/base/visible-json.ts'
import { encodedOf } from '@ringset/features/mqtt/payloads.ts'
import { TopicFilter, targetOf } from '@ringset/features/mqtt/topics.ts'
import { clean } from '@ringset/operations/cli/terminal.ts'
import { wrapLines } from '@ringset/operations/cli/wrap.ts'
import { decodeBody, encodeBody } from '@ringset/protocol/content/content.ts'
import { messageTypes } from '@ringset/protocol/content/message-check.ts'
import type { Notification } from '@ringset/protocol/push/notification-kinds.ts'
import { nameWords } from '@ringset/protocol/search/words.ts'
import { presentationOf, safeName } from '@ringset/services/files/file-types.ts'
import { indexKeys, SearchQuery, searchedText } from '../../src/protocol/search/words.ts'
import { checkPassword } from '../../src/services/foundation/accounts/passwords.ts'
import * as names from '../../src/services/foundation/directory/names.ts'
import { payloadOf } from '../../src/services/foundation/events/push-payload.ts'
import { checkVisibleUid } from '../../src/services/foundation/sign-in/visible-uid.ts'

const limitMs = 20
const rounds = 3
const bodyBytes = Number(process.argv[2] ?? 65_536)

/** For modules that the compiler checks with other settings, or not at all. */
const load = (path: string) => import(new URL(`../../${path}`, import.meta.url).href)
const filter = await load('docs/examples/word-filter.mjs')
const markdown = await load('src/web/chat/text/markdown.ts')
const blocks = await load('src/web/chat/text/markdown-blocks.ts')
const completion = await load('src/web/chat/text/completion.ts')

const series = (count: number, item: (i: number) => string): string[] =>
  Array.from({ length: count }, (_, i) => item(i))

/** Each part is repeated, and fills an equal share of the text. */
const texts: Readonly<Record<string, readonly string[]>> = {
  'marks in the wrong order': ['\u0344', '\u0f73'],
  'marks with U+FF9E': ['\u0344\uff9e', '\u0f73\uff9e'],
  'marks with invisible characters': ['\u0f74\u034f\u200b', '\u0f73\u034f\u200b'],
  'short runs of marks': [`a${'\u0344'.repeat(15)}${'\u0f73'.repeat(15)}`],
  'signs that expand': ['\ufdfa'],
  'signs that expand to Katakana': ['\u3316'],
  'distinct Han': [series(20_000, i => String.fromCodePoint(0x4e00 + i)).join('')],
  'distinct words': [series(20_000, i => i.toString(36)).join(' ')],
  'rare Han': [series(16_384, i => String.fromCodePoint(0x2_0000 + i)).join('')],
  Hangul: ['한'],
  'special cases': ['Σİß'],
  flags: ['🇩'],
  'joined emoji': ['👩\u200d'],
  'hidden characters': ['\u202e\x7f'],
  'trailing spaces': ['a', ' '],
  'leading spaces': [' ', 'a '],
  lines: ['\n'],
  'lists and quotes': ['- a\n> a\n'],
  styles: ['*a _a ~~a '],
  backticks: ['`', 'a`'],
  brackets: ['[', ']'],
  objects: ['[{},'],
  mentions: ['@İ'],
  'addresses without an end': ['http://'],
  'long hosts': ['www.'],
  'hosts with hyphens': [`http://${'a-'.repeat(300)}`],
  'hosts with marks': [`http://a${'\u0344'.repeat(900)}${'\u0f73'.repeat(900)}.com `],
  'international hosts': [
    `http://${series(3_900, i => (i % 60 === 59 ? '.' : String.fromCodePoint(0x4e00 + i))).join('')}com `
  ],
  'paths with brackets': [`http://a.com/${'(['.repeat(300)}`],
  'labels without an end': ['[a](http://a.com/'],
  commands: [':ringset ', ','],
  'filtered words': ['darn '],
  levels: ['/']
}

function textOf(parts: readonly string[], sizeBytes: number): string {
  const share = Math.floor(sizeBytes / parts.length)
  return parts
    .map(part =>
      Buffer.alloc(share, part)
        .toString()
        .replace(/\ufffd$/, '')
    )
    .join('')
}

const message = (text: string) => ({ type: messageTypes.text, body: Buffer.from(text) })
const mentioned = series(200, i => `${'@İ'.repeat(20)}${i}`)
const properties = { contentType: 'application/vnd.ringset.content+json' }
const publish = {
  cmd: 'publish',
  topic: '',
  qos: 0,
  dup: false,
  retain: false,
  properties
} as const

/** Each entry has a name, the maximum input size in bytes, and the function to measure. */
const pieces: readonly (readonly [string, number, (text: string) => unknown])[] = [
  ['search: query', 256, text => new SearchQuery(text).keys()],
  [
    'search: message',
    49_152,
    text => new SearchQuery(`${[...text][0]} a`).matches(searchedText(message(`a ${text}`)))
  ],
  ['archive: keys', 49_152, text => indexKeys(searchedText(message(text))).join()],
  [
    'push: payload',
    bodyBytes,
    text => payloadOf({ content: message(text) } as Notification, 4_000)
  ],
  ['content', bodyBytes, text => decodeBody(encodeBody({ text, replyTo: 1 }, 'body'))],
  ['directory: name', bodyBytes, names.checkedName],
  ['directory: handle', bodyBytes, text => names.skeletonOf(names.checkedHandle(text))],
  ['directory: search', 768, nameWords],
  [
    'sign-in: profile',
    bodyBytes,
    name => [names.nameFrom(name), names.handlesFor({ uid: 'a', name })]
  ],
  ['sign-in: uid', 64, text => checkVisibleUid(text, 'uid')],
  ['sign-in: password', 2_560, text => checkPassword(text.slice(0, 1_024), 'ann', 8)],
  ['file name', 255, text => presentationOf(safeName(text), '', true)],
  ['MQTT: topic', 20_480, text => targetOf(`users/${text}/messages`, 'ann')],
  ['MQTT: filter', 20_480, text => new TopicFilter(`inbox/users/${text}`)],
  ['MQTT: JSON', bodyBytes, text => encodedOf({ ...publish, payload: Buffer.from(text) })],
  ['word filter', bodyBytes, text => filter.beforeSend({ text })],
  ['page: Markdown', bodyBytes, text => markdown.parseMarkdown(text, mentioned)],
  ['page: blocks', bodyBytes, text => markdown.mayHaveBlocks(text) && blocks.parseBlocks(text)],
  [
    'page: preview, emoji',
    bodyBytes,
    text => [
      markdown.plainText(text),
      markdown.foldedText(text),
      markdown.isOnlyEmoji(text.slice(0, 64))
    ]
  ],
  ['page: 200 names', 128, text => completion.bestMatches(mentioned, () => [text], 'a')],
  ['CLI: text', bodyBytes, text => wrapLines(clean(text), 80)],
  ['CLI: wrapped text', 8_192, text => wrapLines(clean(text), 80)],
  ['CLI: JSON', bodyBytes, text => visibleJson(text)]
]

/** Takes the minimum of several rounds, because process CPU time includes the compiler threads. */
async function processorMs(work: () => unknown): Promise<number> {
  const times: number[] = []
  while (times.length < rounds) {
    const before = process.cpuUsage()
    try {
      await work()
    } catch (error) {
      if (!(error instanceof RingsetError)) throw error
    }
    const { user, system } = process.cpuUsage(before)
    times.push((user + system) / 1_000)
  }
  return Math.min(...times)
}

for (const [piece, sizeBytes, work] of pieces) {
  const results: { name: string; ms: number }[] = []
  for (const [name, parts] of Object.entries(texts)) {
    const text = textOf(parts, sizeBytes)
    results.push({ name, ms: await processorMs(() => work(text)) })
  }
  for (const [rank, { name, ms }] of results.sort((a, b) => b.ms - a.ms).entries()) {
    if (ms > limitMs) process.exitCode = 1
    else if (rank > 0) break
    console.log(`${piece.padEnd(22)}${ms.toFixed(1).padStart(7)} ms  ${name}`)
  }
}
