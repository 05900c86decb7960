import dns from 'node:dns/promises'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { syncBuiltinESMExports } from 'node:module'
import type { AddressInfo } from 'node:net'
import { expect, it, type Mock, onTestFinished, vi } from 'vitest'
import { EntryApi } from '../connection/entry-api.ts'
import { Outbound } from './outbound.ts'

// Linux only, because other systems have just one loopback address.
it.runIf(process.platform === 'linux')(
  "a call that an isolated server refuses goes to the hostname's next address, as do later ones",
  async () => {
    const hosts = ['127.0.0.2', '127.0.0.3']
    const lookups = vi.spyOn(dns, 'lookup') as Mock<() => Promise<unknown>>
    lookups.mockResolvedValue(hosts.map(address => ({ address, family: 4 })))
    syncBuiltinESMExports()
    onTestFinished(() => {
      lookups.mockRestore()
      syncBuiltinESMExports()
    })
    const asked: string[] = []
    let port = 0
    for (const host of hosts) {
      const server = createServer((_, response) => {
        asked.push(host)
        if (host === hosts[1]) response.end('{}')
        else response.writeHead(503).end('{"code": "SET_UNAVAILABLE", "reason": "isolated"}')
      }).listen(port, host)
      onTestFinished(() => server.close().closeAllConnections())
      await once(server, 'listening')
      port = (server.address() as AddressInfo).port
    }
    const { fetch } = new Outbound({ agent: false })
    const api = new EntryApi(`http://chat.example:${port}`, [], undefined, fetch)
    for (let call = 0; call < 2; call++) await api.call('POST', 'anything', { body: {} })
    expect(asked).toEqual([hosts[0], hosts[1], hosts[1]])
  }
)
