import dns from 'node:dns/promises'
import { once } from 'node:events'
import { syncBuiltinESMExports } from 'node:module'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { Prng } from '@ringset/core/base/prng.ts'
import { startNetwork } from '@ringset/test/support/peer-network-harness.ts'
import { until } from '@ringset/test/support/until.ts'
import { afterAll, afterEach, expect, it, type Mock, vi } from 'vitest'
import { Dialer } from './dialer.ts'
import type { PeerLink } from './peer-link.ts'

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
  const sockets: Socket[] = []
  const dialer = new Dialer(`b.example:${port}`, new Prng(1), to => {
    sockets.push(connect(to))
    return { openedAtMs: 0 } as PeerLink
  })
  lookups
    .mockResolvedValueOnce([{ address: '127.0.0.1', family: 4 }])
    .mockReturnValue(new Promise(() => {}))
  for (const attempt of [0, 1, 2]) {
    dialer.dialNow()
    await once(sockets[attempt]!, 'connect')
    dialer.closed(0)
  }
  expect(lookups).toHaveBeenCalledTimes(2)
  for (const socket of sockets) socket.destroy()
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
