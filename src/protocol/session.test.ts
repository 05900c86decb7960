import { thrownBy } from '@ringset/test/support/codes.ts'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  checkUid,
  groupSession,
  isSession,
  memberIndexOf,
  p2pSession,
  parseSession,
  readSession,
  routingKeyOf
} from './session.ts'

describe('a session id', () => {
  it('is accepted only in the form that p2pSession builds', () => {
    const longest = 'z'.repeat(64)
    for (const peer of ['b', 'b/c', 'b%2F', 'b ~', 'zoë', longest]) {
      expect(parseSession(p2pSession(peer, 'a'))).toMatchObject({ members: ['a', peer] })
    }
    const malformed = ['b/a', 'a/', '/a', 'a/b/c', 'a/b%', 'a/b\n', 'a/b\x7f', `a/${longest}z`]
    for (const pair of malformed) {
      expect(
        thrownBy(() => parseSession(`p2p/${pair}`)),
        pair
      ).toBe('BAD_SESSION')
    }
  })
})

describe('a uid', () => {
  it('is text that has a UTF-8 form', () => {
    for (const uid of ['ann', 'zoë', '😀', 'a\ufffdb']) expect(() => checkUid(uid)).not.toThrow()
    for (const uid of ['\ud83d', '\ude00', 'a\ud800b', '\ude00\ud83d']) {
      expect(
        thrownBy(() => checkUid(uid)),
        JSON.stringify(uid)
      ).toBe('BAD_UID')
      expect(thrownBy(() => p2pSession('ann', uid))).toBe('BAD_UID')
      expect(thrownBy(() => parseSession(`p2p/${uid}/${uid}`))).toBe('BAD_SESSION')
    }
  })
})

it('the short ways to read a session agree with the whole one', async () => {
  const uid = fc.string({
    unit: fc.constantFrom('a', 'b', '/', '%', '2', 'F', 'é'),
    minLength: 1,
    maxLength: 4
  })
  await fc.assert(
    fc.property(uid, uid, uid, (a, b, other) => {
      const session = p2pSession(a, b)
      const parts = parseSession(session)
      const members: readonly string[] = parts.type === 'p2p' ? parts.members : []
      for (const user of [a, b, other, `${a}/${b}`]) {
        expect(memberIndexOf(session, user)).toBe(members.indexOf(user))
      }
      for (const id of [session, groupSession(a), `p2p/${a}/${b}`]) {
        expect(isSession(id)).toBe(readSession(id) !== undefined)
        expect(routingKeyOf(id)).toBe(readSession(id)?.routingKey)
      }
      expect(memberIndexOf(groupSession(a), a)).toBe(-1)
    })
  )
})
