import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import type { Credential } from '@ringset/net'
import { detourCandidates } from '@ringset/protocol'
import { packet } from '@ringset/protocol/packets'
import { highestLevel, type RoutingTable } from '@ringset/routing-table'
import { describe, expect, it, onTestFinished } from 'vitest'
import { dialPeer } from '../../src/net/dial/dial-peer.ts'
import { testCredential } from '../support/credentials.ts'
import { numbered, portOf, start, upTo } from '../support/linked-networks.ts'
import type { NetworkTestOptions, NetworkUnderTest } from '../support/peer-network-harness.ts'
import { until } from '../support/until.ts'

function tableOf(addresses: Record<string, string>): RoutingTable {
  const arbiters = Object.entries(addresses).map(([nodeId, address]) => ({ nodeId, address }))
  return { level: highestLevel, arbiters, sets: [] } as unknown as RoutingTable
}

function install({ keeper, network }: NetworkUnderTest, addresses: Record<string, string>): void {
  Object.assign(keeper.view(), { table: tableOf(addresses) })
  for (const [nodeId, address] of Object.entries(addresses)) network.learn(nodeId, address, nodeId)
}

type Fault = (direction: 'out' | 'in', sizeBytes: number) => boolean

/**
 * `a` is linked to `b` through a proxy. As with TCP, no data passes in a direction after a chunk
 * that `wire.drops`. `c` reaches both.
 */
async function triangle(forA: Partial<NetworkTestOptions> = {}, forC = {}) {
  const a = await start({ nodeId: 'a', endpoints: ['a'], ...forA })
  const b = await start({ nodeId: 'b', endpoints: ['b'] })
  const c = await start({ nodeId: 'c', endpoints: ['c'], ...forC })
  const wire = { drops: (() => false) as Fault }
  const copy = (from: Socket, to: Socket, direction: 'out' | 'in'): void => {
    let isStuck = false
    from.on('error', () => {}).on('close', () => to.destroy())
    from.on('data', (chunk: Buffer) => {
      isStuck ||= wire.drops(direction, chunk.length)
      if (!isStuck) to.write(chunk)
    })
  }
  const proxy = createServer({ noDelay: true }, near => {
    const far = connect({ host: '127.0.0.1', port: portOf(b), noDelay: true })
    copy(near, far, 'out')
    copy(far, near, 'in')
  }).listen(0, '127.0.0.1')
  onTestFinished(() => void proxy.close())
  await once(proxy, 'listening')
  install(a, { b: `127.0.0.1:${(proxy.address() as AddressInfo).port}`, c: c.address })
  install(c, { b: b.address, c: c.address })
  a.network.interest('b')
  await until('linked', () => a.network.reaches('b'))
  return { a, b, c, wire, proxy }
}

const large = packet('LOOKUP', { uids: Array<string>(200).fill('u'.repeat(40)) })

async function untilDetour({ network }: NetworkUnderTest): Promise<void> {
  await until('a detour', () => {
    network.send('a', 'b', large)
    return network.detours().get('b') === 'c'
  })
}

// The lower limit drops the ClientHello too, as an MTU fault does with a post-quantum key share.
// With the longer timeout, the other end gives up first.
it.each([
  [3_000, 3_000],
  [200, 1_000],
  [200, 3_000]
])('an idle path that drops over %i bytes is unreachable (%i ms)', async (maxBytes, timeoutMs) => {
  const { a, c, wire, proxy } = await triangle({ limits: { handshakeTimeoutMs: timeoutMs } })
  await c.network.close()
  install(a, { b: `127.0.0.1:${(proxy.address() as AddressInfo).port}` })
  wire.drops = (_, sizeBytes) => sizeBytes > maxBytes
  await until('reported', () => a.network.paths.unreachableHosts().length > 0 || a.peers.length > 2)
  expect(a.peers).toEqual(['b up', 'b down'])
})

it('the machine of a frozen process is not unreachable', async () => {
  const a = await start({ nodeId: 'a', endpoints: ['a'], limits: { handshakeTimeoutMs: 400 } })
  const frozen = createServer({ pauseOnConnect: true }, socket => socket.unref())
  onTestFinished(() => void frozen.close())
  await once(frozen.listen(0, '127.0.0.1'), 'listening')
  install(a, { b: `127.0.0.1:${(frozen.address() as AddressInfo).port}` })
  a.network.interest('b')
  await until('two attempts', () => (a.counts.get('link_failures_total') ?? 0) > 1)
  expect(a.network.paths.unreachableHosts()).toEqual([])
})

describe('a detour', { timeout: 60_000 }, () => {
  it.each<[string, NetworkTestOptions['purpose'] & string, Fault]>([
    ['outgoing packets', 'node', direction => direction === 'out'],
    ['incoming packets', 'logic-client', direction => direction === 'in'],
    ['large packets', 'node', (_, sizeBytes) => sizeBytes > 4_000]
  ])('replaces a link that loses the %s of a %s', async (_, purpose, fault) => {
    const { a, b, c, wire } = await triangle({ purpose })
    wire.drops = fault
    await untilDetour(a)
    const data = Buffer.alloc(1_000_000, 7)
    const nth = (sequence: number) =>
      purpose === 'node' ? packet('RAFT', { data }, { sequence }) : numbered(sequence)
    for (const i of upTo(10)) a.network.send('a', 'b', nth(i + 1))
    const arrived = () => b.received.filter(({ packet }) => packet.sequence > 0)
    await until('all at b', () => arrived().length === 10)
    expect(arrived().map(({ packet }) => packet.sequence - 1)).toEqual(upTo(10))
    b.network.send('b', arrived()[0]!.from, numbered(1))
    await until('answered', () => a.received.length === 1)
    expect([c.received, c.peers]).toEqual([[], []])
  })

  it('ends at both nodes when the direct path is stable again', async () => {
    const { a, b, wire } = await triangle()
    wire.drops = () => true
    await untilDetour(a)
    await until('known at b', () => b.network.detours().get('a') === 'c')
    wire.drops = () => false
    await until('direct', () => a.network.detours().size + b.network.detours().size === 0)
    await until('delivered', () => {
      a.network.send('a', 'b', numbered(5))
      return b.received.at(-1)?.packet.sequence === 5
    })
  })

  it('is dropped when the forwarding node stops', async () => {
    const { a, c, wire } = await triangle()
    wire.drops = () => true
    await untilDetour(a)
    await c.network.close()
    await until('down', () => a.peers.at(-1) === 'b down')
  })
})

describe('a forwarding node', () => {
  async function forwards(c: NetworkUnderTest, credential: Credential, nodeId: string) {
    const via = { nodeId: 'c', address: c.address }
    const limits = { timeoutMs: 10_000, signal: AbortSignal.timeout(10_000) }
    const socket = await dialPeer({ credential, to: { nodeId, address: '' }, via, ...limits })
    onTestFinished(() => void socket.destroy())
    return await once(
      socket.on('error', () => {}),
      'secureConnect'
    ).then(
      () => true,
      () => false
    )
  }

  it('leads only trusted clients, and only to other nodes of its table', async () => {
    const { a, c } = await triangle()
    const backend = await testCredential('backend', 'x')
    c.network.learn('a', a.address, 'a')
    for (const target of ['a', 'c', '', 'localhost']) {
      expect(await forwards(c, backend, target), target).toBe(false)
    }
    expect(await forwards(c, await testCredential('relay', 'x'), 'b')).toBe(false)
    expect(await forwards(c, await testCredential('node', 'x', { days: -0.5 }), 'b')).toBe(false)
    expect(await forwards(c, backend, 'b')).toBe(true)
  })

  it('reports the detour of a back end, once it has outlasted a trial', async () => {
    const { b, c } = await triangle()
    Object.assign(b.network.limits, { handshakeTimeoutMs: 60_000 })
    await forwards(c, await testCredential('node', 'n'), 'b')
    await forwards(c, await testCredential('backend', 'x'), 'b')
    const olderThan = (handshakeTimeoutMs: number) => {
      Object.assign(c.network.limits, { handshakeTimeoutMs })
      return c.network.backends().backendDetours
    }
    expect(olderThan(60_000)).toEqual([])
    expect(olderThan(-1)).toEqual([{ name: 'x', host: '127.0.0.1', target: 'b' }])
  })

  it('limits each certificate, and keeps room for nodes', async () => {
    const { b, c } = await triangle({}, { limits: { forwardedDetours: 4 } })
    Object.assign(b.network.limits, { handshakeTimeoutMs: 60_000 })
    const results = []
    for (const name of ['x', 'x', 'y', 'z', 'n1', 'n2', 'n3']) {
      const role = name.startsWith('n') ? 'node' : 'backend'
      results.push(await forwards(c, await testCredential(role, name), 'b'))
    }
    expect(results).toEqual([true, false, true, false, true, true, false])
  })
})

it('the candidates are one working node of each third machine, and then the others', () => {
  const ids = ['a1', 'a2', 'b1', 'b2', 'c1', 'c2', 'c3', 'd1']
  const table = tableOf(Object.fromEntries(ids.map(id => [id, `${id[0]}:${id[1]}`])))
  const stateOf = (id: string) => (id === 'c1' ? 'detour' : id === 'c2' ? 'unused' : 'direct')
  expect(detourCandidates(table, 'a1', 'b1', stateOf)).toEqual(['c3', 'd1', 'c2', 'b2', 'a2'])
})
