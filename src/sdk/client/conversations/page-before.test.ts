import { describe, expect, it } from 'vitest'
import { breakMessage, eraMessages } from '../../../protocol/eras.ts'
import type { Message } from '../../../protocol/packets/layouts.ts'
import { pageBefore, type ReadPage } from './page-before.ts'

const text = (msgid: number): Message => {
  const sender = { from: 'a', deviceId: 'd', clientMsgId: msgid }
  return { msgid, ...sender, type: 0, atMs: 1, body: Buffer.from('x') }
}
const texts = (first: number, last: number): Message[] =>
  Array.from({ length: last - first + 1 }, (_, i) => text(first + i))

/** A session whose pages have at most `pageMessages` messages. */
function session(timeline: readonly Message[], pageMessages = 1_000): ReadPage {
  return (from, limit) => {
    const rest = timeline.filter(({ msgid }) => msgid >= from)
    const messages = rest.slice(0, Math.min(limit, pageMessages))
    const latest = timeline.at(-1)?.msgid ?? 0
    return Promise.resolve({ session: 's', first: 1, latest, messages, stale: false })
  }
}

async function newest(
  read: ReadPage,
  limit: number,
  before = Number.MAX_SAFE_INTEGER
): Promise<number[]> {
  return (await pageBefore(read, before, limit)).messages.map(({ msgid }) => msgid)
}

describe('the newest messages of a session', () => {
  it('end with the last one', async () => {
    expect(await newest(session(texts(1, 10)), 3)).toEqual([8, 9, 10])
    expect(await newest(session(texts(1, 2)), 3)).toEqual([1, 2])
    expect(await newest(session([]), 3)).toEqual([])
  })

  it('end with the last one, also in several pages', async () => {
    expect(await newest(session(texts(1, 10), 2), 5)).toEqual([6, 7, 8, 9, 10])
  })

  it('include messages before a break', async () => {
    const timeline = [...texts(1, 4), breakMessage(1, 4, 1), text(eraMessages + 1)]
    const expected = [3, 4, eraMessages, eraMessages + 1]
    for (const pageMessages of [1, 2, 1_000]) {
      expect(await newest(session(timeline, pageMessages), 4)).toEqual(expected)
    }
  })

  it('end before a given message, also if that is a break', async () => {
    const timeline = [...texts(1, 4), breakMessage(1, 4, 1), text(eraMessages + 1)]
    expect(await newest(session(timeline), 2, 4)).toEqual([2, 3])
    expect(await newest(session(timeline), 2, 1)).toEqual([])
    expect(await newest(session(timeline), 2, eraMessages)).toEqual([3, 4])
    expect(await newest(session(timeline), 2, eraMessages - 7)).toEqual([3, 4])
    expect(await newest(session(timeline), 2, eraMessages + 1)).toEqual([4, eraMessages])
  })

  it('are stale when one of their pages is stale', async () => {
    const read = session(texts(1, 10), 2)
    const page = await pageBefore(
      async (from, limit) => ({ ...(await read(from, limit)), stale: from === 8 }),
      Number.MAX_SAFE_INTEGER,
      5
    )
    expect(page.stale).toBe(true)
  })

  it('are those of the copy when the home set stops responding', async () => {
    for (const copied of [0, 1, 4, 8, 9]) {
      for (const pageMessages of [1, 2, 1_000]) {
        const home = session(texts(1, 10), pageMessages)
        const copy = session(texts(1, copied), pageMessages)
        for (const answers of [1, 2, 3]) {
          let reads = 0
          const page = await pageBefore(
            async (from, limit) => {
              return reads++ < answers
                ? await home(from, limit)
                : { ...(await copy(from, limit)), stale: true }
            },
            Number.MAX_SAFE_INTEGER,
            5
          )
          if (!page.stale) continue
          const last = page.messages.at(-1)?.msgid ?? 0
          expect(last).toBeGreaterThanOrEqual(copied)
          expect(page.messages).toEqual(texts(Math.max(last - 4, 1), last))
        }
      }
    }
  })
})
