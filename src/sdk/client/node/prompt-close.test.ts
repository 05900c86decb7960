import { createHash } from 'node:crypto'
import { getEventListeners, once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { silentLog } from '@ringset/base'
import { watchLeftovers } from '@ringset/test/support/leftovers.ts'
import { until } from '@ringset/test/support/until.ts'
import { expect, it, onTestFinished, vi } from 'vitest'
import { createClient } from './node.ts'

/** Accepts a WebSocket (RFC 6455, section 4.2.2). */
function upgrade(request: string): string {
  const key = /sec-websocket-key: (\S+)/i.exec(request)![1]
  const hash = createHash('sha1').update(`${key}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`)
  const fields = `connection: upgrade\r\nupgrade: websocket\r\nsec-websocket-accept: ${hash.digest('base64')}`
  return `HTTP/1.1 101 OK\r\n${fields}\r\n\r\n`
}

const tunnel = (): string => 'HTTP/1.1 200 OK\r\n\r\n'
/** A host that is reached through the proxy, which the frozen server also plays. */
const remote = 'chat.test'

it.for([
  { step: 'the sign-in over TCP', scheme: 'tcp' },
  { step: 'a TLS handshake', scheme: 'tls' },
  { step: 'a WebSocket handshake', scheme: 'ws' },
  { step: 'the sign-in over a WebSocket', scheme: 'ws', reply: upgrade },
  { step: 'the start of long polling', scheme: 'ws', polling: 'always' as const },
  { step: 'a call to the entry point', scheme: 'http' },
  { step: 'the TLS handshake of long polling', scheme: 'wss', polling: 'always' as const },
  { step: 'the TLS handshake of the entry point', scheme: 'https', host: 'localhost' },
  { step: "a proxy's tunnel for TCP", scheme: 'tcp', host: remote },
  { step: "a proxy's tunnel for a WebSocket", scheme: 'wss', host: remote },
  { step: "a proxy's tunnel for polling", scheme: 'wss', host: remote, polling: 'always' as const },
  { step: "a proxy's tunnel to the entry point", scheme: 'https', host: remote },
  { step: 'a call that a proxy forwards', scheme: 'http', host: remote },
  { step: 'a TLS handshake inside a tunnel', scheme: 'tls', host: remote, reply: tunnel },
  { step: "the entry point's handshake in a tunnel", scheme: 'https', host: remote, reply: tunnel }
])(
  'a client closes promptly if the server freezes in $step',
  async ({ scheme, host = '127.0.0.1', reply, polling }) => {
    let requests = 0
    const server = createServer({ allowHalfOpen: true }, socket => {
      socket.on('error', () => {})
      socket.on('data', data => {
        if (requests++ === 0 && reply) socket.write(reply(`${data}`))
      })
      onTestFinished(() => void socket.destroy())
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => void server.close())
    const { port } = server.address() as AddressInfo
    for (const name of ['http_proxy', 'https_proxy']) vi.stubEnv(name, `http://127.0.0.1:${port}`)
    onTestFinished(() => void vi.unstubAllEnvs())
    const leftovers = watchLeftovers()
    const url = `${scheme}://${host}:${port}`
    const log = { ...silentLog, warn: vi.fn() }
    const place = scheme.startsWith('http') ? { entry: url } : { addresses: [url] }
    const client = createClient({
      uid: 'ann',
      token: 't',
      log,
      ...place,
      ...(polling && { polling })
    })
    const connected = client.connect().catch(error => error.code)
    const { signal } = new AbortController()
    const sent = client.send({ to: 'bob' }, 'hi', { signal }).catch(error => error.code)
    await until('the request', () => requests > (reply ? 1 : 0))
    expect(leftovers()).toContain('socket')
    expect(leftovers()).toContainEqual(expect.stringMatching(/^timer/))

    await client.close()
    expect([await connected, await sent]).toEqual(['CANCELLED', 'CLIENT_CLOSED'])
    // Without an abort, the earliest timeout would close a socket after 5 s.
    await expect.poll(leftovers, { timeout: 3_500 }).toEqual([])
    expect(getEventListeners(signal, 'abort')).toEqual([])
    expect(log.warn).not.toHaveBeenCalled()
  }
)
