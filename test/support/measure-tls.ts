/**
 * CPU time of TLS on a link: `node test/support/measure-tls.ts`. Sends writes of
 * frames back and forth on loopback, with and without TLS. Both ends are in this process.
 */

import { once } from 'node:events'
import * as net from 'node:net'
import * as tls from 'node:tls'
import { processCpuMicros } from '@ringset/control/machine'
import { dialOptions } from '@ringset/net'
import { testCredential } from './credentials.ts'

const frameBytes = 200
const writes = 5_000
const rounds = 7
const credential = await testCredential('node', 'n1')

/** Microseconds for sending and receiving one write. */
async function measure(secure: boolean, frames: number): Promise<number> {
  const bytes = Buffer.alloc(frames * frameBytes)
  const { promise, done } = completion()
  let left = writes
  const echo = (socket: net.Socket): net.Socket => {
    let received = 0
    return socket.setNoDelay(true).on('data', ({ length }: Buffer) => {
      received += length
      if (received < bytes.length) return
      received = 0
      if (--left > 0) socket.write(bytes)
      else done()
    })
  }
  const server = secure ? tls.createServer(credential.settings, echo) : net.createServer(echo)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const at = { host: '127.0.0.1', port: (server.address() as net.AddressInfo).port }
  const options = { ...at, ...dialOptions(credential, 'peer', 'n1') }
  const client = secure ? tls.connect(options) : net.connect(at)
  await once(client, secure ? 'secureConnect' : 'connect')
  const startMicros = processCpuMicros()
  echo(client).write(bytes)
  await promise
  const cpuMicros = processCpuMicros() - startMicros
  client.end()
  server.close()
  return cpuMicros / writes
}

function completion(): { promise: Promise<void>; done(): void } {
  let done = (): void => {}
  const promise = new Promise<void>(resolve => {
    done = resolve
  })
  return { promise, done }
}

const median = (values: number[]): number => values.sort((a, b) => a - b)[values.length >> 1]!

console.log('frames per write | µs per frame: TCP | TLS')
for (const frames of [1, 16, 256]) {
  const [plain, secure]: [number[], number[]] = [[], []]
  for (let round = 0; round < rounds; round++) {
    plain.push((await measure(false, frames)) / frames)
    secure.push((await measure(true, frames)) / frames)
  }
  console.log(`${frames} | ${median(plain).toFixed(2)} | ${median(secure).toFixed(2)}`)
}
