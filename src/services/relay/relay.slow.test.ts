import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect as connectTls } from 'node:tls'
import { errorCodes, silentLog } from '@ringset/base'
import { forEachCall, startControlServer } from '@ringset/control/interface'
import { constant, dialOptions, parseAddress } from '@ringset/net'
import { RelayLink } from '@ringset/net/server'
import type { ClientLimits } from '@ringset/net/testing'
import { packet } from '@ringset/protocol/packets'
import { testCredential } from '@ringset/test/support/credentials.ts'
import { connectPacket, push } from '@ringset/test/support/listener-suite.ts'
import { startNetwork } from '@ringset/test/support/peer-network-harness.ts'
import { frameOf, RawPeer } from '@ringset/test/support/raw-peer.ts'
import { gatewayAddress, RelayHarness } from '@ringset/test/support/relay-harness.ts'
import { until } from '@ringset/test/support/until.ts'
import { expect, it, onTestFinished } from 'vitest'

async function start(limits: Partial<ClientLimits> = {}): Promise<RelayHarness> {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-relay-'))
  const harness = await RelayHarness.start(folder, { limits })
  onTestFinished(async () => {
    await harness.close()
    rmSync(folder, { recursive: true })
  })
  return harness
}

const greeting = (...addresses: string[]) =>
  Buffer.concat([frameOf(packet('RELAY', { addresses })), frameOf(connectPacket)])

/** A client that the gateway has accepted, and its connId. */
async function enter({ gateway }: RelayHarness, raw: RawPeer): Promise<[RawPeer, number]> {
  const before = gateway.received.length
  raw.write(greeting('tcp://127.0.0.1:1', gatewayAddress))
  expect((await raw.first('RELAY_OK')).payload.address).toBe(gatewayAddress)
  await until('CONNECT', () => gateway.received.length > before)
  return [raw, gateway.received.at(-1)!.connId]
}

it.each([1, 2])('a client that does not read stalls no other (%i relays)', async hops => {
  const harness = await start()
  const { listener, closed } = harness.gateway
  const hub = await harness.startRelay('hub')
  const { tcpPort, wsPort } = hops === 1 ? hub : await harness.startRelay('edge', hub)
  const [slow, slowId] = await enter(harness, new RawPeer(tcpPort))
  // There are two links, so one of these clients shares the slow client's link.
  const others = [
    await enter(harness, new RawPeer(wsPort, 'ws', { compress: true })),
    await enter(harness, new RawPeer(wsPort, 'ws'))
  ]
  slow.socket.pause()
  const large = push(100_000)
  let sent = 0
  for (let isAccepted = true; isAccepted;) {
    isAccepted = listener.send(slowId, large)
    for (const [, connId] of others) expect(listener.send(connId, large)).toBe(true)
    sent++
    await until('the others have it', () => others.every(([raw]) => raw.frames.length === sent + 1))
    // The gateway must notice the slow client: the relay buffers only one window for it.
    expect(sent).toBeLessThan(300)
  }
  expect(others[0]![0].frames.at(-1)!.packet.payload).toEqual(large.payload)
  listener.close(slowId, 'SLOW_CONSUMER')
  await until('the relay has dropped it', () => hub.relay.status().connections === 2)
  expect(closed).toEqual([slowId])
})

it('the limits of the gateway apply to the address of the client', async () => {
  const harness = await start({ connectionsPerAddress: 1 })
  const { tcpPort: port } = await harness.startRelay('edge', await harness.startRelay('hub'))
  const from = (localAddress: string) =>
    new RawPeer(connect({ host: '127.0.0.1', port, localAddress }))
  await enter(harness, from('127.0.0.1'))
  // Only Linux has additional loopback addresses.
  if (process.platform !== 'linux') return
  await enter(harness, from('127.0.0.2'))
  await enter(harness, from('127.0.0.3'))
  const second = from('127.0.0.2')
  second.write(greeting(gatewayAddress))
  await until('refused', () => second.closed)
  expect(harness.gateway.opened.length).toBe(3)
})

it.each([{ connections: 4 }, { greetings: 4 }])('a relay gets half of %o', async limits => {
  const harness = await start({ ...limits, greetingTimeoutMs: 60_000 })
  if ('greetings' in limits) harness.gateway.listener.authenticated = () => {}
  const hub = await harness.startRelay('hub')
  const edge = await harness.startRelay('edge', hub)
  await enter(harness, new RawPeer(hub.tcpPort))
  const [, connId] = await enter(harness, new RawPeer(hub.tcpPort))
  // Another name on the same link gets no additional quota.
  const third = new RawPeer(edge.tcpPort)
  third.write(greeting(gatewayAddress))
  await until('refused', () => third.closed)
  expect(harness.gateway.opened.length).toBe(2)
  harness.gateway.listener.close(connId)
  await until('a free place', () => harness.gateway.listener.connections === 1)
  await enter(harness, new RawPeer(hub.tcpPort))
})

it('connects to nothing but the gateways of its directory', async () => {
  const { tcpPort } = await (await start()).startRelay('hub')
  let connections = 0
  const other = createServer(() => connections++).listen(0, '127.0.0.1')
  onTestFinished(() => void other.close())
  await once(other, 'listening')
  const raw = new RawPeer(tcpPort)
  raw.write(greeting(`tcp://127.0.0.1:${(other.address() as { port: number }).port}`))
  expect((await raw.first('ERROR')).payload.code).toBe(errorCodes.UNREACHABLE.number)
  await until('closed', () => raw.closed)
  expect(connections).toBe(0)
})

it('a link survives when thousands of its clients leave', async () => {
  const harness = await start()
  const { gateway } = harness
  const { tcpPort } = await harness.startRelay('hub')
  const [staying] = await enter(harness, new RawPeer(tcpPort))
  for (let round = 1; round <= 12; round++) {
    const clients = Array.from({ length: 200 }, () => new RawPeer(tcpPort))
    for (const raw of clients) raw.write(greeting(gatewayAddress))
    await until('all have arrived', () => gateway.received.length === 1 + round * 200)
    for (const raw of clients) raw.socket.resetAndDestroy()
    await until('all have left', () => gateway.closed.length >= round * 200)
  }
  expect([staying.closed, harness.port.useBy('hub')]).toEqual([false, { links: 2, connections: 1 }])
})

// In Node 24, nghttp2 closes a link that has carried 1,000 frames for streams that were reset.
it('a link survives when the gateway refuses many clients that are sending', async () => {
  const harness = await start()
  harness.gateway.listener.acceptRelayed = () => false
  const options = { target: harness.target, credential: await testCredential('relay', 'hub') }
  const events = { behind: () => [], onHeartbeat() {}, onFailed() {} }
  const link = new RelayLink({ ...options, ...events, role: 'node' })
  onTestFinished(() => link.close())
  await until('linked', () => link.isReady)
  const client = { relay: 'hub', address: '::1', gateway: 't1', gatewayAddress }
  for (let round = 0; round < 12 && link.isReady; round++) {
    for (let i = 0; i < 100; i++) {
      const transport = link.open(client)
      transport.owner = { transport, received() {}, drained() {}, failed() {}, closed() {} }
      transport.write(Buffer.alloc(100))
      setImmediate(() => transport.write(Buffer.alloc(100)))
    }
    await until('all are closed', () => link.connections === 0)
  }
  expect(link.isReady).toBe(true)
})

it('a gateway ignores the zone of an address that a relay states', async () => {
  const { target, gateway, addresses } = await start()
  const events = { behind: () => [], onHeartbeat() {}, onFailed() {} }
  const credential = await testCredential('relay', 'hub')
  const link = new RelayLink({ target, credential, ...events, role: 'node' })
  onTestFinished(() => link.close())
  await until('linked', () => link.isReady)
  const address = '0000:0000:0000:0000:0000:ffff:255.255.255.255%x'
  const transport = link.open({ relay: 'hub', address, gateway: 't1', gatewayAddress })
  transport.owner = { transport, received() {}, drained() {}, failed() {}, closed() {} }
  await until('accepted', () => gateway.opened.length === 1)
  expect(addresses).toEqual(['::ffff:255.255.255.255'])
})

it('a relay that is removed from the list loses its links and clients', async () => {
  const harness = await start()
  const hub = await harness.startRelay('hub')
  const [direct] = await enter(harness, new RawPeer(hub.tcpPort))
  const [behind] = await enter(
    harness,
    new RawPeer((await harness.startRelay('edge', hub)).tcpPort)
  )
  harness.listed = ['hub']
  await until('the client of edge is closed', () => behind.closed)
  expect(direct.closed).toBe(false)
  harness.listed = []
  await until('the client of hub is closed', () => direct.closed)
})

it.each([
  ['node', 'hub', false, 'has the role node'],
  ['backend', 'hub', false, 'has the role backend'],
  ['relay', 'other', false, 'is not in `cluster.relays`'],
  ['relay', 'hub', true, 'not from a trusted authority']
] as const)('the port for relays refuses %s %s (foreign: %s)', async (role, name, foreign, why) => {
  const { target } = await start()
  const credential = await testCredential(role, name, { foreign })
  const reason = await new Promise(onFailed => {
    const events = { behind: () => [], onHeartbeat: () => onFailed('linked'), onFailed }
    new RelayLink({ target, role: 'node', credential, ...events })
  })
  expect(reason).toContain(why)
})

it('the certificate of a relay opens neither a peer port nor a control port', async () => {
  const { network, address } = await startNetwork({ nodeId: 'n1' })
  const control = await startControlServer({
    host: '127.0.0.1',
    port: 0,
    log: silentLog,
    credential: constant(await testCredential('node', 'n1')),
    source: forEachCall(() => () => Promise.reject(new Error('refused'))) as never
  })
  onTestFinished(async () => void (await Promise.all([network.close(), control.close()])))
  const credential = await testCredential('relay', 'n1')
  const ports = { peer: parseAddress(address).port, control: control.port }
  for (const kind of ['peer', 'control'] as const) {
    const at = { host: '127.0.0.1', port: ports[kind] }
    const answer = await connectTls({ ...at, ...dialOptions(credential, kind, '') }).toArray()
    expect(`${Buffer.concat(answer)}`).toContain(`may not use a ${kind} port`)
  }
})
