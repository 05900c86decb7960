import { readFileSync } from 'node:fs'
import { errorCodes } from '@ringset/base'
import { ByteWriter, crc32OfString } from '@ringset/base/encoding'
import { createToken } from '@ringset/net'
import { p2pSession, parseSession } from '@ringset/protocol'
import {
  clientErrorCodes,
  decodeFrame,
  encodeFrame,
  linkIndex,
  type Packet,
  packet
} from '@ringset/protocol/packets'
import { decodeTable, encodeTable } from '@ringset/routing-table/codec'
import { describe, expect, it } from 'vitest'
import { exampleSecret, exampleTable, protocolVectors } from '../support/protocol-vectors.ts'
import { withKinds } from './pages.ts'

const text = readFileSync(new URL('../../docs/reference/protocol.md', import.meta.url), 'utf8')

/**
 * The bytes of the block ```hex NAME: what stands in front of the remark, which two blanks
 * separate.
 */
function bytesOf(name: string): Buffer {
  const block = new RegExp(`^\`\`\`hex ${name}\\n([^\`]*)^\`\`\``, 'm').exec(text)?.[1]
  expect(block, name).toBeDefined()
  const lines = block!.trimEnd().split('\n')
  const hex = lines.map(line => line.split('  ')[0]!.replaceAll(' ', ''))
  for (const part of hex) expect(part).toMatch(/^([0-9a-f]{2})+$/)
  return Buffer.from(hex.join(''), 'hex')
}

function frameOf(sent: Packet, clusterTag: number, epoch: number): Buffer {
  const writer = new ByteWriter()
  encodeFrame(writer, sent, linkIndex, linkIndex, clusterTag, epoch)
  return writer.copy()
}

const token = createToken(exampleSecret, 'ann', 1_900_000_000_000, 1_800_000_000_000)
const ids = { bootId: 0x0123456789ab, sequence: 1 }
const session = p2pSession('bob', 'ann')

const examples = {
  CONNECT: frameOf(
    packet('CONNECT', {
      token,
      deviceId: 'd1',
      class: 'mobile',
      sdkVersion: '1',
      connSeq: 1
    }),
    0,
    0
  ),
  SEND: frameOf(
    packet('SEND', { clientMsgId: 1, session, type: 0, body: Buffer.from('hello') }, ids),
    0,
    0
  ),
  ACK: frameOf(
    packet(
      'ACK',
      { clientMsgId: 1, session, msgid: 300, duplicate: false, atMs: 1_700_000_000_000 },
      ids
    ),
    0x4d2e,
    0
  )
}

describe('docs/reference/protocol.md', () => {
  it('has the number and the fields of every kind (`npm run docs` writes them)', () => {
    expect(withKinds(text)).toBe(text)
  })

  it.each(Object.entries(examples))('shows the bytes of %s as they are', (kind, frame) => {
    expect(bytesOf(kind).toString('hex')).toBe(frame.toString('hex'))
    expect(decodeFrame(frame, 0, frame.length).packet.kind).toBe(kind)
    expect(text).toContain(`${kind}, ${frame.length} bytes`)
  })

  it('shows a token, a session and slots as they are', () => {
    expect(text).toContain(token.split('.')[4])
    expect(text).toContain(`| \`bob\`, \`ann\` | \`${session}\` |`)
    expect(text).toContain(`| \`a/b\`, \`50%\` | \`${p2pSession('a/b', '50%')}\` |`)
    for (const uid of ['ann', 'bob']) {
      const hash = crc32OfString(uid)
      expect(text).toContain(`| \`${uid}\` | \`${hash.toString(16)}\` | ${hash % 1_024} |`)
    }
    const key = parseSession(session).routingKey
    const hash = crc32OfString(session).toString(16)
    expect(text).toContain(
      `crc32(\`${session}\`) = \`${hash}\`, even, so its routing key is \`${key}\``
    )
  })

  it('shows a routing table as it is', () => {
    expect(bytesOf('table').toString('hex')).toBe(encodeTable(exampleTable).toString('hex'))
    expect(decodeTable(bytesOf('table'))).toEqual(exampleTable)
  })

  it('lists every error code that a client can receive', () => {
    const table = /^A gateway sends these codes to clients[^|]*((?:\|.*\n)+)/m.exec(text)?.[1] ?? ''
    const listed = table.split('\n').flatMap(row => {
      return [...(row.split('|')[1] ?? '').matchAll(/`([A-Z_]+)` (\d+)/g)].map(
        ([, code, no]) => `${code} ${no}`
      )
    })
    const known = [...clientErrorCodes].map(code => `${code} ${errorCodes[code].number}`)
    expect(listed.toSorted()).toEqual(known.toSorted())
  })

  it('has the test vectors of the code (`npm run docs` writes them)', () => {
    const url = new URL('../../docs/protocol-vectors.json', import.meta.url)
    expect(readFileSync(url, 'utf8')).toBe(protocolVectors())
  })
})
