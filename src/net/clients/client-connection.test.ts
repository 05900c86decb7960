import { createServer } from 'node:net'
import type { RingsetError } from '@ringset/base'
import { answer, type Packet, packet } from '@ringset/protocol/packets'
import {
  type ListenerTestOptions,
  type ListenerUnderTest,
  startListener
} from '@ringset/test/support/client-listener-harness.ts'
import { pongWith, position } from '@ringset/test/support/heartbeats.ts'
import { until } from '@ringset/test/support/until.ts'
import { afterEach, describe, expect, it } from 'vitest'
import { listenOn } from '../address.ts'
import { ClientConnection, type ClientConnectionOptions } from './client-connection.ts'
import { gatewaySockets } from './gateway-sockets.ts'

const started: ListenerUnderTest[] = []
const open: ClientConnection[] = []

async function start(options: ListenerTestOptions = {}): Promise<ListenerUnderTest> {
  const under = await startListener({
    onPacket: (listener, connId, got) => {
      if (got.kind === 'PING') {
        listener.send(connId, answer(got, 'PONG', pongWith()))
      }
    },
    ...options
  })
  started.push(under)
  return under
}

interface Client {
  readonly connection: ClientConnection
  readonly received: Packet[]
  readonly closed: (RingsetError | undefined)[]
}

async function client(
  address: string,
  options: Partial<ClientConnectionOptions> = {}
): Promise<Client> {
  const received: Packet[] = []
  const closed: (RingsetError | undefined)[] = []
  const connection = await ClientConnection.connect(gatewaySockets(), address, {
    onPacket: got => received.push(got),
    onClose: error => closed.push(error),
    ...options
  })
  open.push(connection)
  return { connection, received, closed }
}

afterEach(async () => {
  for (const connection of open.splice(0)) connection.close()
  await Promise.all(started.splice(0).map(under => under.listener.stop()))
})

const ping = (sequence: number) =>
  packet(
    'PING',
    { intervalMs: 1, share: 0, cursors: [], fromNewest: false, position, periodic: false },
    { bootId: 4, sequence }
  )
const connectPacket = packet('CONNECT', {
  token: 't',
  deviceId: 'd',
  class: 'bot',
  sdkVersion: '1',
  connSeq: 1
})

describe('ClientConnection', () => {
  it('sends and receives in order', async () => {
    const under = await start()
    const { connection, received } = await client(under.address)
    connection.send(connectPacket)
    for (let i = 0; i < 100; i++) expect(connection.send(ping(i))).toBe(true)
    await until('all', () => received.length === 100)
    expect(received.map(got => got.sequence)).toEqual(received.map((_, i) => i))
  })

  it('reports the reason of the server once', async () => {
    const under = await start()
    const { connection, closed } = await client(under.address)
    await until('open', () => under.opened.length === 1)
    under.listener.close(under.opened[0]!, 'BAD_TOKEN', 'no')
    await until('closed', () => closed.length === 1)
    expect(closed[0]).toMatchObject({ code: 'BAD_TOKEN', message: 'no' })
    expect(connection.send(ping(1))).toBe(false)
    connection.close()
    expect(closed.length).toBe(1)
  })

  it('reports a lost connection with an error, and its own close without one', async () => {
    const under = await start()
    const lost = await client(under.address)
    await until('open', () => under.opened.length === 1)
    under.listener.close(under.opened[0]!)
    await until('closed', () => lost.closed.length === 1)
    expect(lost.closed[0]).toMatchObject({ code: 'UNREACHABLE' })
    const left = await client(under.address)
    left.connection.send(ping(1))
    left.connection.close()
    expect(left.connection.send(ping(2))).toBe(false)
    await until('closed', () => left.closed.length === 1)
    expect(left.closed).toEqual([undefined])
    await until('what was sent', () => under.received.length === 1)
    expect(left.received).toEqual([])
  })

  it('rejects closed ports and invalid addresses', async () => {
    const server = createServer()
    const { port } = await listenOn(server, { host: '127.0.0.1', port: 0 }, console)
    await new Promise(resolve => server.close(resolve))
    const options = { onPacket: () => {}, onClose: () => {} }
    await expect(
      ClientConnection.connect(gatewaySockets(), `tcp://127.0.0.1:${port}`, options)
    ).rejects.toMatchObject({ code: 'UNREACHABLE' })
    for (const address of ['nonsense', 'udp://x:1', 'x:0', 'x:70000', 'a b:1', '']) {
      await expect(
        ClientConnection.connect(gatewaySockets(), address, options)
      ).rejects.toMatchObject({
        code: 'CONFIG_INVALID'
      })
    }
  })

  it('closes with an error code after invalid data', async () => {
    const server = createServer(socket => socket.end(Buffer.alloc(60)))
    const { port } = await listenOn(server, { host: '127.0.0.1', port: 0 }, console)
    const { closed } = await client(`127.0.0.1:${port}`)
    await until('closed', () => closed.length === 1)
    expect(closed[0]).toMatchObject({ code: 'BAD_FRAME' })
    server.close()
  })

  it('reports when too much is unsent or a frame is too large', async () => {
    const under = await start({ limits: { userBytesPerSecond: 1 } })
    const limits = { queueBytes: 200_000, frameBytes: 50_000 }
    const { connection } = await client(under.address, { limits })
    connection.send(connectPacket)
    await until('in', () => under.received.length === 1)
    const send = (bytes: number) =>
      packet('SEND', { clientMsgId: 1, session: 's', type: 0, body: Buffer.alloc(bytes) })
    expect(connection.send(send(50_000))).toBe(false)
    await until('full', () => !connection.send(send(40_000)))
  })
})
