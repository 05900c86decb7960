import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { Prng, RingsetError } from '@ringset/base'
import type { ClientTransports, Transport } from '@ringset/net/portable'
import { type Packet, packet } from '@ringset/protocol/packets'
import { startListener } from '@ringset/test/support/client-listener-harness.ts'
import { until } from '@ringset/test/support/until.ts'
import { describe, expect, it, onTestFinished } from 'vitest'
import type { PollingMode } from '../api.ts'
import type { ClientLink } from '../core-env.ts'
import { nodePolling } from '../node/node-polling.ts'
import { webSockets } from '../node/node-web-sockets.ts'
import { type FallbackTimes, PollingFallback } from './polling-fallback.ts'
import { type PollingHttp, sendByFetch } from './polling-http.ts'

type Send = PollingHttp['send']

const binary = 'application/octet-stream'
const never = 2 ** 30
const connect = { token: 'ann', deviceId: 'd', class: 'web', sdkVersion: '1', connSeq: 1 } as const

/** A gateway that echoes each packet, behind a proxy whose treatment of WebSocket can change. */
async function start(times: Partial<FallbackTimes>, post = nodePolling().send, mode?: PollingMode) {
  const { listener, ports } = await startListener({
    limits: { userBytesPerSecond: 0, greetingTimeoutMs: 60_000, closingMs: 5_000 },
    onPacket: (listener, connId, received) => listener.send(connId, received)
  })
  const links: ClientLink[] = []
  onTestFinished(async () => {
    for (const link of links) link.close()
    await listener.stop()
  })
  const proxy = { upgrades: 'pass' as 'pass' | 'refuse' | 'hang' | 'swallow', posts: 0 }
  const real = webSockets()
  const opened: Transport[] = []
  const sockets: ClientTransports = {
    turn: real.turn,
    open: async address => {
      const { upgrades } = proxy
      if (upgrades === 'refuse') throw new RingsetError('UNREACHABLE', 'no upgrade')
      if (upgrades === 'hang') return await new Promise(() => {})
      const transport = await real.open(address)
      if (upgrades === 'swallow') transport.write = () => transport.destroy()
      opened.push(transport)
      return transport
    }
  }
  const counted: Send = (...given) => {
    proxy.posts++
    return post(...given)
  }
  const probes = { firstProbeMs: never, longestProbeMs: never, longestPauseMs: never }
  const all = { otherAfterMs: never, stableMs: never, firstPauseMs: never, ...probes, ...times }
  const fallback = new PollingFallback(sockets, { send: counted }, mode ?? 'fallback', all)
  const address = `ws://127.0.0.1:${ports.ws}`

  /** Resolves at the first packet, or with the error. */
  const dial = () =>
    new Promise<{ link?: ClientLink; packets: Packet[]; error?: unknown }>(resolve => {
      const packets: Packet[] = []
      let link: ClientLink
      fallback.dial([address], {
        onOpen: opened => {
          link = opened
          links.push(link)
          link.send(packet('CONNECT', connect))
        },
        onPacket: received => {
          packets.push(received)
          resolve({ link, packets })
        },
        onClose: error => resolve({ packets, error })
      })
    })
  const cut = (): void => opened.at(-1)!.destroy()
  return { proxy, dial, address, cut, opened }
}

describe('a client', () => {
  it('sends no request while WebSocket works', async () => {
    const { proxy, dial } = await start({})
    expect((await dial()).link?.isPolling).toBe(false)
    expect(proxy.posts).toBe(0)
  })

  it.for([
    ['refuse', never],
    ['hang', 1]
  ] as const)('polls if upgrades %s', async ([upgrades, otherAfterMs]) => {
    const { proxy, dial } = await start({ otherAfterMs })
    proxy.upgrades = upgrades
    expect((await dial()).link?.isPolling).toBe(true)
  })

  it.for([429, 503])('keeps polling by GET after the status %i', async status => {
    const { send } = nodePolling()
    const methods: string[] = []
    const refusal = { status, contentType: 'text/html', body: Buffer.from('<h1>nginx</h1>') }
    const limited: Send = async (url, request) =>
      methods.push(request.method) === 2 ? refusal : await send(url, request)
    const { dial } = await start({}, limited, 'always')
    expect((await dial()).packets).toHaveLength(1)
    expect(methods.slice(1)).not.toContain('POST')
  })

  it.for([
    ['never', 429, 'RATE_LIMITED'],
    ['always', 429, 'RATE_LIMITED'],
    ['fallback', 503, 'UNREACHABLE']
  ] as const)(
    'with polling "%s" reports Retry-After of a refusal with %i',
    async ([mode, status, code]) => {
      const proxy = createServer((_, response) =>
        response.writeHead(status, { 'retry-after': '7' }).end()
      )
      await once(proxy.listen(0, '127.0.0.1'), 'listening')
      onTestFinished(() => void proxy.close())
      const address = `ws://127.0.0.1:${(proxy.address() as AddressInfo).port}`
      const { dial } = new PollingFallback(webSockets(), nodePolling(), mode)
      const error = await new Promise(done =>
        dial([address], { onOpen: done, onPacket: done, onClose: done })
      )
      expect(error).toMatchObject({ code, facts: { retryAfterMs: 7_000 } })
    }
  )

  it('polls after two WebSockets that carried nothing', async () => {
    const { proxy, dial } = await start({})
    proxy.upgrades = 'swallow'
    const attempts = [await dial(), await dial(), await dial()]
    expect(attempts.map(({ link }) => link?.isPolling)).toEqual([undefined, undefined, true])
  })

  it('that has used a WebSocket polls only after two failed attempts', async () => {
    const { proxy, dial } = await start({})
    await dial()
    proxy.upgrades = 'refuse'
    const attempts = [await dial(), await dial(), await dial()]
    expect(attempts.map(({ link }) => link?.isPolling)).toEqual([undefined, undefined, true])
  })

  it('returns when a WebSocket carries a packet again', async () => {
    const { proxy, dial, address } = await start({ firstProbeMs: 10 })
    proxy.upgrades = 'refuse'
    const { packets } = await dial()
    proxy.upgrades = 'pass'
    await until('the redirection', () => packets.length > 1)
    expect(packets[1]).toMatchObject({ kind: 'REDIRECT', payload: { addresses: [address] } })
    expect((await dial()).link?.isPolling).toBe(false)
  })

  it('polls after two WebSockets that were cut, and does not trust a probe then', async () => {
    const { dial, cut, opened } = await start({ firstProbeMs: 1, longestProbeMs: 1 })
    for (let i = 0; i < 2; i++) {
      expect((await dial()).link?.isPolling).toBe(false)
      cut()
    }
    const { link, packets } = await dial()
    for (let i = 1; i <= 20; i++) {
      link!.send(packet('HURRY', {}))
      await until('the echo', () => packets.length > i)
    }
    expect([link!.isPolling, opened.length]).toEqual([true, 2])
  })

  it('that has returned after cuts polls again after one more', async () => {
    const { dial, cut } = await start({ firstProbeMs: 1, firstPauseMs: 10 })
    for (let i = 0; i < 2; i++) await dial().then(cut)
    const { link, packets } = await dial()
    await until('the redirection', () => packets.length > 1)
    link!.close()
    expect((await dial()).link?.isPolling).toBe(false)
    cut()
    expect((await dial()).link?.isPolling).toBe(true)
  })

  it('keeps WebSocket if its connections were stable', async () => {
    const { dial, cut } = await start({ stableMs: 0 })
    for (let i = 0; i < 3; i++) await dial().then(cut)
    expect((await dial()).link?.isPolling).toBe(false)
  })

  it('keeps WebSocket if the gateway has announced the ends, or has failed', async () => {
    const { dial, cut, proxy } = await start({})
    for (let i = 0; i < 3; i++) {
      const { link, packets } = await dial()
      link!.send(packet('RECONNECT', { withinMs: 1, addresses: [] }))
      await until('the echo', () => packets.length > 1)
      cut()
    }
    for (let i = 0; i < 3; i++) {
      await dial().then(cut)
      proxy.upgrades = 'refuse'
      await dial()
      proxy.upgrades = 'pass'
    }
    expect((await dial()).link?.isPolling).toBe(false)
  })

  it.for([
    ['refuses GET', { status: 426, contentType: undefined, body: Buffer.alloc(0) }],
    ['answers from a cache', { status: 200, contentType: binary, body: Buffer.alloc(12, 255) }]
  ] as const)('polls by POST if a gateway or a proxy %s', async ([, response]) => {
    const { send } = nodePolling()
    const picky: Send = async (url, sent) => (sent.method === 'GET' ? response : send(url, sent))
    const { packets } = await (await start({}, picky, 'always')).dial()
    expect(packets).toMatchObject([{ kind: 'CONNECT' }])
  })

  it('reports the errors of both transports if a sign-in page answers its requests', async () => {
    const page: Send = async () => ({
      status: 200,
      contentType: 'text/html',
      body: Buffer.alloc(99)
    })
    const { proxy, dial } = await start({}, page)
    proxy.upgrades = 'refuse'
    const message = expect.stringMatching(/^no upgrade; by long polling: .* status 200/)
    expect((await dial()).error).toMatchObject({ code: 'UNREACHABLE', message })
  })

  it('follows its option', async () => {
    expect((await (await start({}, sendByFetch(), 'always')).dial()).link?.isPolling).toBe(true)
    const { proxy, dial } = await start({}, sendByFetch(), 'never')
    proxy.upgrades = 'refuse'
    expect((await dial()).error).toMatchObject({ message: 'no upgrade' })
  })
})

it('long polling carries each packet once and in order, whichever requests are lost', async () => {
  const random = new Prng(1)
  const real = nodePolling().send
  /** Keyed by operation. The first requests succeed, and no request fails twice in a row. */
  const passes = new Map<unknown, boolean>()
  const lossy: Send = async (url, request) => {
    const operation = request.body?.[0] ?? Number(request.headers['ringset-polling']![1])
    const fault = (passes.get(operation) ?? true) ? -1 : random.below(5)
    passes.set(operation, fault >= 0 && fault <= 2)
    if (fault === 0) throw new Error('the request is lost')
    if (fault === 1) return { status: 404, contentType: undefined, body: Buffer.alloc(0) }
    const response = await real(url, request)
    if (fault === 2) return { ...response, status: 504 }
    return response
  }
  const { dial } = await start({}, lossy, 'always')
  const { link, packets } = await dial()
  const sent: Packet[] = []
  for (let round = 0; round < 30; round++) {
    for (let left = random.below(20); left >= 0; left--) {
      const addresses = Array.from({ length: random.below(17) }, () => `${sent.length}`.repeat(60))
      sent.push(packet('RELAY', { addresses }))
      link!.send(sent.at(-1)!)
    }
    await until('the echoes', () => packets.length > sent.length)
  }
  expect(packets.slice(1).map(({ payload }) => payload)).toEqual(sent.map(({ payload }) => payload))
})
