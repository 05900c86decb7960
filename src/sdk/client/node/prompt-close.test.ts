import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { type AddressInfo, createServer, Socket } from 'node:net'
import { silentLog } from '@ringset/base/ports.ts'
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

/** After an abort, Node's `fetch` opens a spare connection, which does not hold the process. */
const keepsProcessAlive = (socket: Socket): boolean =>
  Reflect.get(socket, '_handle')?.hasRef?.() !== false

/** The client's open sockets. */
function watchSockets(): Set<Socket> {
  const open = new Set<Socket>()
  const { connect } = Socket.prototype
  const spy = vi.spyOn(Socket.prototype, 'connect').mockImplementation(function (
    this: Socket,
    ...given
  ) {
    open.add(this.once('close', () => open.delete(this)))
    return connect.apply(this, given)
  })
  onTestFinished(() => spy.mockRestore())
  return open
}

it.for([
  { step: 'the sign-in over TCP', scheme: 'tcp' },
  { step: 'a TLS handshake', scheme: 'tls' },
  { step: 'a WebSocket handshake', scheme: 'ws' },
  { step: 'the sign-in over a WebSocket', scheme: 'ws', upgrades: true },
  { step: 'the start of long polling', scheme: 'ws', polling: 'always' as const },
  { step: 'a call to the entry point', scheme: 'http' }
])(
  'a client closes promptly if the server freezes in $step',
  async ({ scheme, upgrades, polling }) => {
    const open = watchSockets()
    let requests = 0
    const server = createServer({ allowHalfOpen: true }, socket => {
      socket.on('error', () => {})
      socket.on('data', data => {
        if (requests++ === 0 && upgrades) socket.write(upgrade(`${data}`))
      })
      onTestFinished(() => void socket.destroy())
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => void server.close())
    const url = `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}`
    const log = { ...silentLog, warn: vi.fn() }
    const place = scheme === 'http' ? { entry: url } : { addresses: [url] }
    const client = createClient({
      uid: 'ann',
      token: 't',
      log,
      ...place,
      ...(polling && { polling })
    })
    const connected = client.connect().catch(error => error.code)
    await until('the request', () => requests > (upgrades ? 1 : 0))
    expect([...open].some(keepsProcessAlive)).toBe(true)

    await client.close()
    expect(await connected).toBe('CANCELLED')
    // Without an abort, the earliest timeout would close a socket after 5 s.
    await vi.waitUntil(() => ![...open].some(keepsProcessAlive), { timeout: 3_500 })
    expect(log.warn).not.toHaveBeenCalled()
  }
)
