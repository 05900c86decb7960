import * as fc from 'fast-check'
import { Packr, pack } from 'msgpackr'
import { describe, expect, it, vi } from 'vitest'
import { unpack } from './bounded-pack.ts'
import { contentHeader, decodeBody, encodeBody } from './content.ts'
import { messageTypes } from './message-check.ts'

const decode = (body: Uint8Array) =>
  decodeBody({ type: messageTypes.structured, body: Buffer.from(body) })
const nested = (depth: number): unknown => (depth === 0 ? 1 : { a: nested(depth - 1) })
const zeros = (length: number): number[] => Array.from({ length }, () => 0)

describe('structured content', () => {
  it('is received as it was sent', () => {
    const content = {
      text: 'hello 👋',
      mentions: ['bob'],
      replyTo: 2 ** 32 + 1,
      forwarded: { from: 'cid', atMs: 1_800_000_000_000 },
      customType: 'poll',
      fields: { constructor: 'x', toJSON: [null, -1.5, true], deep: nested(7), bytes: Buffer.of(1) }
    }
    const { type, content: received } = decodeBody(encodeBody(content, 'body'))
    expect(type).toBe('structured')
    expect(JSON.stringify(received)).toBe(JSON.stringify(content))
  })

  it('keeps each well-formed text, also one that begins with U+FEFF', async () => {
    const texts = fc.tuple(fc.constantFrom('', '\ufeff'), fc.string({ unit: 'binary' }))
    await fc.assert(
      fc.property(texts, parts => {
        const text = parts.join('').repeat(30)
        const content = { text, fields: { [`${text}.`]: [text] } }
        expect(decodeBody(encodeBody(content, 'body')).content).toEqual(content)
      })
    )
  })

  it('of another encoder is not read if a number or a text would change', () => {
    const withId = (id: bigint) => decode(pack({ text: '', fields: { id } }))
    expect(withId(2n ** 53n - 1n).content.fields).toEqual({ id: 2 ** 53 - 1 })
    for (const id of [1234567890123456789n, -(2n ** 53n) - 1n])
      expect(withId(id).type).toBe('other')
    expect(decode(Buffer.from('\x81\xa4text\xa5Gr\xfc\xdfe', 'latin1')).type).toBe('other')
  })

  it('is a plain text if it has no other part', () => {
    const encoded = encodeBody({ text: 'hi', mentions: [], replyTo: undefined }, 'body')
    expect(encoded).toEqual({ type: messageTypes.text, body: Buffer.from('hi') })
  })

  it('repeats its mentions in the header, in groups', () => {
    const encoded = encodeBody({ text: '', mentions: ['bob', 'bob'] }, 'body')
    expect(contentHeader('group/team', encoded)?.mentions).toEqual(['bob'])
    expect(contentHeader('p2p/ann/bob', encoded)).toBeUndefined()
  })

  it('can be received at its limits, and cannot be sent above them', () => {
    const widest = Object.fromEntries(zeros(1_000).map((_, i) => [i, i]))
    const mentions = zeros(100).map((_, i) => `user${i}`)
    const encoded = encodeBody({ text: '', mentions, fields: widest }, 'body')
    expect(decodeBody(encoded).type).toBe('structured')
    const cycle: Record<string, unknown> = {}
    cycle.self = cycle
    for (const fields of [{ ...widest, a: 1 }, nested(9), cycle, { at: new Date() }, { n: 1n }]) {
      expect(() => encodeBody({ text: '', fields }, 'body')).toThrow(/^body\.fields.* must be/)
    }
  })

  it('may have parts of a later release', () => {
    const { content } = decode(
      pack({ text: 'a', later: [1], forwarded: { from: 'b', atMs: 1, x: 1 } })
    )
    expect(content).toEqual({ text: 'a', forwarded: { from: 'b', atMs: 1 } })
  })
})

describe('a hostile body', () => {
  const records = new Packr({ useRecords: true })
  const cycle: Record<string, unknown> = { text: 'a' }
  cycle.later = cycle
  const withLater = (...bytes: number[]) =>
    Buffer.concat([Buffer.of(0x82), pack('text'), pack('a'), pack('later'), Buffer.from(bytes)])

  it.each(
    Object.entries({
      records: records.pack({ text: 'a', later: zeros(9).map(x => ({ x })) }),
      references: new Packr({ useRecords: false, structuredClone: true }).pack(cycle),
      'a timestamp': pack({ text: 'a', later: new Date() }),
      'deep nesting': withLater(...zeros(60_000).fill(0x91), 0),
      'many values': pack({ text: 'a', later: zeros(3_000) }),
      'a huge length': withLater(0xdd, 0xff, 0xff, 0xff, 0xff),
      'a key that is not a string': withLater(0x81, 1, 1),
      'further bytes': withLater(0, 0),
      'a wrong type': pack({ text: 'a', replyTo: '1' }),
      'an impossible time': pack({ text: 'a', forwarded: { from: 'b', atMs: 9e15 } }),
      'no map': pack(null),
      nothing: Buffer.of()
    })
  )('with %s has the type `other`, and compiles no code', (_, body) => {
    const compile = vi.spyOn(globalThis, 'Function')
    const decoded = decode(body)
    const compiled = compile.mock.calls.length
    compile.mockRestore()
    expect([decoded, compiled]).toEqual([{ type: 'other', content: { text: '' } }, 0])
  })

  it('passes the scanner only if msgpackr reads it to its end', async () => {
    const limits = { depth: 100, values: 10_000 }
    const damage = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 3 })
    await fc.assert(
      fc.property(fc.jsonValue({ maxDepth: 4 }), damage, (value, changes) => {
        const bytes = Uint8Array.from(pack(value))
        expect(unpack(bytes, limits)).not.toBeUndefined()
        for (const [at, byte] of changes) bytes[at % bytes.length] = byte
        expect(() => unpack(bytes, limits)).not.toThrow()
      }),
      { numRuns: 500 }
    )
  })
})
