import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { Server, ServerCredentials } from '@grpc/grpc-js'
import { closingWhenDead, keepaliveOptions } from '@ringset/net/grpc'
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest'

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval'] })
  return () => vi.useRealTimers()
})

/** A connection whose writes never complete. */
function stuckSocket() {
  const socket = Object.assign(new Duplex({ read() {}, write() {} }), { bytesRead: 0 })
  onTestFinished(() => void socket.destroy())
  return closingWhenDead(socket as Socket) as typeof socket
}

it('a connection is closed although its session waits for a write that never ends', async () => {
  const server = new Server(keepaliveOptions)
  onTestFinished(() => server.forceShutdown())
  const socket = stuckSocket()
  server.createConnectionInjector(ServerCredentials.createInsecure()).injectConnection(socket)
  await vi.advanceTimersByTimeAsync(29_000)
  expect(socket.writableLength).toBeGreaterThan(0)
  expect(socket.destroyed).toBe(false)
  await vi.advanceTimersByTimeAsync(11_000)
  expect(socket.destroyed).toBe(true)
})

it('a client that answers each ping at the last moment stays connected', async () => {
  const socket = stuckSocket()
  for (let ping = 0; ping < 20; ping++) {
    await vi.advanceTimersByTimeAsync(29_900)
    socket.bytesRead += 17
  }
  expect(socket.destroyed).toBe(false)
  socket.destroy()
  await vi.advanceTimersByTimeAsync(0)
  expect(vi.getTimerCount()).toBe(0)
})
