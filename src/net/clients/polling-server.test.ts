import { request } from 'node:http'
import { connect as connectTo, type Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { errorCodes } from '@ringset/core/base/error-codes/error-codes.ts'
import { decodeFrame } from '@ringset/core/protocol/packets/frame.ts'
import { packet } from '@ringset/core/protocol/packets/packet.ts'
import {
  type ListenerTestOptions,
  startListener
} from '@ringset/test/support/client-listener-harness.ts'
import { frameOf } from '@ringset/test/support/raw-peer.ts'
import { until } from '@ringset/test/support/until.ts'
import { describe, expect, it, onTestFinished } from 'vitest'
import {
  encodePollingRequest,
  pollingDataBytes,
  pollingOperations,
  secretBytes
} from '../transports/polling-protocol.ts'

const connect = frameOf(
  packet('CONNECT', { token: 'ann', deviceId: 'd', class: 'web', sdkVersion: '1', connSeq: 1 })
)
const bye = frameOf(packet('BYE', {}))
const large = packet('GATEWAYS', {
  addresses: Array.from({ length: 50 }, () => 'x'.repeat(200)),
  reconnectMs: 1
})

async function start(options: ListenerTestOptions = {}) {
  const under = await startListener(options)
  onTestFinished(() => under.listener.stop())
  const url = `http://127.0.0.1:${under.ports.ws}/any/path`
  const post = async (body: Uint8Array<ArrayBuffer>, init: RequestInit = {}) => {
    const response = await fetch(url, { method: 'POST', body, ...init })
    return { status: response.status, body: Buffer.from(await response.arrayBuffer()) }
  }
  const open = async (init?: RequestInit) => {
    const none = { operation: pollingOperations.open, secret: new Uint8Array(16), offset: 0 }
    const { status, body } = await post(encodePollingRequest(none), init)
    const secret = body.subarray(0, secretBytes)
    const bodyOf = (name: keyof typeof pollingOperations, offset: number, ...data: Buffer[]) =>
      encodePollingRequest({ operation: pollingOperations[name], secret, offset }, data)
    const call = (...given: Parameters<typeof bodyOf>) => post(bodyOf(...given))
    return { status, first: body.subarray(secretBytes), bodyOf, call, connId: under.opened.at(-1)! }
  }
  const signIn = async () => {
    const opened = await open()
    await opened.call('send', 0, connect)
    return opened
  }
  const kinds = () => under.received.map(({ packet }) => packet.kind)
  return { ...under, url, post, open, signIn, kinds }
}

const packetOf = (bytes: Buffer) => decodeFrame(bytes, 0, bytes.length).packet

describe('a gateway with clients by long polling', () => {
  it('gives an anonymous request the time of a sign-in, and an upload more', async () => {
    const { ports, signIn, kinds } = await start({ limits: { greetingTimeoutMs: 1_000 } })
    const body = (await signIn()).bodyOf('send', connect.length, bye)
    const head = `POST / HTTP/1.1\r\nhost: a\r\ncontent-length: ${body.length}\r\n\r\n`
    const sockets = [Buffer.concat([Buffer.from(head), body.subarray(0, -1)]), 'POST / HT', head]
    const [upload, ...anonymous] = sockets.map(bytes => {
      const socket = connectTo(ports.ws, '127.0.0.1').on('error', () => {})
      socket.write(bytes)
      return socket
    })
    for (const answer of await Promise.all(anonymous.map(text))) expect(answer).toMatch(/^\S+ 408/)
    upload!.write(body.subarray(-1))
    await until('the upload', () => kinds().includes('BYE'))
    upload!.destroy()
  })

  it('delivers the bytes of repeated and overlapping requests once', async () => {
    const { open, kinds } = await start()
    const { call } = await open()
    await call('send', 0, connect.subarray(0, 10))
    await call('send', 0, connect, bye)
    await call('send', 0, connect)
    expect((await call('send', connect.length, bye, bye)).status).toBe(200)
    expect(kinds()).toEqual(['CONNECT', 'BYE', 'BYE'])
    expect((await call('send', 10_000, bye)).status).toBe(400)
  })

  it('repeats a response until its bytes are confirmed', async () => {
    const { signIn, listener } = await start()
    const { call, connId } = await signIn()
    const waiting = call('receive', 0)
    listener.send(connId, packet('LINK_PING', {}))
    const { body } = await waiting
    expect(packetOf(body).kind).toBe('LINK_PING')
    expect((await call('receive', 0)).body).toEqual(body)
    expect((await call('receive', body.length + 1)).status).toBe(400)
    listener.send(connId, packet('LINK_PONG', {}))
    expect(packetOf((await call('receive', body.length)).body).kind).toBe('LINK_PONG')
    expect((await call('receive', 0)).status).toBe(400)
  })

  it('states the reason of a close, and then that the connection has ended', async () => {
    const { signIn, listener, closed } = await start({ limits: { closingMs: 60_000 } })
    const { call, connId } = await signIn()
    listener.close(connId, 'KICKED')
    const { body } = await call('receive', 0)
    expect(packetOf(body).payload).toMatchObject({ code: errorCodes.KICKED.number })
    expect((await call('receive', body.length)).status).toBe(410)
    await until('the close', () => closed.includes(connId))
    expect((await call('receive', body.length)).status).toBe(404)
  })

  it('delivers the data of `close` before the end', async () => {
    const { signIn, closed, kinds } = await start()
    const { call, connId } = await signIn()
    await call('close', connect.length, bye)
    await until('the close', () => closed.includes(connId))
    expect(kinds()).toEqual(['CONNECT', 'BYE'])
  })

  it('refuses another secret, and requests that are not of the protocol', async () => {
    const { signIn, post, url, kinds } = await start()
    const forged = (await signIn()).bodyOf('send', connect.length, bye)
    forged[1]! ^= 1
    expect((await post(forged)).status).toBe(404)
    for (const sizeBytes of [0, 24])
      expect((await post(new Uint8Array(sizeBytes))).status).toBe(400)
    expect((await fetch(url, { method: 'PUT' })).status).toBe(400)
    expect(kinds()).toEqual(['CONNECT'])
  })

  it('refuses a page of another origin', async () => {
    const { open, kinds } = await start()
    const { first, call } = await open({ headers: { origin: 'https://evil.example' } })
    expect(packetOf(first).payload).toMatchObject({ code: errorCodes.ORIGIN_REFUSED.number })
    await call('send', 0, connect)
    expect(kinds()).toEqual([])
  })

  it('counts connections, and not their sockets, for its limits', async () => {
    const { signIn, open, listener } = await start({ limits: { connections: 1 } })
    const { call } = await signIn()
    const { first } = await open()
    expect(packetOf(first).payload).toMatchObject({ code: errorCodes.TOO_MANY_CONNECTIONS.number })
    expect((await call('send', connect.length, bye)).status).toBe(200)
    expect(listener.connections).toBe(1)
  })

  it('limits the connections that one address opens on one socket', async () => {
    const { open } = await start({ limits: { exemptNetworks: [], connectionsPerAddress: 3 } })
    const statuses: number[] = []
    // A socket counts until its first request, so the last one may be refused instead.
    for (let i = 0; i < 4; i++) statuses.push((await open().catch(() => ({ status: 429 }))).status)
    expect(statuses).toEqual([200, 200, 200, 429])
  })

  it.for([
    ['an anonymous client', 0],
    ['a user', 1]
  ] as const)('limits the sockets on which %s has polled', async ([, heldSockets]) => {
    const limits = { greetings: 4, greetingTimeoutMs: 60_000 }
    const { open, signIn, ports, counts } = await start({ limits })
    const body = (await (heldSockets > 0 ? signIn() : open())).bodyOf('receive', 0)
    const head = `POST / HTTP/1.1\r\nhost: a\r\ncontent-length: ${body.length}\r\n\r\n`
    const sockets = new Set<Socket>()
    onTestFinished(() => {
      for (const socket of sockets) socket.destroy()
    })
    const requests = () => counts.get('client_polling_requests_total')!
    for (let i = 0; i < 20; i++) {
      const before = requests()
      const socket = connectTo(ports.ws, '127.0.0.1').on('error', () => {})
      sockets.add(socket.resume().on('close', () => sockets.delete(socket)))
      // The second request never gets its body.
      socket.write(Buffer.concat([Buffer.from(head), body, Buffer.from(head)]))
      await until('the request', () => requests() > before)
    }
    await until('the others are closed', () => sockets.size <= limits.greetings + heldSockets)
  })

  it('closes a client that confirms nothing as a slow one', async () => {
    const { signIn, listener } = await start({ limits: { closingMs: 60_000 } })
    const { call, connId } = await signIn()
    let sent = 0
    while (listener.send(connId, large)) sent++
    expect(sent).toBeLessThan(300)
    expect((await call('receive', 0)).body).toHaveLength(pollingDataBytes)
    await call('close', connect.length)
  })

  it('does not read the request of a user without a budget', async () => {
    const clock = { nowMs: () => 0, wallMs: () => 0 }
    const { signIn, url, received } = await start({ clock, limits: { closingMs: -1 } })
    const { bodyOf } = await signIn()
    const flood = bodyOf('send', connect.length, Buffer.alloc(bye.length * 2 ** 20, bye))
    const sent = request(url, { method: 'POST' }).on('error', () => {})
    sent.end(flood)
    await until('the end of the budget', () => received.length > 500)
    await signIn()
    expect(received.length).toBeLessThan(1_100)
    expect(sent.writableFinished).toBe(false)
    sent.destroy()
  })

  it('ends the connection soon after its client has gone', async () => {
    const { signIn, post, closed, counts } = await start()
    const { bodyOf, connId } = await signIn()
    const controller = new AbortController()
    const waiting = post(bodyOf('receive', 0), { signal: controller.signal }).catch(() => {})
    await until('the request', () => counts.get('client_polling_requests_total') === 3)
    controller.abort()
    await waiting
    await until('the close', () => closed.includes(connId))
  })
})
