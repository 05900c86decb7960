import { once } from 'node:events'
import { type AddressInfo, connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { trickle } from '@ringset/test/support/trickle.ts'
import { expect, it, onTestFinished } from 'vitest'
import { HttpServer } from './clients/http-server.ts'

it.each([
  [1, false],
  [64, true]
])('a server reads 5,000 chunks of %i bytes: %s', async (chunkBytes, isRead) => {
  const limits = {
    connections: 9,
    connectionsPerAddress: 9,
    connectionsPerSecondPerAddress: 9,
    exemptNetworks: []
  }
  const clock = { nowMs: () => 0, wallMs: () => 0 }
  const { server } = new HttpServer({ limits, clock, onRefused() {} }, (request, response) => {
    request.resume().on('end', () => response.end('complete'))
  })
  onTestFinished(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1')
  const head = 'POST / HTTP/1.1\r\nhost: a\r\nconnection: close\r\ntransfer-encoding: chunked'
  socket.write(`${head}\r\n\r\n`)
  void trickle(socket, chunkBytes, 5_000)
  expect((await text(socket).catch(() => '')).includes('complete')).toBe(isRead)
})
