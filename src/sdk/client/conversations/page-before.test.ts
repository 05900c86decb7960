import { ByteWriter } from '@ringset/base/encoding'
import { breakMessage, eraMessages } from '@ringset/protocol'
import {
  disappearance,
  isContent,
  type Message,
  messageKinds,
  plainHeader
} from '@ringset/protocol/packets'
import { describe, expect, it, vi } from 'vitest'
import { msgidAt, pageBefore, pageFrom, type Range, type ReadPage } from './page-before.ts'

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
  return (await pageBefore(read, before, limit, isContent)).messages.map(({ msgid }) => msgid)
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

  it('are found without reading the placeholders that a timer has left', async () => {
    const body = new ByteWriter()
    disappearance.write(body, { first: 3, last: 20_000, stepFirst: 19_999, emptyFrom: 3 })
    const hidden = { ...plainHeader, kind: messageKinds.hidden }
    const header = { ...plainHeader, kind: messageKinds.disappearance }
    const stubs = texts(3, 20_000).map(text => ({ ...text, header: hidden }))
    const read = vi.fn(
      session([...texts(1, 2), ...stubs, { ...text(20_001), header, body: body.finish() }])
    )
    expect((await newest(read, 5)).slice(0, 3)).toEqual([1, 2, 19_997])
    expect(read).toHaveBeenCalledTimes(3)
  })

  it('include messages before a break', async () => {
    const timeline = [...texts(1, 4), breakMessage(1, 4, 1), text(eraMessages + 1)]
    const expected = [3, 4, eraMessages, eraMessages + 1]
    for (const pageMessages of [1, 2, 1_000]) {
      expect(await newest(session(timeline, pageMessages), 4)).toEqual(expected)
    }
  })

  it('continue on both sides of a gap in the archive', async () => {
    const gap = { ...breakMessage(1, 3, 1), msgid: 90 }
    const read = session([...texts(1, 3), gap, ...texts(91, 92)], 2)
    expect(await newest(read, 5)).toEqual([2, 3, 90, 91, 92])
    for (const before of [90, 50]) expect(await newest(read, 2, before)).toEqual([2, 3])
    expect((await pageFrom(read, 50, 2, isContent)).messages).toEqual([gap, text(91)])
  })

  it('end before a given message, even if that is a break', async () => {
    const timeline = [...texts(1, 4), breakMessage(1, 4, 1), text(eraMessages + 1)]
    expect(await newest(session(timeline), 2, 4)).toEqual([2, 3])
    expect(await newest(session(timeline), 2, 1)).toEqual([])
    expect(await newest(session(timeline), 2, eraMessages)).toEqual([3, 4])
    expect(await newest(session(timeline), 2, eraMessages - 7)).toEqual([3, 4])
    expect(await newest(session(timeline), 2, eraMessages + 1)).toEqual([4, eraMessages])
  })

  it('jump over the parts of a group that the user may not read', async () => {
    const readable = [
      { from: 3, to: 4 },
      { from: 90_000, to: 90_001 }
    ]
    const read = session([...texts(3, 4), ...texts(90_000, 90_001)])
    const group: ReadPage = async (from, limit) => ({ ...(await read(from, limit)), readable })
    expect(await newest(group, 3)).toEqual([4, 90_000, 90_001])
    expect(await newest(group, 3, 500)).toEqual([3, 4])
    expect(await pageBefore(group, 90_002, 2, isContent)).toMatchObject({ hasOlder: true })
    expect(await pageBefore(group, 90_002, 4, isContent)).toMatchObject({ hasOlder: false })
  })

  it('are found in few reads among many reactions, also forwards', async () => {
    const header = { ...plainHeader, kind: messageKinds.reaction, target: 1 }
    const reactions = texts(3, 3_000).map(message => ({ ...message, header }))
    const read = vi.fn(session([...texts(1, 2), ...reactions, ...texts(3_001, 3_002)]))
    const msgidsOf = ({ messages }: Range) => messages.filter(isContent).map(({ msgid }) => msgid)
    expect(msgidsOf(await pageBefore(read, 3_002, 2, isContent))).toEqual([2, 3_001])
    expect(msgidsOf(await pageFrom(read, 2, 2, isContent))).toEqual([2, 3_001])
    expect(read.mock.calls.length).toBeLessThan(32)
  })

  it('are stale when one of their pages is stale', async () => {
    const read = session(texts(1, 10), 2)
    const page = await pageBefore(
      async (from, limit) => ({ ...(await read(from, limit)), stale: from === 8 }),
      Number.MAX_SAFE_INTEGER,
      5,
      isContent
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
            5,
            isContent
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

it('a time leads to its first message, even after imported events and across a break', async () => {
  const event = {
    ...text(1),
    atMs: 9_000,
    header: { ...plainHeader, kind: messageKinds.membership }
  }
  const timed = (message: Message, at: number) => ({ ...message, atMs: 10 * (at + 1) })
  const later = texts(eraMessages + 1, eraMessages + 40)
  const messages = [...texts(2, 60), breakMessage(1, 60, 0), ...later].map(timed)
  const read = session([event, ...messages])
  for (const { msgid, atMs } of messages.filter(isContent)) {
    const { messages: found } = await pageFrom(read, await msgidAt(read, atMs - 5), 1, isContent)
    expect(found.find(isContent)!.msgid).toBe(msgid)
  }
  expect(await msgidAt(read, 10_000)).toBe(eraMessages + 41)
})

it('a server that repeats one page causes no endless loop', async () => {
  const messages = [{ msgid: 1, type: 0 } as Message]
  let reads = 0
  const read: ReadPage = async () => {
    expect(++reads).toBeLessThan(20)
    return { session: 'group/team', first: 1, latest: 5, messages, stale: false }
  }
  expect((await pageBefore(read, 6, 5, () => true)).messages).toEqual(messages)
  expect((await pageFrom(read, 1, 5, () => false)).messages).toEqual(messages)
})
