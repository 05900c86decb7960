import dns from 'node:dns/promises'
import { once } from 'node:events'
import { syncBuiltinESMExports } from 'node:module'
import { type AddressInfo, connect, createServer, Socket } from 'node:net'
import { startNetwork } from '@ringset/test/support/peer-network-harness.ts'
import { until } from '@ringset/test/support/until.ts'
import { afterAll, afterEach, expect, it, type Mock, vi } from 'vitest'
import { avoid, dial } from './dial.ts'

const lookups = vi.spyOn(dns, 'lookup') as Mock<() => Promise<unknown>>
syncBuiltinESMExports()
afterEach(() => void lookups.mockReset())
afterAll(() => {
  lookups.mockRestore()
  syncBuiltinESMExports()
})

it('reconnects to a host name without a name server', async () => {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  lookups
    .mockResolvedValueOnce([{ address: '127.0.0.1', family: 4 }])
    .mockReturnValue(new Promise(() => {}))
  for (let attempt = 0; attempt < 3; attempt++) {
    const socket = await dial(
      { host: 'b.example', port },
      { connect: at => connect(at), timeoutMs: 60_000 }
    )
    socket.destroy()
  }
  expect(lookups).toHaveBeenCalledTimes(2)
  server.close()
})

it('reports a process as ended only with an up-to-date address', async () => {
  const here = [{ address: '127.0.0.1', family: 4 }]
  lookups.mockResolvedValueOnce(here).mockRejectedValue(new Error('EAI_AGAIN'))
  const a = await startNetwork({ nodeId: 'a', endpoints: ['x'] })
  const b = await startNetwork({ nodeId: 'b', endpoints: ['y'] })
  a.network.learn('y', b.address.replace('127.0.0.1', 'c.example'))
  a.network.interest('y')
  await until('up', () => a.peers.length === 1)
  await b.network.close()
  await until('refused, and lost for long', () => a.peers.length === 2)
  lookups.mockResolvedValue(here)
  await until('refused where it is', () => a.peers.length === 3)
  expect(a.peers).toEqual(['y up', 'y down', 'y refused'])
  await a.network.close()
})

/**
 * Dials a hostname that resolves to these addresses. The test completes or fails each connection
 * attempt.
 */
function dialing(name: string, ...addresses: string[]) {
  lookups.mockResolvedValue(
    addresses.map(address => ({ address, family: address.includes(':') ? 6 : 4 }))
  )
  const sockets = new Map<string, Socket>()
  const connect = ({ host }: { host: string }) => sockets.set(host, new Socket()).get(host)!
  const fail = async (host: string, code: string) => {
    await until(`an attempt at ${host}`, () => sockets.has(host))
    sockets.get(host)!.emit('error', Object.assign(new Error(code), { code }))
  }
  return { sockets, fail, result: dial({ host: name, port: 1 }, { connect, timeoutMs: 60_000 }) }
}

it('keeps waiting for a distant address while it tries the next ones', async () => {
  const { sockets, fail, result } = dialing('d.example', '10.0.0.1', '10.0.0.2', 'fd00::1')
  await fail('fd00::1', 'ENETUNREACH')
  expect([...sockets.keys()]).toEqual(['10.0.0.1', 'fd00::1', '10.0.0.2'])
  sockets.get('10.0.0.1')!.emit('connect')
  expect(await result).toBe(sockets.get('10.0.0.1'))
  expect([...sockets.values()].map(socket => socket.destroyed)).toEqual([false, true, true])
})

it.each([
  ['ECONNREFUSED', true],
  ['ENETUNREACH', true],
  ['ETIMEDOUT', false]
])('after a refusal and %s, the process has exited: %s', async (code, isRefused) => {
  const { fail, result } = dialing('e.example', '10.0.0.1', 'fd00::1')
  await fail('10.0.0.1', 'ECONNREFUSED')
  await fail('fd00::1', code)
  await expect(result).rejects.toMatchObject({ isRefused })
})

it('tries an avoided address last, until that is reverted', async () => {
  const order = async () => {
    const { sockets, fail, result } = dialing('f.example', '10.0.1.1', '10.0.1.2')
    for (const host of ['10.0.1.1', '10.0.1.2']) void fail(host, 'ETIMEDOUT')
    await result.catch(() => {})
    return [...sockets.keys()]
  }
  const restore = avoid({ host: '10.0.1.1', port: 1 })
  expect(await order()).toEqual(['10.0.1.2', '10.0.1.1'])
  restore()
  expect(await order()).toEqual(['10.0.1.1', '10.0.1.2'])
})
