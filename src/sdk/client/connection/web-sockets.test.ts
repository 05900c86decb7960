import { deflateSync } from 'node:zlib'
import type { RingsetError } from '@ringset/base'
import type { TransportOwner } from '@ringset/net/portable'
import { until } from '@ringset/test/support/until.ts'
import { expect, it } from 'vitest'
import { openWebSocket, type StandardWebSocket } from './web-sockets.ts'

/** A WebSocket without a connection. */
class FakeSocket implements StandardWebSocket {
  binaryType = ''
  readonly readyState = 1
  readonly bufferedAmount = 0
  onopen: StandardWebSocket['onopen'] = null
  onmessage: StandardWebSocket['onmessage'] = null
  onclose: StandardWebSocket['onclose'] = null
  send(): void {}
  close(): void {}
  emit(message: Buffer): void {
    this.onmessage?.({ data: new Uint8Array(message).buffer } as never)
  }
}

async function open(onFirst?: () => void, onHandshake?: (socket: FakeSocket) => void) {
  const socket = new FakeSocket()
  let address = ''
  const opening = openWebSocket(created => {
    address = created
    return socket
  }, 'ws://gateway:7131/path?a=b')
  socket.onopen?.({} as never)
  onHandshake?.(socket)
  const transport = await opening
  const got: string[] = []
  const failures: RingsetError[] = []
  const owner: TransportOwner = {
    transport,
    received: chunk => {
      got.push(`${chunk}`)
      if (got.length === 1) onFirst?.()
    },
    drained: () => {},
    failed: error => {
      failures.push(error)
      transport.destroy()
    },
    closed: () => got.push('closed')
  }
  transport.owner = owner
  transport.start?.()
  return { socket, transport, address, got, failures }
}

it('asks for compression', async () => {
  expect((await open()).address).toBe('ws://gateway:7131/path?a=b&compress=zlib')
})

it('delivers a message and the end that arrive together with the handshake', async () => {
  const { got } = await open(undefined, socket => {
    socket.emit(Buffer.from('refusal'))
    socket.onclose?.({} as never)
  })
  expect(got).toEqual(['refusal', 'closed'])
})

it('delivers compressed messages in order with others, and the end last', async () => {
  const { socket, got } = await open()
  socket.emit(Buffer.from('1'))
  socket.emit(deflateSync('2'))
  socket.emit(Buffer.from('3'))
  socket.emit(deflateSync('4'))
  socket.emit(Buffer.from('5'))
  socket.onclose?.({} as never)
  expect(got).toEqual(['1'])
  await until('the end', () => got.includes('closed'))
  expect(got).toEqual(['1', '2', '3', '4', '5', 'closed'])
})

it.each([
  ['damaged', Buffer.from('789cffffffff', 'hex')],
  ['truncated', deflateSync('hello').subarray(0, 8)]
])('refuses a %s message', async (_, message) => {
  const { socket, got, failures } = await open()
  socket.emit(message)
  socket.emit(Buffer.from('later'))
  await until('the end', () => got.includes('closed'))
  expect(failures.map(({ code }) => code)).toEqual(['BAD_FRAME'])
  expect(got).not.toContain('later')
})

it('decompresses no more after its owner has closed', async () => {
  const opened = await open(() => opened.transport.destroy())
  const other = await open()
  const bomb = deflateSync(Buffer.alloc(10_000_000))
  for (const { socket } of [opened, other]) socket.emit(bomb)
  other.socket.onclose?.({} as never)
  await until('all parts for the other', () => other.got.includes('closed'))
  expect(other.got.length).toBeGreaterThan(10)
  expect(opened.got.length).toBe(2)
})
