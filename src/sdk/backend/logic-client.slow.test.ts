import { type AddressInfo, createServer, type Socket } from 'node:net'
import { noMetrics, Prng, type RingsetError, silentLog } from '@ringset/base'
import { type ControlSource, startControlServer } from '@ringset/control/interface'
import { constant, PeerNetwork } from '@ringset/net'
import type { TableKeeper } from '@ringset/routing-table'
import { createTableKeeper } from '@ringset/routing-table/codec'
import { startListener } from '@ringset/test/support/client-listener-harness.ts'
import { credentialText, testCredential } from '@ringset/test/support/credentials.ts'
import { realClock } from '@ringset/test/support/peer-network-harness.ts'
import { oneSetTable } from '@ringset/test/support/router-table.ts'
import { until } from '@ringset/test/support/until.ts'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { LogicClient } from './logic-client.ts'
import type { LogicClientOptions } from './node-links.ts'

const credential = await credentialText('backend', 'test')
const ofNode = constant(await testCredential('node', 'n1'))

describe('a logic client that is closed before its first table', () => {
  let keeper: TableKeeper
  let node: PeerNetwork
  let client: LogicClient

  beforeEach(async () => {
    keeper = createTableKeeper()
    node = new PeerNetwork({
      nodeId: 'n1',
      bootId: 1,
      credential: ofNode,
      purpose: 'node',
      listen: { host: '127.0.0.1', port: 0 },
      carry: 'stamp',
      keeper,
      log: silentLog,
      metrics: noMetrics,
      clock: realClock,
      random: new Prng(1),
      onPacket: () => {},
      onPeer: () => {}
    })
    const { host, port } = await node.listen()
    client = new LogicClient({ addresses: [`${host}:${port}`], credential })
  })
  afterEach(async () => {
    await client.close()
    await node.close()
  })

  it('is closed by `await using`', async () => {
    {
      await using _client = client
    }
    await expect(client.sequence('orders')).rejects.toMatchObject({ code: 'CLIENT_CLOSED' })
  })

  it('ends waiting and later calls', async () => {
    const calls = [client.sequence('orders'), client.lookup(['ann']), client.ready()]
    const ends = Promise.allSettled(calls)
    await client.close()
    for (const end of await ends) expect(end).toMatchObject({ reason: { code: 'CANCELLED' } })
    await expect(client.sequence('orders')).rejects.toMatchObject({ code: 'CLIENT_CLOSED' })
    await expect(client.ready()).rejects.toMatchObject({ code: 'CLIENT_CLOSED' })
  })

  it('ends them even when the table arrives at the same time', async () => {
    const closed = client.ready().then(() => client.close())
    const call = expect(client.sequence('orders')).rejects.toMatchObject({ code: 'CANCELLED' })
    keeper.adopt(oneSetTable(3).encoded)
    await closed
    await call
  })
})

describe('a logic client without a table', () => {
  const closers: (() => Promise<unknown>)[] = []
  afterEach(async () => {
    for (const close of closers.splice(0).reverse()) await close()
  })

  /** Returns a client's first error. By default, the client's timeout exceeds the test timeout. */
  async function failure(address: string, options: Partial<LogicClientOptions> = {}) {
    const given = { addresses: [address], credential, deadlineMs: 600_000, ...options }
    const client = new LogicClient(given)
    closers.push(() => client.close())
    const ends = await Promise.allSettled([client.sequence('orders'), client.ready()])
    const [error, other] = ends.map(end => (end as PromiseRejectedResult).reason as RingsetError)
    expect(other?.code).toBe(error?.code)
    return error!
  }

  async function node(): Promise<string> {
    const network = new PeerNetwork({
      nodeId: 'n1',
      bootId: 1,
      credential: ofNode,
      purpose: 'node',
      listen: { host: '127.0.0.1', port: 0 },
      carry: 'stamp',
      keeper: createTableKeeper(),
      log: silentLog,
      metrics: noMetrics,
      clock: realClock,
      random: new Prng(1),
      onPacket: () => {},
      onPeer: () => {}
    })
    closers.push(() => network.close())
    const { host, port } = await network.listen()
    return `${host}:${port}`
  }

  async function server(onSocket: (socket: Socket) => void): Promise<string> {
    const listening = createServer(onSocket)
    closers.push(() => new Promise(resolve => listening.close(resolve)))
    await new Promise<void>(resolve => listening.listen(0, '127.0.0.1', resolve))
    return `127.0.0.1:${(listening.address() as AddressInfo).port}`
  }

  it('reports a wrong credential at once', async () => {
    const foreign = await credentialText('backend', 'test', { foreign: true })
    const error = await failure(await node(), { credential: foreign })
    expect(error).toMatchObject({ code: 'UNAUTHENTICATED', outcome: 'not-done' })
    expect(error.message).toContain('not from a trusted authority')
  })

  it('reports a port that speaks another protocol at once', async () => {
    const address = await server(socket => {
      socket.on('error', () => {}).resume()
      socket.end('HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n')
    })
    expect(await failure(address)).toMatchObject({ code: 'WRONG_PORT', facts: { address } })
  })

  it('reports the control port of a node at once', async () => {
    const options = { credential: ofNode, source: {} as ControlSource, log: silentLog }
    const control = await startControlServer({ host: '127.0.0.1', port: 0, ...options })
    closers.push(() => control.close())
    const address = `127.0.0.1:${control.port}`
    expect(await failure(address)).toMatchObject({ code: 'WRONG_PORT', facts: { address } })
  })

  it.each(['tcp', 'ws'] as const)(
    'reports the port of a gateway for %s before its deadline',
    async scheme => {
      const { listener, ports } = await startListener()
      closers.push(() => listener.stop())
      const address = `127.0.0.1:${ports[scheme]}`
      expect(await failure(address)).toMatchObject({ code: 'WRONG_PORT', facts: { address } })
    }
  )

  it('waits for a node that is slow to begin the handshake', async () => {
    let connections = 0
    const address = await server(socket => {
      connections++
      socket.on('error', () => {}).resume()
    })
    const client = new LogicClient({ addresses: [address], credential })
    closers.push(() => client.close())
    const ready = client.ready()
    ready.catch(() => {})
    await until('another attempt', () => connections === 2)
    expect(await Promise.race([ready.catch(String), 'still waiting'])).toBe('still waiting')
  })

  it('reports a paused node as unreachable, not as a wrong port', async () => {
    const address = await server(socket => socket.on('error', () => {}).resume())
    const error = await failure(address, { deadlineMs: 3_500 })
    expect(error).toMatchObject({ code: 'UNREACHABLE', facts: { address } })
  })

  it('reports an address where nothing listens at the deadline', async () => {
    const address = await server(() => {})
    await closers.pop()!()
    const error = await failure(address, { deadlineMs: 300 })
    expect(error).toMatchObject({ code: 'UNREACHABLE', facts: { address } })
    expect(error.message).toContain('ECONNREFUSED')
  })

  it('reports NO_TABLE at the deadline when nodes answer and have none', async () => {
    expect(await failure(await node(), { deadlineMs: 500 })).toMatchObject({ code: 'NO_TABLE' })
  })

  it('rejects invalid requests immediately', async () => {
    const client = new LogicClient({ addresses: ['127.0.0.1:9'], credential })
    closers.push(() => client.close())
    const body = Buffer.alloc(20_000_000)
    await expect(client.append({ uid: 'a', to: 'b', body })).rejects.toMatchObject({
      code: 'BODY_TOO_LARGE'
    })
    for (const call of [
      () => client.latest(['x']),
      () => client.lookup(undefined as never),
      () => client.kick(undefined as never),
      () => client.ban(undefined as never),
      () => client.unban(undefined as never),
      () => client.history('a', 'p2p/a/b', -1, 5),
      () => client.sequence('orders', Number.NaN)
    ]) {
      await expect(call()).rejects.toMatchObject({ outcome: 'not-done' })
    }
  })

  it.each([
    undefined,
    {},
    { addresses: [], credential },
    { addresses: '127.0.0.1:9', credential },
    { addresses: ['127.0.0.1'], credential },
    { addresses: ['127.0.0.1:9'], credential: undefined },
    { addresses: ['127.0.0.1:9'], credential, credentialFile: 'both' },
    { addresses: ['127.0.0.1:9'], credential, deadlineMs: Number.NaN },
    { addresses: ['127.0.0.1:9'], credential, deadlineMs: Number.POSITIVE_INFINITY },
    { addresses: ['127.0.0.1:9'], credential, deadlineMs: null },
    { addresses: ['127.0.0.1:9'], credential, name: '' },
    { addresses: ['127.0.0.1:9'], credential, log: console.log },
    { addresses: ['127.0.0.1:9'], credential, timeoutMs: 5 }
  ])('is not created from the invalid options %#', options => {
    expect(() => new LogicClient(options as unknown as LogicClientOptions)).toThrow(
      expect.objectContaining({ code: 'INVALID_ARGUMENT' })
    )
  })
})
