import { once } from 'node:events'
import type { AddressInfo, Socket } from 'node:net'
import { connect, createServer, type TLSSocket } from 'node:tls'
import { testCredential } from '@ringset/test/support/credentials.ts'
import { FakeTableKeeper } from '@ringset/test/support/fake-table-keeper.ts'
import { until } from '@ringset/test/support/until.ts'
import { afterEach, expect, it } from 'vitest'
import { WriteTurn } from '../packet-stream.ts'
import { dialOptions } from '../tls/tls-dial.ts'
import { turnEnd } from '../turn-end.ts'
import { defaultPeerLimits } from './peer-limits.ts'
import { type LinkHost, PeerLink } from './peer-link.ts'

const sockets: Socket[] = []
afterEach(() => {
  for (const socket of sockets.splice(0)) socket.destroy()
})

/** Both ends of one open link. Their clocks are frozen, and no ping is answered. */
async function openLink(nowMs: number): Promise<PeerLink> {
  const keeper = new FakeTableKeeper()
  const hostOf = (bootId: number): LinkHost => ({
    nodeId: `n${bootId}`,
    bootId,
    purpose: 'node',
    limits: defaultPeerLimits,
    faults: undefined,
    nowMs: () => nowMs,
    lagMs: () => 0,
    view: () => keeper.view(),
    announced: () => [],
    hints: () => [],
    refusalOf: () => undefined,
    secretIds: () => [],
    onLinkOpen: () => {},
    onLinkFrame: () => {},
    onLinkRefused: () => {},
    onLinkClosed: () => {}
  })
  const first = await testCredential('node', 'n1')
  const second = await testCredential('node', 'n2')
  const server = createServer(second.settings).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const dialing = connect({ host: '127.0.0.1', port, ...dialOptions(first, 'peer', 'n2') })
  const link = new PeerLink(hostOf(1), dialing, new WriteTurn(turnEnd), { address: '127.0.0.1:1' })
  const [accepted] = (await once(server, 'secureConnection')) as [TLSSocket]
  server.close()
  sockets.push(dialing, accepted)
  const other = new PeerLink(hostOf(2), accepted, new WriteTurn(turnEnd), {
    peer: first,
    handshakeMs: 0
  })
  await until('open', () => link.open && other.open)
  return link
}

it('does not time out because of a pause of this process', async () => {
  const nowMs = 1_000
  const link = await openLink(nowMs)
  const { suspectMs } = defaultPeerLimits
  link.suspect()
  link.sweep(nowMs + 10 * suspectMs, 9 * suspectMs)
  expect(link.open).toBe(true)
  link.sweep(nowMs + 10 * suspectMs + 1, 0)
  expect(link.open).toBe(false)
})
