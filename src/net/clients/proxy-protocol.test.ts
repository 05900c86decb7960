import { connect } from 'node:net'
import { Duplex } from 'node:stream'
import { connect as connectTls } from 'node:tls'
import type { ClientScheme } from '@ringset/base'
import { frameSchemes } from '@ringset/base/testing'
import { startListener } from '@ringset/test/support/client-listener-harness.ts'
import { thrownBy } from '@ringset/test/support/codes.ts'
import { connectPacket } from '@ringset/test/support/listener-suite.ts'
import { frameOf, RawPeer } from '@ringset/test/support/raw-peer.ts'
import { until } from '@ringset/test/support/until.ts'
import * as fc from 'fast-check'
import { expect, it, onTestFinished } from 'vitest'
import { parseProxyHeader } from './proxy-protocol.ts'

const line = (address: string) => `PROXY TCP4 ${address} 192.0.2.1 50000 443\r\n`

function binary(command: number, family: number, hex: string): Buffer {
  const body = Buffer.from(hex, 'hex')
  const fixed = Buffer.from([command, family, body.length >> 8, body.length & 255])
  return Buffer.concat([Buffer.from('\r\n\r\n\0\r\nQUIT\n'), fixed, body])
}

const v6 = `20010db8${'0'.repeat(23)}7`

it.each([
  [line('203.0.113.9'), '203.0.113.9'],
  ['PROXY TCP6 2001:0DB8:0::7 ::1 1 2\r\n', '2001:db8::7'],
  ['PROXY UNKNOWN anything\r\n', undefined],
  [binary(0x21, 0x11, 'cb007109c0000201c35001bb'), '203.0.113.9'],
  [binary(0x21, 0x11, 'cb007109c0000201c35001bb0400020000'), '203.0.113.9'],
  [binary(0x21, 0x21, `${v6}${v6}00010002`), '2001:db8::7'],
  [binary(0x20, 0x11, 'cb007109c0000201c35001bb'), undefined]
])('reads header %#, only when it is complete', (header, address) => {
  const bytes = Buffer.from(header)
  const followed = Buffer.concat([bytes, Buffer.from('GET /\r\n')])
  expect(parseProxyHeader(followed)).toEqual({ sizeBytes: bytes.length, address })
  for (let i = 0; i < bytes.length; i++) {
    expect(parseProxyHeader(bytes.subarray(0, i))).toBeUndefined()
  }
})

it.each([
  'GET / HTTP/1.1\r\n',
  line('2001:db8::7'),
  line('203.0.113.09'),
  'PROXY TCP4 203.0.113.9 192.0.2.1 1 65536\r\n',
  `PROXY ${'x'.repeat(101)}`,
  binary(0x11, 0x11, '00'.repeat(12)),
  binary(0x21, 0x11, '00'.repeat(11)),
  binary(0x21, 0x12, '00'.repeat(12)),
  binary(0x21, 0x11, '00'.repeat(4_081)).subarray(0, 16)
])('refuses invalid header %#', header => {
  expect(thrownBy(() => parseProxyHeader(Buffer.from(header)))).toBe('BAD_FRAME')
})

it('throws nothing but BAD_FRAME', async () => {
  const start = fc.constantFrom(Buffer.from('PROXY TCP6 '), binary(0x21, 0x21, '').subarray(0, 15))
  await fc.assert(
    fc.property(start, fc.uint8Array({ maxLength: 300, size: 'max' }), (first, rest) => {
      try {
        parseProxyHeader(Buffer.concat([first, rest]))
      } catch (error) {
        expect(error).toMatchObject({ code: 'BAD_FRAME' })
      }
    })
  )
})

/** A client whose first bytes arrive together with the header. */
function dial(port: number, scheme: ClientScheme, header: string): RawPeer {
  const tcp = connect(port, '127.0.0.1').on('error', () => {})
  let first = Buffer.from(header)
  const socket = new Duplex({
    read: () => {},
    write: (bytes, _, done) => {
      tcp.write(Buffer.concat([first, bytes]), () => done())
      first = Buffer.alloc(0)
    }
  })
  tcp.on('data', bytes => socket.push(bytes)).on('close', () => socket.destroy())
  onTestFinished(() => void tcp.destroy())
  const isEncrypted = scheme === 'tls' || scheme === 'wss'
  const stream = isEncrypted ? connectTls({ socket, rejectUnauthorized: false }) : socket
  const raw = new RawPeer(stream as never, scheme)
  raw.write(frameOf(connectPacket))
  return raw
}

async function start(proxyProtocolFrom: string[]) {
  const under = await startListener({ limits: { proxyProtocolFrom, connectionsPerAddress: 1 } })
  onTestFinished(() => under.listener.stop())
  return under
}

it.each(frameSchemes)('%s: the limits apply to the address in the header', async scheme => {
  const { ports, received } = await start(['127.0.0.0/8'])
  dial(ports[scheme], scheme, line('203.0.113.9'))
  dial(ports[scheme], scheme, line('203.0.113.10'))
  await until('both have connected', () => received.length === 2)
  const second = dial(ports[scheme], scheme, line('203.0.113.9'))
  const bare = dial(ports[scheme], scheme, '')
  await until('both are refused', () => second.closed && bare.closed)
  expect(received.length).toBe(2)
})

it('a header from another address is invalid data', async () => {
  const { port, received } = await start(['192.0.2.1'])
  const raw = dial(port, 'tcp', line('203.0.113.9'))
  await until('refused', () => raw.closed)
  expect(received).toEqual([])
})
