import { once } from 'node:events'
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { expect, it, onTestFinished } from 'vitest'
import type { HttpTimeouts } from './http-protocol.ts'
import { HttpServer } from './http-server.ts'

it('held requests displace no connection, even when all are answered and repeated', async () => {
  let refused = 0
  const waiting: ServerResponse[] = []
  const limits = {
    connections: 2,
    connectionsPerAddress: 10,
    connectionsPerSecondPerAddress: 10,
    exemptNetworks: []
  }
  const clock = { nowMs: () => 0, wallMs: () => 0 }
  const http = new HttpServer(
    { limits, clock, onRefused: () => refused++ },
    (request, response) => {
      http.hold(request.socket, 60_000)
      waiting.push(response)
    }
  )
  await once(http.server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => {
    http.closeConnections()
    http.server.close()
  })
  const dial = async () => {
    const socket = connect((http.server.address() as AddressInfo).port, '127.0.0.1')
    await once(http.server, 'connection')
    return socket.on('error', () => {})
  }
  const request = 'GET / HTTP/1.1\r\nhost: a\r\n\r\n'
  await dial()
  for (let count = 1; count <= 5; count++) {
    const socket = await dial()
    socket.on('data', () => socket.write(request)).write(request)
    await expect.poll(() => waiting).toHaveLength(count)
  }
  for (const response of waiting.splice(0)) response.end()
  await expect.poll(() => waiting).toHaveLength(5)
  await dial()
  expect(refused).toBe(0)
  await dial()
  expect(refused).toBe(1)
})

async function listen(handler: RequestListener, timeouts: Partial<HttpTimeouts> = {}) {
  const counts = { connections: 10, connectionsPerAddress: 10, connectionsPerSecondPerAddress: 10 }
  const limits = { ...counts, ...timeouts, exemptNetworks: [] }
  const clock = { nowMs: () => 0, wallMs: () => 0 }
  const http = new HttpServer({ limits, clock, onRefused() {} }, handler)
  await once(http.server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => http.close(0))
  const accepted = once(http.server, 'connection')
  const client = connect((http.server.address() as AddressInfo).port, '127.0.0.1')
  await once(client, 'connect')
  const [socket] = await accepted
  const closed = new Promise(resolve => socket.once('close', resolve))
  return { client: client.on('error', () => {}), closed }
}

const get = (...headers: string[]) => ['GET / HTTP/1.1', 'host: a', ...headers, '\r\n'].join('\r\n')

it('a pipelined request does not start after a write has failed', async () => {
  let started = 0
  const { client, closed } = await listen((_, response) => response.end(`${++started}`))
  client.write(get('expect: 100-continue') + get(), () => client.resetAndDestroy())
  await closed
  expect(started).toBeLessThan(2)
})

it('pipelined requests are answered in order, also those that no handler sees', async () => {
  const { client } = await listen((_, response) => setImmediate(() => response.end()))
  const withoutHost = 'GET / HTTP/1.1\r\n\r\n'
  client.write(get() + get('expect: more') + get('expect: 100-continue') + withoutHost + get())
  const statuses = (await text(client)).match(/(?<=HTTP\/1.1 )\d+/g)
  expect(statuses).toEqual(['200', '417', '100', '200', '400'])
})

it.each([
  ['the first head', 'GET / HT'],
  ['a body', 'POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 2\r\n\r\n1']
])('%s has the time of a request', async (_, bytes) => {
  const { client, closed } = await listen(() => {}, { requestMs: 50, responseMs: 600_000 })
  client.write(bytes)
  await closed
})

it('a later head does not have the time of an idle connection', async () => {
  const timeouts = { requestMs: 500, idleMs: 600_000 }
  const { client, closed } = await listen((_, response) => response.end(), timeouts)
  client.once('data', () => client.write('GET / HT')).write(get())
  await closed
})

it('a request keeps the address of its client after a reset', async () => {
  const requests: IncomingMessage[] = []
  const { client, closed } = await listen(request => requests.push(request))
  client.write(get())
  await expect.poll(() => requests).toHaveLength(1)
  client.resetAndDestroy()
  await closed
  expect(requests[0]!.socket.remoteAddress).toBe('127.0.0.1')
})
