import { isContent, type Message, messageKinds, plainHeader } from '@ringset/protocol/packets'
import type { ReadPage } from '@ringset/sdk/internal/client'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { contentAfter, contentBefore, type MessagePage } from './message-pages.ts'

/** A timeline in which each content message is followed by this many reactions. */
function timelineOf(runs: readonly number[], pageMessages = 1_000) {
  const messages: Message[] = []
  for (const [i, run] of runs.entries()) {
    for (let n = 0; n <= run; n++) {
      const msgid = messages.length + 1
      const kind = n === 0 ? messageKinds.content : messageKinds.reaction
      const header = { ...plainHeader, kind, ordinalOffset: msgid - i - 1 }
      const sender = { from: 'ann', deviceId: '', clientMsgId: 0 }
      messages.push({ ...sender, msgid, type: 0, atMs: 0, header, body: Buffer.alloc(0) })
    }
  }
  const seen = { rows: 0 }
  const read: ReadPage = async (from, limit) => {
    const page = messages.slice(from - 1, from - 1 + Math.min(limit, pageMessages))
    seen.rows += page.length
    return { session: 's', first: 1, latest: messages.length, stale: false, messages: page }
  }
  return { read, seen, content: messages.filter(isContent).map(({ msgid }) => msgid) }
}

const msgidsOf = ({ messages }: MessagePage): number[] => messages.map(({ msgid }) => msgid)
const end = Number.MAX_SAFE_INTEGER
const never = () => false

describe('the pages of a history', () => {
  it('have each content message once, wherever they end', async () => {
    const runs = fc.array(fc.oneof(fc.nat(3), fc.nat(300)), { maxLength: 12 })
    const sizes = [
      fc.integer({ min: 1, max: 8 }),
      fc.constantFrom(1, 3, 1_000),
      fc.nat(200)
    ] as const
    const property = fc.property(runs, ...sizes, async (runs, limit, pageMessages, rowsMax) => {
      const { read, seen, content } = timelineOf(runs, pageMessages)
      const isFull = () => seen.rows > rowsMax
      const older: number[] = []
      for (let next: number | undefined = end; next !== undefined; seen.rows = 0) {
        const page: MessagePage = await contentBefore(read, next, limit, { isFull, readsMax: 4 })
        older.unshift(...msgidsOf(page))
        next = page.next
      }
      const newer: number[] = []
      for (let next: number | undefined = 0; next !== undefined; seen.rows = 0) {
        const page: MessagePage = await contentAfter(read, next, limit, isFull)
        newer.push(...msgidsOf(page))
        next = page.next
      }
      expect([older, newer]).toEqual([content, content])
    })
    await fc.assert(property)
  })

  it('skip any number of reactions with few reads', async () => {
    const { read, seen } = timelineOf([12_000, 12_000])
    const newest = await contentBefore(read, end, 2, { isFull: never, readsMax: 4 })
    expect(msgidsOf(newest)).toEqual([1, 12_002])
    expect(msgidsOf(await contentAfter(read, 1, 1, never))).toEqual([12_002])
    expect(seen.rows).toBeLessThan(500)
  })

  it('read few large messages before they end', async () => {
    const { read, seen } = timelineOf(Array(200).fill(0), 4)
    const page = await contentBefore(read, end, 200, { isFull: count => count > 0, readsMax: 4 })
    expect([msgidsOf(page).at(-1), page.next]).toEqual([200, msgidsOf(page)[0]])
    expect(seen.rows).toBeLessThanOrEqual(20)
  })
})
