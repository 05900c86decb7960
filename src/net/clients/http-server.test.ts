import { once } from 'node:events'
import type { ServerResponse } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { HttpServer } from './http-server.ts'

it('held requests displace no connection, also when all are answered and repeated', async () => {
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
