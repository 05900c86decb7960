import { at, red, seen } from '@ringset/test/support/history-lines.ts'
import { describe, expect, it } from 'vitest'
import { judge } from './check.ts'
import { pageValue } from './page-value.ts'

const session = 'p2p/a/b'
const of = (f: string, type: 'invoke' | 'ok', value: unknown, process: string) =>
  ({ process, type, f, key: session, value }) as const

const sent = (msgid: number) => [
  of('send', 'invoke', { uid: 'a', deviceId: 'd', clientMsgId: msgid }, 'a'),
  of('send', 'ok', { msgid, duplicate: false }, 'a')
]
const three = [1, 2, 3].flatMap(sent)
const message = (msgid: number, clientMsgId = msgid) => {
  return { msgid, from: 'a', deviceId: 'd', type: 0, body: Buffer.from(String(clientMsgId)) }
}
const lost = (msgid: number, after: number) => {
  return { msgid, from: '', deviceId: '', type: 3, body: Buffer.from(String(after)) }
}

interface Page {
  readonly first?: number
  readonly latest: number
  readonly stale?: boolean
  readonly messages: readonly ReturnType<typeof message>[]
}

const asked = (from?: number, process = 'b') => of('history', 'invoke', { from }, process)
const got = ({ first = 1, latest, stale = false, messages }: Page, process = 'b') =>
  of('history', 'ok', pageValue({ first, latest, stale, messages }), process)

const without = ['loss'] as const
const problems = (...lines: Parameters<typeof at>) => red(judge(at(...lines), { without }))

describe('pages of history', () => {
  const received = (uid: string, atMs?: number) => {
    const value = { uid, device: 'd', session, msgid: 1, clientMsgId: 1, sender: 'a', atMs }
    return of('receive', 'ok', value, `${uid}/d`)
  }

  it.each([
    ['b', 1, 0, ['reads']],
    ['b', undefined, 3, ['reads']],
    // The sender knows the message from its acknowledgement.
    ['a', 1, 0, []]
  ])(
    'have what the reader has received, even if stale, in case %#',
    (uid, from, latest, failed) => {
      const read = of('history', 'invoke', { from, uid }, 'b')
      const empty = got({ latest, stale: true, messages: [] })
      expect(problems(...three, received(uid), read, empty)).toEqual(failed)
      expect(problems(...three, read, received(uid), empty)).toEqual([])
    }
  )

  it('have the time with which a message was received', () => {
    const page = (atMs: number) => {
      const timed = { ...message(1), atMs }
      return got({ latest: 3, messages: [timed] })
    }
    expect(problems(...three, received('b', 7), asked(1), page(7))).toEqual([])
    expect(problems(...three, received('b', 7), asked(1), page(0))).toEqual(['content'])
  })

  it.each([
    ['from a msgid on', 2, { latest: 3, messages: [message(2), message(3)] }],
    ['cut by their size', 1, { latest: 3, messages: [message(1)] }],
    ['behind the end', 4, { latest: 3, messages: [] }],
    ['the newest', undefined, { latest: 3, messages: [message(3)] }],
    ['stale', 2, { latest: 2, stale: true, messages: [message(2)] }],
    ['stale and the newest', undefined, { latest: 2, stale: true, messages: [message(2)] }],
    ['stale without the newest', undefined, { latest: 3, stale: true, messages: [message(2)] }],
    ['stale and empty', undefined, { latest: 3, stale: true, messages: [] }]
  ])('may be %s', (_, from, page) => {
    expect(problems(...three, asked(from), got(page))).toEqual([])
  })

  it.each([
    ['old', 3, { latest: 2, messages: [] }],
    ['with a gap', 1, { latest: 3, messages: [message(1), message(3)] }],
    ['without their beginning', 1, { latest: 3, messages: [message(2), message(3)] }],
    ['empty', 2, { latest: 3, messages: [] }],
    ['without the newest message', undefined, { latest: 3, messages: [message(2)] }],
    ['stale with a gap', 1, { latest: 3, stale: true, messages: [message(1), message(3)] }]
  ])('may not be %s', (_, from, page) => {
    expect(problems(...three, asked(from), got(page))).toEqual(['reads'])
  })

  it.each([
    ['stale and short', { latest: 2, stale: true, messages: [message(1), message(2)] }],
    ['stale and empty', { first: 0, latest: 0, stale: true, messages: [] }],
    ['cut at their beginning', { first: 3, latest: 3, messages: [message(3)] }]
  ])('may not be %s once everything has settled', (_, page) => {
    const settled = of('history', 'invoke', { from: 1, settled: true }, 'b')
    expect(problems(...three, asked(1), got(page))).toEqual([])
    expect(problems(...three, settled, got(page))).toEqual(['reads'])
    const whole = { latest: 3, stale: true, messages: [1, 2, 3].map(msgid => message(msgid)) }
    expect(problems(...three, settled, got(whole))).toEqual([])
  })

  it('may lack messages that were acknowledged after the read began', () => {
    const page = got({ latest: 2, messages: [message(1), message(2)] })
    const [, , , , invoke, ok] = three
    expect(problems(...three.slice(0, 4), invoke!, asked(1), ok!, page)).toEqual([])
  })

  it('are never older than an earlier page, unless they are stale', () => {
    const pending = of('send', 'invoke', { uid: 'a', deviceId: 'd', clientMsgId: 2 }, 'a')
    const lines = (stale: boolean) => [
      ...sent(1),
      pending,
      asked(2),
      got({ latest: 2, messages: [message(2)] }),
      asked(2),
      got({ latest: 1, stale, messages: [] })
    ]
    expect(problems(...lines(false))).toEqual(['reads'])
    expect(problems(...lines(true))).toEqual([])
  })

  it('have the same msgids as deliveries', () => {
    const page = { latest: 3, messages: [message(1, 2)] }
    expect(problems(...three, asked(1), got(page))).toContain('reassigned')
    const unsent = { latest: 4, messages: [message(4)] }
    expect(problems(...three, asked(4), got(unsent))).toContain('phantoms')
  })

  it('continue after a break', () => {
    const era = 2 ** 32
    const page = { latest: era, messages: [message(3), lost(era, 3)] }
    expect(problems(...three, asked(3), got(page))).toEqual([])
    const early = { latest: era, messages: [message(2), lost(era, 3)] }
    expect(problems(...three, asked(2), got(early))).toEqual(['reads'])
  })

  it('are not checked if the read failed', () => {
    const failed = { ...asked(1), type: 'fail' as const, value: null }
    expect(problems(...three, asked(1), failed)).toEqual([])
    expect(problems(...three, asked(1), seen('epoch', { epoch: 1 }))).toEqual([])
  })
})
