import { at, red, seen } from '@ringset/test/support/history-lines.ts'
import { describe, expect, it } from 'vitest'
import { type JudgeName, judge } from './check.ts'

const session = 'p2p/a/b'
const content = { bytes: 900, checksum: 5 }
const identity = { clientMsgId: 1, sender: 'a', senderDevice: 'd' }
const value = { uid: 'a', deviceId: 'd', clientMsgId: 1, ...content }
const sent = { ...seen('send', value, 'a'), type: 'invoke', key: session } as const

const receive = (uid: string, more = {}) =>
  seen('receive', { uid, device: 'd', session, msgid: 1, ...identity, ...content, ...more }, uid)
const read = (uid: string, more = {}, key = session) => {
  const message = { msgid: 1, ...identity, ...content, ...more }
  const page = { first: 1, latest: 1, stale: false, messages: [message] }
  return [
    { ...seen('history', { from: 1, uid }, uid), type: 'invoke', key } as const,
    { ...seen('history', page, uid), key }
  ]
}

function judged(name: JudgeName, ...lines: Parameters<typeof at>) {
  const judgement = judge(at(sent, ...lines))
  const { judged: count, examples } = judgement.checks.find(check => check.name === name)!
  return { red: red(judgement), count, example: examples[0] }
}

describe('the recipients of a message', () => {
  it('may be both users of the session, and users with a declared device', () => {
    const both = [receive('a'), receive('b'), ...read('b')]
    expect(judged('recipients', ...both)).toEqual({ red: [], count: 3, example: undefined })
    const declared = seen('member', { session, uid: 'c', device: 'd' })
    expect(judged('recipients', receive('c'), declared).red).toEqual([])
  })

  it('may not be other users, by delivery or by reading', () => {
    const delivered = judged('recipients', receive('c'))
    expect(delivered.red).toEqual(['recipients'])
    expect(delivered.example).toBe(
      '"c" is not a member, but got 1 message of "p2p/a/b", first in line 2'
    )
    expect(judged('recipients', ...read('c')).red).toEqual(['recipients'])
  })

  it('are not checked if no member of the session is known', () => {
    const elsewhere = receive('c', { session: 'group/7' })
    expect(judged('recipients', elsewhere).count).toBe(0)
  })

  it('are reported with the session in which the message was sent', () => {
    const other = judged('phantoms', ...read('c', {}, 'p2p/b/c'))
    expect(other.red).toEqual(['phantoms'])
    expect(other.example).toContain('one of that name was sent in "p2p/a/b"')
  })
})

describe('the content of a message', () => {
  it('must be equal for all receivers and reads', () => {
    const all = [receive('a'), receive('b'), ...read('b')]
    expect(judged('content', ...all)).toEqual({ red: [], count: 3, example: undefined })
    const short = judged('content', receive('b', { bytes: 50 }))
    expect(short.red).toEqual(['content'])
    expect(short.example).toContain('has 50 bytes, but was sent with 900')
    const damaged = judged('content', ...read('b', { checksum: 6 }))
    expect(damaged.red).toEqual(['content'])
    expect(damaged.example).toContain('other content in its 900 bytes')
  })

  it('is not checked if it was not recorded', () => {
    const bare = receive('b', { checksum: undefined })
    expect(judged('content', bare).count).toBe(0)
  })
})
