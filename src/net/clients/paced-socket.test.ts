import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { IncomingMessage, type RequestListener } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { expect, it, onTestFinished, vi } from 'vitest'
import { HttpServer } from './http-server.ts'
import { parsingLimits, stopPacing } from './paced-socket.ts'

async function listen(handler: RequestListener): Promise<number> {
  const limits = {
    connections: 10,
    connectionsPerAddress: 10,
    connectionsPerSecondPerAddress: 10,
    exemptNetworks: []
  }
  const clock = { nowMs: () => 0, wallMs: () => 0 }
  const http = new HttpServer({ limits, clock, onRefused() {} }, handler)
  await once(http.server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => {
    http.closeConnections()
    http.server.close()
  })
  return (http.server.address() as AddressInfo).port
}

it.each([
  ['pipelined requests', '', 'GET / HTTP/1.1\r\nhost: a\r\n\r\n', 0],
  ['chunks', 'POST / HTTP/1.1\r\nhost: a\r\ntransfer-encoding: chunked\r\n\r\n', '1\r\n \r\n', 1]
])('the parser stops soon after too many %s', async (_, head, item, isBody) => {
  const port = await listen(request => request.on('error', () => {}).resume())
  // Count the parsed items: the server creates one request or body chunk for each.
  const parsed = isBody
    ? vi.spyOn(IncomingMessage.prototype, 'destroy')
    : vi.spyOn(IncomingMessage.prototype as never, '_addHeaderLines')
  onTestFinished(() => parsed.mockRestore())
  const socket = connect(port, '127.0.0.1').on('error', () => {})
  socket.resume().write(head + item.repeat(60_000 / item.length))
  await new Promise(resolve => socket.once('close', resolve))
  expect(parsed.mock.calls.length).toBeGreaterThan(0)
  expect(parsed.mock.calls.length).toBeLessThan(20 + parsingLimits.sliceBytes / item.length)
})

it.each([true, false])('a large body passes in both directions (paced: %s)', async isPaced => {
  const port = await listen((request, response) => {
    if (!isPaced) stopPacing(request.socket, () => true)
    response.setHeader('peer', request.socket.remoteAddress!)
    request.pipe(response)
  })
  const body = randomBytes(2_000_000)
  for (let call = 0; call < 2; call++) {
    const answer = await fetch(`http://127.0.0.1:${port}`, { method: 'POST', body })
    expect(answer.headers.get('peer')).toBe('127.0.0.1')
    expect(body.equals(Buffer.from(await answer.arrayBuffer()))).toBe(true)
  }
})

it('a connection is closed when the client ends it', async () => {
  const socket = connect(await listen((_, response) => response.end('ok')), '127.0.0.1')
  socket.write('GET / HTTP/1.1\r\nhost: a\r\n\r\n')
  expect(`${await once(socket, 'data')}`).toMatch(/200 OK.*ok$/s)
  await once(socket.end(), 'close')
})
