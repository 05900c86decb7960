import { ByteReader, ByteWriter } from '@ringset/base/encoding'
import { expect, it } from 'vitest'
import { messageHeader } from './layouts.ts'
import { type MessageHeader, plainHeader } from './message-header.ts'

function hexOf(header: MessageHeader | undefined): string {
  const writer = new ByteWriter()
  messageHeader.write(writer, header)
  return writer.finish().toString('hex')
}

const decoded = (hex: string) => messageHeader.read(new ByteReader(Buffer.from(hex, 'hex')))

it('a plain message has a header of one byte', () => {
  expect([hexOf(undefined), hexOf(plainHeader)]).toEqual(['00', '00'])
  expect(decoded('00')).toBeUndefined()
})

it.each<[string, Partial<MessageHeader>]>([
  ['0103', { ordinalOffset: 3 }],
  ['020063', { kind: 99 }],
  ['040002ac02', { kind: 2, target: 300 }],
  ['06000000010161', { mentions: ['a'] }],
  ['050000000001', { withheld: true }],
  ['0b0000000000000000010161', { files: ['a'] }],
  ['0c000000000000000000010107', { late: [7] }],
  ['0f000000000000000000000103070100', { thread: { root: 7, broadcast: true, author: '' } }],
  [`13${'00'.repeat(15)}01020709`, { previewOf: { asOf: 7, editedAtMs: 9 } }],
  [`13${'00'.repeat(16)}010161`, { onBehalfOf: 'a' }],
  [`12${'00'.repeat(17)}01`, { uncounted: true }],
  [`13${'00'.repeat(18)}01`, { deferred: true }],
  [`1a${'00'.repeat(19)}01010101010101`, { permit: 0x010101010101 }],
  [`15${'00'.repeat(20)}01`, { reminder: true }],
  [`17${'00'.repeat(21)}0109`, { lifetimeMs: 9 }],
  [`18${'00'.repeat(22)}beef`, { unknownFields: Buffer.from('beef', 'hex') }]
])('the header %s keeps its bytes', (hex, fields) => {
  expect(decoded(hex)).toEqual({ ...plainHeader, ...fields })
  expect(hexOf(decoded(hex))).toBe(hex)
})

it.each(['0500', '0300008005', '0400000001', `818001${'00'.repeat(16_385)}`])(
  'malformed header %# is BAD_PACKET',
  hex => expect(() => decoded(hex)).toThrow(expect.objectContaining({ code: 'BAD_PACKET' }))
)
