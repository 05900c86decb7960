import { once } from 'node:events'
import { connect } from 'node:net'
import { packet } from '@ringset/protocol/packets'
import { frameOf } from '../raw-peer.ts'
import { upgrade, webSocketFrame } from '../wire-bytes.ts'
import type { Target } from './hostile-state.ts'
import type { Answer, Probe } from './probes.ts'

const opcodes = { continuation: 0, text: 1, binary: 2, close: 8, ping: 9, pong: 10 }
const empty = Buffer.alloc(0)
/** The start of a server's close frame. Two bytes of the status follow. */
const closeHeader = Buffer.of(0x80 | opcodes.close, 2)
const linkPing = frameOf(packet('LINK_PING', {}, { bootId: 7, sequence: 1 }))

const inFragments = (count: number): Buffer =>
  Buffer.concat([
    webSocketFrame(opcodes.binary, empty, false),
    ...Array(count - 2).fill(webSocketFrame(opcodes.continuation, empty, false)),
    webSocketFrame(opcodes.continuation)
  ])

/** The smallest inputs of a WebSocket. None of them is a request. */
const units: Record<string, Buffer> = {
  ...Object.fromEntries(
    Object.entries(opcodes).map(([name, opcode]) => [name, webSocketFrame(opcode)])
  ),
  'few fragments': inFragments(3),
  'many fragments': inFragments(64),
  LINK_PING: webSocketFrame(opcodes.binary, linkPing),
  'LINK_PING in one message': webSocketFrame(
    opcodes.binary,
    Buffer.concat(Array(100).fill(linkPing))
  ),
  'LINK_PING byte by byte': Buffer.concat(
    [...linkPing].map(byte => webSocketFrame(opcodes.binary, Buffer.of(byte)))
  )
}

/** One size is within the limit of bytes before CONNECT, and the other fills a read. */
const sizesBytes = [15_000, 64_000]
let connSeq = Date.now()

/** Each probe is one WebSocket that is filled with one unit, before or after its sign-in. */
export function* controlFrameProbes(target: Target): Generator<Probe> {
  for (const port of ['anonymous', 'websocket'] as const) {
    for (const [operation, unit] of Object.entries(units)) {
      for (const sizeBytes of sizesBytes) {
        const frames = Buffer.alloc(sizeBytes - (sizeBytes % unit.length), unit)
        const send = () => fill(target, frames, port === 'websocket')
        yield { name: `${port} ${operation}: ${sizeBytes} bytes`, port, operation, send }
      }
    }
  }
}

async function fill({ ports, token }: Target, frames: Buffer, signsIn: boolean): Promise<Answer> {
  const socket = connect({ host: '127.0.0.1', port: ports.ws, noDelay: true })
  const closed = new Promise(resolve => socket.on('error', () => {}).once('close', resolve))
  socket.write(upgrade())
  await once(socket, 'data')
  if (signsIn) {
    const device = { token, deviceId: 'frames', class: 'bot', sdkVersion: '' } as const
    const hello = frameOf(packet('CONNECT', { ...device, connSeq: ++connSeq }))
    socket.write(webSocketFrame(opcodes.binary, hello))
    await once(socket, 'data')
  }
  // The gateway closes when it has read all frames, or has refused the rest. After a refusal the
  // socket stays open for a second, whose background work must not count for the probe.
  socket.on('data', (data: Buffer) => {
    if (data.subarray(-4, -2).equals(closeHeader)) socket.destroy()
  })
  socket.write(Buffer.concat([frames, webSocketFrame(opcodes.close)]))
  await closed
  return { outcome: 'ok', sentBytes: frames.length, answerBytes: socket.bytesRead, retryAfterMs: 0 }
}
