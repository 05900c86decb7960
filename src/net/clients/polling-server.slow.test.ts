import { once } from 'node:events'
import { Agent, request } from 'node:http'
import { connect as connectTo, type Socket } from 'node:net'
import { type Duplex, duplexPair } from 'node:stream'
import { text } from 'node:stream/consumers'
import { errorCodes } from '@ringset/base'
import { decodeFrame, type Packet, packet } from '@ringset/protocol/packets'
import {
  type ListenerTestOptions,
  startListener
} from '@ringset/test/support/client-listener-harness.ts'
import { frameOf } from '@ringset/test/support/raw-peer.ts'
import { until } from '@ringset/test/support/until.ts'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { WebSocket } from 'ws'
import {
  encodePollingRequest,
  exchangeFields,
  pollingDataBytes,
  pollingHeader,
  pollingOperations,
  readOffset,
  secretBytes
} from '../transports/polling-protocol.ts'
import { forwardedBytesMax, linkCodes, linkFrame } from './polling-links.ts'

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
  const get = async (bytes: Uint8Array, init: RequestInit = {}) => {
    const headers = { [pollingHeader]: Buffer.from(bytes).toString('hex') }
    const response = await fetch(`${url}?poll=1`, { headers, ...init })
    return { status: response.status, body: Buffer.from(await response.arrayBuffer()) }
  }
  const open = async (init?: RequestInit) => {
    const none = { operation: pollingOperations.open, secret: new Uint8Array(16), offset: 0 }
    const { status, body } = await post(encodePollingRequest(none), init)
    const secret = body.subarray(0, secretBytes)
    const bodyOf = (name: keyof typeof pollingOperations, offset: number, ...data: Uint8Array[]) =>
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
  return { ...under, url, post, get, open, signIn, kinds }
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

  // A load balancer treats a socket that closes without a response as a gateway failure.
  it('answers an upload that its retry has replaced', async () => {
    const { ports, open, kinds } = await start()
    const { bodyOf, call } = await open()
    const body = bodyOf('send', 0, connect, bye)
    const socket = connectTo(ports.ws, '127.0.0.1')
    socket.write(`POST / HTTP/1.1\r\nhost: a\r\ncontent-length: ${body.length}\r\n\r\n`)
    socket.write(body.subarray(0, -1))
    await until('the first part', () => kinds().includes('CONNECT'))
    await call('send', 0, connect, bye)
    expect(await text(socket)).toMatch('HTTP/1.1 502')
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
    expect((await call('receive', body.length)).status).toBe(410)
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
    // A socket counts as a connection until its first request, so the last socket may be refused
    // before it can get a 429.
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

  it('takes data and waits for data in one GET', async () => {
    const { signIn, get, listener, kinds } = await start()
    const { bodyOf, connId } = await signIn()
    const waiting = get(bodyOf('exchange', 0, exchangeFields(connect.length, false), bye))
    await until('the data', () => kinds().includes('BYE'))
    listener.send(connId, packet('LINK_PING', {}))
    const { body } = await waiting
    expect([readOffset(body, 0), readOffset(body, 8)]).toEqual([connect.length + bye.length, 0])
    expect(packetOf(body.subarray(16)).kind).toBe('LINK_PING')
    const brief = bodyOf('exchange', body.length - 16, exchangeFields(connect.length, true), bye)
    expect((await get(brief)).body).toHaveLength(16)
    expect(kinds()).toEqual(['CONNECT', 'BYE'])
    const invalid = [bodyOf('open', 0), bodyOf('exchange', 0), brief.subarray(0, 24)]
    for (const bytes of invalid) expect((await get(bytes)).status).toBe(400)
  })

  it('collects frequent pushes, but not answers', async () => {
    vi.useFakeTimers({ toFake: ['performance'] })
    onTestFinished(() => void vi.useRealTimers())
    const { signIn, listener, counts } = await start({ limits: { closingMs: -1 } })
    const { call, connId } = await signIn()
    const push = packet('PUSH', { pages: [] })
    let offset = 0
    const receive = async (...later: Packet[]): Promise<number> => {
      const before = counts.get('client_polling_requests_total')!
      const waiting = call('receive', offset)
      await until('the request', () => counts.get('client_polling_requests_total')! > before)
      for (const sent of later) {
        listener.send(connId, sent)
        listener.flush()
      }
      const { length } = (await waiting).body
      offset += length
      return length
    }
    const pushBytes = await receive(push)
    for (let i = 0; i < 3; i++) expect(await receive(push)).toBe(pushBytes)
    expect(await receive(push, push, push)).toBe(3 * pushBytes)
    expect(await receive(packet('LINK_PONG', {}), push)).toBe(
      frameOf(packet('LINK_PONG', {})).length
    )
  })

  it('upgrades a socket that a proxy has used for polling', async () => {
    const { url, kinds } = await start()
    const agent = new Agent({ keepAlive: true, maxSockets: 1 })
    const [answer] = await once(request(url, { method: 'OPTIONS', agent }).end(), 'response')
    const { localPort } = answer.socket
    await text(answer)
    const webSocket = new WebSocket(url.replace('http', 'ws'), { agent })
    onTestFinished(() => webSocket.terminate())
    const [[upgrade]] = await Promise.all([once(webSocket, 'upgrade'), once(webSocket, 'open')])
    webSocket.send(connect)
    await until('the packet', () => kinds().includes('CONNECT'))
    expect(upgrade.socket.localPort).toBe(localPort)
  })

  it('lets an address open more sockets for each of its signed-in clients', async () => {
    let nowMs = 0
    const clock = { nowMs: () => nowMs, wallMs: () => 0 }
    const limits = { exemptNetworks: [], connectionsPerSecondPerAddress: 2, closingMs: -1 }
    const { signIn, url } = await start({ clock, limits })
    const passes = () =>
      once(request(url, { method: 'OPTIONS', agent: false }).end(), 'response').then(
        ([response]) => response.resume() && true,
        () => false
      )
    await signIn()
    await passes()
    nowMs += 2_000
    let count = 0
    while (await passes()) count++
    expect(count).toBe(2 * (2 + 5))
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

describe('a gateway behind a load balancer', () => {
  async function startTwo() {
    const limits = { userBytesPerSecond: 0, greetingTimeoutMs: 60_000 }
    const peers = { ownTag: 7, find: () => undefined, dial: async () => undefined }
    const owner = await start({ limits, peers })
    const links: Duplex[] = []
    const dial = async () => {
      const [own, other] = duplexPair()
      own.once('close', () => other.destroy())
      other.once('close', () => own.destroy())
      owner.listener.adoptPollingLink(other)
      links.push(own)
      return own
    }
    const find = (tag: number) => (tag === 7 ? 'owner' : undefined)
    const other = await start({ limits, peers: { ownTag: 8, find, dial } })
    return { owner, other, links, dial, ...(await owner.signIn()) }
  }

  it('forwards the requests for another gateway on one link', async () => {
    const { owner, other, links, bodyOf, connId } = await startTwo()
    const waiting = other.post(bodyOf('receive', 0))
    const many = Buffer.alloc(bye.length * 1_000, bye)
    expect((await other.post(bodyOf('send', connect.length, many))).status).toBe(200)
    expect((await other.get(bodyOf('send', connect.length + many.length, bye))).status).toBe(200)
    owner.listener.send(connId, large)
    expect(packetOf((await waiting).body).payload).toMatchObject({ reconnectMs: 1 })
    expect([owner.kinds().length, links.length]).toEqual([1_002, 1])
  })

  it('tells a connection that has ended from a link that has failed', async () => {
    const { owner, other, links, bodyOf, connId } = await startTwo()
    const waiting = other.post(bodyOf('receive', 0))
    await until('the link', () => links.length > 0)
    links[0]!.destroy()
    expect((await waiting).status).toBe(502)
    const tooLarge = bodyOf('send', connect.length, Buffer.alloc(pollingDataBytes + 1))
    expect((await other.post(tooLarge)).status).toBe(400)
    expect((await other.post(bodyOf('close', connect.length))).status).toBe(200)
    await until('the close', () => owner.closed.includes(connId))
    expect((await other.post(bodyOf('receive', 0))).status).toBe(410)
  })

  it('tells the owner that a client has gone', async () => {
    const { owner, other, links, bodyOf, connId } = await startTwo()
    const controller = new AbortController()
    const waiting = other.post(bodyOf('receive', 0), { signal: controller.signal }).catch(() => {})
    await until('the link', () => links.length > 0)
    controller.abort()
    await waiting
    await until('the close', () => owner.closed.includes(connId))
  })

  it('closes a link with a frame that is too large', async () => {
    const link = await (await startTwo()).dial()
    link.write(linkFrame(1, linkCodes.request, Buffer.alloc(forwardedBytesMax + 1)))
    await until('the close', () => link.destroyed)
  })
})
