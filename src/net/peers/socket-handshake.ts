import type { Socket } from 'node:net'
import { ByteWriter } from '../../base/bytes.ts'
import { errorCodeOf, errorCodes } from '../../base/error-codes/error-codes.ts'
import { RingsetError } from '../../base/errors.ts'
import { decodeFrame, encodeFrame, headerBytes, linkIndex } from '../../protocol/packets/frame.ts'
import type { KindName, PayloadOf } from '../../protocol/packets/kinds.ts'
import { type Packet, packet } from '../../protocol/packets/packet.ts'
import type { DialedAddress } from '../address.ts'
import {
  helloMac,
  type Listening,
  macsEqual,
  makeNonce,
  misdirection,
  routeOf,
  welcomeMac
} from './handshake.ts'

const frameLimitBytes = 4_096
const lengthBytes = 4

/**
 * The handshake of links, for connections that then use another protocol. Rejects when the peer
 * does not know the key or is not the expected process. The caller closes the socket. Reads no
 * bytes after the handshake.
 * @param startedMs time before the socket began to connect, of `performance.now()`.
 */
export async function dialerHandshake(
  socket: Socket,
  key: Buffer,
  dialed: DialedAddress,
  startedMs: number
): Promise<void> {
  const { nonce } = await receive(socket, 'CHALLENGE')
  const route = routeOf(dialed, socket, startedMs, performance.now())
  const own = { nodeId: '', bootId: 0, purpose: 'control', endpoints: [] } as const
  const hello = { ...own, endpoints: [], ...route, nonce: makeNonce(), mac: nonce }
  hello.mac = helloMac(key, nonce, hello)
  send(socket, packet('HELLO', hello))
  const welcome = await receive(socket, 'WELCOME')
  if (!macsEqual(welcome.mac, welcomeMac(key, hello.mac, welcome))) {
    throw new RingsetError('UNAUTHENTICATED')
  }
  if (dialed.nodeId !== '' && welcome.nodeId !== dialed.nodeId) throw new RingsetError('WRONG_NODE')
}

/**
 * The accepting side of `dialerHandshake`. Sends the reason of a rejection to the peer.
 * @param listening in the time of `performance.now()`.
 */
export async function acceptorHandshake(
  socket: Socket,
  key: Buffer,
  nodeId: string,
  listening: Listening
): Promise<void> {
  try {
    const nonce = makeNonce()
    const challengedMs = performance.now()
    send(socket, packet('CHALLENGE', { nonce }))
    const hello = await receive(socket, 'HELLO')
    if (hello.purpose !== 'control') {
      throw new RingsetError('WRONG_PORT', 'this is the control port of a node, not its peer port')
    }
    if (!macsEqual(hello.mac, helloMac(key, nonce, hello))) {
      throw new RingsetError('UNAUTHENTICATED')
    }
    const wrong = misdirection(hello, nodeId, listening, socket, challengedMs)
    if (wrong !== undefined) throw wrong
    const welcome = { nodeId, bootId: 0, endpoints: [], mac: hello.mac, hints: [] }
    welcome.mac = welcomeMac(key, hello.mac, welcome)
    send(socket, packet('WELCOME', welcome))
  } catch (error) {
    if (error instanceof RingsetError) {
      const code = errorCodes[error.code].number
      const text = error.message.slice(0, 200)
      send(socket, packet('ERROR', { code, text, retryAfterMs: 0, hint: undefined }))
    }
    throw error
  }
}

function send(socket: Socket, sent: Packet): void {
  const writer = new ByteWriter(512)
  encodeFrame(writer, sent, linkIndex, linkIndex, 0, 0)
  if (socket.writable) socket.write(writer.copy())
}

async function receive<K extends KindName>(socket: Socket, kind: K): Promise<PayloadOf<K>> {
  const length = await read(socket, lengthBytes)
  const sizeBytes = length.readUInt32BE(0)
  if (sizeBytes < headerBytes - lengthBytes || sizeBytes > frameLimitBytes) {
    throw new RingsetError('BAD_FRAME')
  }
  const frame = Buffer.concat([length, await read(socket, sizeBytes)])
  const { packet: received } = decodeFrame(frame, 0, frame.length)
  if (received.kind === 'ERROR') {
    throw new RingsetError(errorCodeOf(received.payload.code), received.payload.text || undefined)
  }
  if (received.kind !== kind) throw new RingsetError('UNEXPECTED_PACKET')
  return received.payload as PayloadOf<K>
}

/** Reads exactly `sizeBytes`. Further bytes stay in the socket. */
function read(socket: Socket, sizeBytes: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const end = (): void => {
      socket.off('readable', take).off('close', onClose)
    }
    const onClose = (): void => {
      end()
      reject(new RingsetError('UNREACHABLE', 'the connection was closed during the handshake'))
    }
    const take = (): void => {
      const bytes = socket.read(sizeBytes) as Buffer | null
      // At the end of the stream, fewer bytes may be returned.
      if (bytes === null || bytes.length < sizeBytes) return
      end()
      resolve(bytes)
    }
    socket.on('readable', take).on('close', onClose)
    if (socket.closed) onClose()
    else take()
  })
}
