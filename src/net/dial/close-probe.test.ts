import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { closesWithin } from './close-probe.ts'

it.each([
  ['closes', true, 60_000.5],
  ['stays silent', false, 0.5]
])(
  'probes a server that %s, with the fractional timeout of a lagging node',
  async (_, closes, ms) => {
    const server = createServer({ allowHalfOpen: !closes }, socket => {
      socket.on('error', () => {}).resume()
      socket.unref()
    })
    onTestFinished(() => void server.close())
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const { port } = server.address() as AddressInfo
    expect(await closesWithin({ host: '127.0.0.1', port }, ms)).toBe(closes)
  }
)
