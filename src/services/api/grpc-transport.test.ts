import { once } from 'node:events'
import { type AddressInfo, connect, type Socket } from 'node:net'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, it, onTestFinished } from 'vitest'
import type { Dispatcher } from './dispatcher.ts'
import { GrpcTransport } from './grpc-transport.ts'

setFlagsFromString('--expose-gc')
const collectGarbage: () => void = runInNewContext('gc')

it('the socket of a client that does not speak HTTP/2 does not stay in memory', async () => {
  const limits = { connections: 1, connectionsPerAddress: 1, connectionsPerSecondPerAddress: 100 }
  const options = {
    limits: { ...limits, exemptNetworks: [] },
    clock: { nowMs: () => performance.now(), wallMs: Date.now },
    onRefused() {}
  }
  const { server } = new GrpcTransport(options, {} as Dispatcher)
  onTestFinished(() => void server.close())
  const accepted: WeakRef<Socket>[] = []
  server.on('connection', socket => accepted.push(new WeakRef(socket)))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1')
  client.on('error', () => {}).resume()
  const request = 'GET / HTTP/1.1\r\nHost: a\r\n\r\n'
  await new Promise(resolve => client.end(request).once('close', resolve))
  const areCollected = () => {
    collectGarbage()
    return accepted.map(socket => socket.deref() === undefined)
  }
  await expect.poll(areCollected, { interval: 200 }).toEqual([true])
})
