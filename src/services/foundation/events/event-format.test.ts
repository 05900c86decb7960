import { encodeBody } from '@ringset/protocol/content'
import type { EventFact } from '@ringset/protocol/packets'
import { expect, it } from 'vitest'
import { encodeEvent, messageEvent, parseEventId, passes, publicEvent } from './event-format.ts'

const eventOf = (fact: EventFact, era = 0) =>
  publicEvent({ slot: 7, position: 41, item: { atMs: 0, era, fact } })!
const read = { type: 'read', session: 'p2p/acme-ann/bob', uid: 'bob', msgid: 3 } as const

it('an id names its position, and is not used again after the loss of a set', () => {
  const ids = [0, 1].map(era => eventOf(read, era).id)
  expect(ids).toEqual(['7-41', '7-1099511627817'])
  expect(ids.map(parseEventId)).toEqual(ids.map(() => ({ slot: 7, position: 41 })))
})

it('an id names the branch of its event, if it has one', () => {
  const item = { atMs: 0, era: 0, fact: read, branch: 0xabc }
  const { id } = publicEvent({ slot: 7, position: 41, item })!
  expect(id).toBe('7-41-000000000abc')
  expect(parseEventId(id)).toEqual({ slot: 7, position: 41 })
})

it('filters select by type and by user, and never hide a gap', () => {
  const accepts = (types: string[], prefixes: string[], fact: EventFact = read) =>
    passes({ types, prefixes }, eventOf(fact))
  expect(accepts(['conversation.*'], ['acme-'])).toBe(true)
  expect(accepts(['message.*'], [])).toBe(false)
  expect(accepts([], ['other-'])).toBe(false)
  expect(accepts(['message.*'], ['other-'], { type: 'gap', missed: 1 })).toBe(true)
})

it('structured content is JSON, which a large event loses before its text', () => {
  const encoded = encodeBody(
    { text: 'x'.repeat(200), replyTo: 1, fields: { raw: new Uint8Array([1]) } },
    'body'
  )
  const message = { msgid: 2, from: 'ann', deviceId: 'd', clientMsgId: 1, atMs: 0, ...encoded }
  const event = { id: '', timestamp: '', ...messageEvent('group/a', message)! }
  const whole = JSON.stringify(event)
  const { content, ...former } = JSON.parse(whole).data
  expect(content).toEqual({ replyTo: 1, fields: { raw: 'AQ==' } })
  expect(former.body).toBe(encoded.body.toString('base64'))
  expect(JSON.parse(encodeEvent(event, whole.length - 1)).data).toEqual(former)
})
