import { once } from 'node:events'
import { IncomingMessage } from 'node:http'
import { connect } from 'node:net'
import { setImmediate } from 'node:timers/promises'
import { errorCodes } from '@ringset/base'
import { type Packet, packet } from '@ringset/protocol/packets'
import {
  type ListenerTestOptions,
  type ListenerUnderTest,
  startListener
} from '@ringset/test/support/client-listener-harness.ts'
import { pongWith } from '@ringset/test/support/heartbeats.ts'
import { realClock } from '@ringset/test/support/peer-network-harness.ts'
import { frameOf, RawPeer, type RawPeerOptions } from '@ringset/test/support/raw-peer.ts'
import { until } from '@ringset/test/support/until.ts'
import { upgrade, webSocketFrame } from '@ringset/test/support/wire-bytes.ts'
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { WebSocket } from 'ws'
import { isAllowedAtGateway } from '../clients/allowed-pages.ts'
import { parsingLimits } from '../clients/paced-socket.ts'

const started: ListenerUnderTest[] = []
const peers: RawPeer[] = []

async function start(options: ListenerTestOptions = {}): Promise<ListenerUnderTest> {
  const under = await startListener(options)
  started.push(under)
  return under
}

function dial({ ports }: ListenerUnderTest, options?: RawPeerOptions): RawPeer {
  const peer = new RawPeer(ports.ws, 'ws', options)
  peers.push(peer)
  return peer
}

afterEach(async () => {
  for (const peer of peers.splice(0)) peer.socket.destroy()
  await Promise.all(started.splice(0).map(under => under.listener.stop()))
})

const connectPacket = packet('CONNECT', {
  token: 't',
  deviceId: 'd',
  class: 'web',
  sdkVersion: '1',
  connSeq: 1
})
const send = (bytes: number) => {
  const payload = { clientMsgId: 1, session: 's', type: 0, body: Buffer.alloc(bytes) }
  return frameOf(packet('SEND', payload, { bootId: 3, sequence: 1 }))
}

/** The close code that the client receives. */
async function closeCode({ webSocket }: RawPeer): Promise<number> {
  return new Promise(resolve => webSocket!.once('close', resolve))
}

/** The response to a plain HTTP request. */
function responseTo(request: string, { ports }: ListenerUnderTest): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: '127.0.0.1', port: ports.ws })
    let text = ''
    socket.on('data', chunk => {
      text += chunk
    })
    socket.on('close', () => resolve(text)).on('error', reject)
    socket.write(request)
  })
}

describe('a web page', () => {
  const host = 'chat.example.com:7131'
  it.each([
    ['https://chat.example.com', [], true],
    ['https://entry.example.com:7080', [], true],
    ['http://localhost:5173', [], true],
    ['http://[::1]:8080', [], true],
    ['https://other.example.com', [], false],
    ['https://localhost.example.com', [], false],
    ['null', [], false],
    ['https://other.example.com', ['https://other.example.com'], true],
    ['https://chat.example.com', ['https://other.example.com'], false],
    ['https://entry.example.com', ['https://other.example.com'], false],
    ['https://entry.example.com:7080', ['https://other.example.com'], true],
    ['https://chat.example.com:7080', ['https://other.example.com'], true],
    ['https://chat.example.com:7131', ['https://other.example.com'], true],
    ['https://evil.example.com:7080', ['https://other.example.com'], false],
    ['http://localhost:5173', ['https://other.example.com'], false]
  ])('of origin %s may connect if the allowed ones are %j: %s', (origin, origins, expected) => {
    const pages = {
      origins,
      loopback: false,
      entryPoints: [{ host: 'entry.example.com', port: 7080 }]
    }
    expect(isAllowedAtGateway(origin, host, pages)).toBe(expected)
  })

  const pages = { origins: ['https://chat.example.com'], loopback: false, entryPoints: [] }

  it('of another origin can ask for the reason, and its packets are ignored', async () => {
    const under = await start({ pages })
    const origin = 'https://other.example.com'
    const page = new RawPeer(under.ports.ws, 'ws', { origin, query: '?refusal=frame' })
    page.write(frameOf(connectPacket))
    expect((await page.first('ERROR')).payload.text).toContain(`${origin} is not in`)
    await page.gone()
    expect(under.received).toEqual([])
  })

  it('of another origin gets 403', async () => {
    const under = await start({ pages })
    const allowed = dial(under, { origin: 'https://chat.example.com' })
    allowed.write(frameOf(connectPacket))
    await until('connected', () => under.received.length === 1)
    const refused = dial(under, { origin: 'https://other.example.com' })
    const error = await new Promise<Error>(resolve => refused.webSocket!.once('error', resolve))
    expect(error.message).toContain('403')
    await until('closed', () => under.closed.length === 1)
    expect(under.counts.get('client_origins_refused_total')).toBe(1)
    // Non-browser clients send no origin.
    dial(under).write(frameOf(connectPacket))
    await until('connected', () => under.received.length === 2)
  })
})

describe('WebSocket messages', () => {
  it('are read as one stream: a message may hold several frames or a part of one', async () => {
    const under = await start()
    const peer = dial(under)
    const connecting = frameOf(connectPacket)
    const sent = send(3_000)
    peer.write(connecting.subarray(0, 3), connecting.subarray(3), Buffer.concat([sent, sent, sent]))
    await until('all', () => under.received.length === 4)
  })

  it('are not compressed by permessage-deflate', async () => {
    const peer = dial(await start(), { perMessageDeflate: true })
    await new Promise(resolve => peer.webSocket!.once('open', resolve))
    expect(peer.webSocket!.extensions).toBe('')
  })

  it('of the type text are refused', async () => {
    const peer = dial(await start())
    await new Promise(resolve => peer.webSocket!.once('open', resolve))
    peer.webSocket!.send('hello')
    expect(await closeCode(peer)).toBe(1_000)
    expect(peer.errors).toEqual([errorCodes.BAD_FRAME.number])
  })

  it('above the limit of a frame close the connection with code 1009', async () => {
    const under = await start({ limits: { frameBytes: 20_000 } })
    const peer = dial(under)
    peer.write(frameOf(connectPacket))
    await until('connected', () => under.received.length === 1)
    peer.write(send(19_000))
    await until('accepted', () => under.received.length === 2)
    peer.write(Buffer.alloc(20_001))
    expect(await closeCode(peer)).toBe(1_009)
    await until('closed', () => under.closed.length === 1)
  })

  it('of an unauthenticated client are not collected', async () => {
    const under = await start({ limits: { greetingBytes: 2_000 } })
    const peer = dial(under)
    await new Promise(resolve => peer.webSocket!.once('open', resolve))
    // Send only the start of a 1 MiB message.
    peer.socket.write(Buffer.from('82ff000000000010000000000000', 'hex'))
    peer.socket.write(Buffer.alloc(3_000))
    await until('refused', () => peer.errors.length === 1)
    expect(peer.errors).toEqual([errorCodes.UNEXPECTED_PACKET.number])
    await until('closed', () => under.closed.length === 1)
  })
})

describe('a large message', () => {
  const large = (sequence: number) => {
    const payload = { session: 's', first: 1, latest: 1, messages: [], stale: false }
    const text = { msgid: 1, from: 'a', deviceId: 'd', clientMsgId: 1, type: 0, atMs: 1 }
    const messages = [{ ...text, body: Buffer.alloc(100_000, 'hello, ') }]
    return packet('HISTORY_OK', { ...payload, messages }, { bootId: 3, sequence })
  }
  const small = (sequence: number) => packet('PONG', pongWith(), { bootId: 3, sequence })

  async function connected(options: RawPeerOptions): Promise<[ListenerUnderTest, RawPeer]> {
    const under = await start()
    const peer = dial(under, options)
    peer.write(frameOf(connectPacket))
    await until('connected', () => under.received.length === 1)
    return [under, peer]
  }

  it('is compressed for a client that asks for it, in order with others', async () => {
    const [{ listener }, peer] = await connected({ compress: true })
    const sendAll = (...all: Packet[]): void => {
      for (const packet of all) {
        listener.send(1, packet)
        listener.flush()
      }
    }
    let count = 0
    // Repeat as needed, because a slow machine sends some messages uncompressed.
    while (peer.compressed < 3) {
      sendAll(large(count++), small(count++), small(count++))
      await until('these', () => peer.frames.length === count)
    }
    expect(peer.frames[0]!.packet.payload).toEqual(large(0).payload)
    sendAll(large(count++), small(count++))
    listener.close(1, 'KICKED')
    await peer.gone()
    const sequences = peer.frames.map(frame => frame.packet.sequence)
    expect(sequences).toEqual([...Array.from({ length: count }, (_, i) => i), 0])
    expect(peer.errors).toEqual([errorCodes.KICKED.number])
  })

  it('is not compressed for others', async () => {
    const [{ listener }, peer] = await connected({})
    listener.send(1, large(0))
    await until('the message', () => peer.frames.length === 1)
    expect(peer.compressed).toBe(0)
  })

  it('is not compressed while much data waits behind it', async () => {
    const [{ listener }, peer] = await connected({ compress: true })
    for (let i = 0; i < 5; i++) expect(listener.send(1, large(i))).toBe(true)
    // Otherwise the last message is written in a later turn, with nothing behind it.
    listener.flush()
    await until('all', () => peer.frames.length === 5)
    expect(peer.frames.map(frame => frame.packet.sequence)).toEqual([0, 1, 2, 3, 4])
    expect(peer.compressed).toBe(0)
  })

  it('to one client does not delay those to others', async () => {
    const [under, first] = await connected({ compress: true })
    const second = dial(under, { compress: true })
    second.write(frameOf(connectPacket))
    await until('connected', () => under.received.length === 2)
    for (let count = 1; first.compressed === 0; count++) {
      for (const connId of [1, 2]) under.listener.send(connId, large(1))
      await until('both', () => first.frames.length + second.frames.length === 2 * count)
    }
    expect(second.compressed).toBe(0)
  })
})

describe('the port for WebSocket', () => {
  it('answers other requests with 426', async () => {
    const under = await start()
    const response = await responseTo('GET / HTTP/1.1\r\nHost: a\r\n\r\n', under)
    expect(response).toMatch(/^HTTP\/1.1 426 /)
    await until('closed', () => under.closed.length === 1)
  })

  it.each([
    ['GET', []],
    ['GET', ['127.0.0.1']],
    ['OPTIONS', []],
    ['OPTIONS', ['127.0.0.1']]
  ])('parses few pipelined requests with %s (proxies: %j)', async (method, exemptNetworks) => {
    const under = await start({ limits: { exemptNetworks } })
    // The server makes one such call for each request that it parses.
    const parsed = vi.spyOn(IncomingMessage.prototype, '_addHeaderLines' as 'destroy')
    onTestFinished(() => parsed.mockRestore())
    const request = `${method} / HTTP/1.1\r\nHost: a\r\n\r\n`
    await responseTo(request.repeat(2_000), under).catch(() => {})
    expect(parsed.mock.calls.length).toBeGreaterThan(0)
    expect(parsed.mock.calls.length).toBeLessThan(20 + parsingLimits.sliceBytes / request.length)
  })

  it.each([[[]], [['127.0.0.1']]])(
    'reads the frames that arrive with the upgrade (proxies: %j)',
    async exemptNetworks => {
      const under = await start({ limits: { exemptNetworks } })
      const head = ['GET / HTTP/1.1', 'Host: a', 'Connection: Upgrade', 'Upgrade: websocket']
      head.push('Sec-WebSocket-Version: 13', `Sec-WebSocket-Key: ${'A'.repeat(22)}==`, '\r\n')
      const frames = [frameOf(connectPacket), ...Array.from({ length: 100 }, () => send(50))]
      const messages = frames.flatMap(frame => [
        Buffer.from([0x82, 0x80 | frame.length, 0, 0, 0, 0]),
        frame
      ])
      const socket = connect({ host: '127.0.0.1', port: under.ports.ws })
      socket.write(Buffer.concat([Buffer.from(head.join('\r\n')), ...messages]))
      await until('all packets', () => under.received.length === frames.length)
      socket.destroy()
    }
  )

  it('applies the limits of unauthenticated connections to unfinished requests', async () => {
    const under = await start({ limits: { greetings: 1, greetingTimeoutMs: 200 } })
    const unfinished = responseTo('GET / HTTP/1.1\r\nHost: ', under)
    await until('accepted', () => under.opened.length === 1)
    const second = dial(under)
    expect(await closeCode(second)).toBe(1_000)
    expect(second.errors).toEqual([errorCodes.TOO_MANY_CONNECTIONS.number])
    expect(await unfinished).toBe('')
  })

  it.each([
    ['pings', (socket: WebSocket) => socket.ping()],
    ['pongs', (socket: WebSocket) => socket.pong()],
    ['empty messages', (socket: WebSocket) => socket.send(Buffer.alloc(0))]
  ])('counts %s like packets', async (_, sendOne) => {
    let nowMs = 0
    const clock = { ...realClock, nowMs: () => nowMs }
    const under = await start({ clock, limits: { userBytesPerSecond: 40_000 } })
    const peer = dial(under)
    peer.write(frameOf(connectPacket))
    await until('connected', () => under.received.length === 1)
    const answered = new Promise(resolve => peer.webSocket!.once('pong', resolve))
    peer.webSocket!.ping('a')
    expect(String(await answered)).toBe('a')
    // These frames drain the user's token bucket, which refills only as the clock advances.
    for (let i = 0; i < 100; i++) sendOne(peer.webSocket!)
    peer.write(send(1))
    // Client and gateway share the event loop: this many turns are enough for the gateway to read
    // all frames.
    for (let turns = 0; turns < 1_000; turns++) await setImmediate()
    expect(under.received).toHaveLength(1)
    await until('the message after them', () => {
      nowMs += 100
      return under.received.length === 2
    })
  })

  it('refuses a message of very many fragments', async () => {
    const peer = dial(await start())
    await new Promise(resolve => peer.webSocket!.once('open', resolve))
    for (let i = 0; i < 200; i++) peer.webSocket!.send(Buffer.alloc(0), { fin: false })
    expect(await closeCode(peer)).toBe(1_008)
  })
})

it.each([
  ['ping', 9],
  ['pong', 10],
  ['message', 2]
])('the parser stops after a few frames of the kind %s before CONNECT', async (event, opcode) => {
  const under = await start({ limits: { closingMs: 1 } })
  const emit = vi.spyOn(WebSocket.prototype, 'emit')
  onTestFinished(() => emit.mockRestore())
  const socket = connect(under.ports.ws, '127.0.0.1').on('error', () => {})
  socket.write(
    Buffer.concat([Buffer.from(upgrade()), ...Array(2_000).fill(webSocketFrame(opcode))])
  )
  await new Promise(resolve => socket.resume().once('close', resolve))
  const parsed = emit.mock.calls.filter(([name]) => name === event).length
  expect(parsed).toBeGreaterThan(10)
  expect(parsed).toBeLessThan(40)
})

it('a message has fewer fragments before CONNECT than after it', async () => {
  const under = await start()
  const peer = dial(under)
  await once(peer.webSocket!, 'open')
  for (let n = 0; n < 9; n++) peer.webSocket!.send(Buffer.of(0), { fin: false })
  expect(await closeCode(peer)).toBe(1008)
})
