import { once } from 'node:events'
import { connect as connectHttp2 } from 'node:http2'
import { connect, createServer, type Socket } from 'node:net'
import { type Log, RingsetError } from '@ringset/base'
import { constant } from '@ringset/net'
import { observationWith, statusWith } from '@ringset/test/support/control-messages.ts'
import { credentialText, testCredential } from '@ringset/test/support/credentials.ts'
import { startNetwork } from '@ringset/test/support/peer-network-harness.ts'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { ClusterControl } from './cluster-control.ts'
import { ControlClient, type ControlClientOptions } from './control-client.ts'
import { type ControlServer, startControlServer } from './control-server.ts'
import type { RequestOf } from './control-source.ts'
import {
  type CallName,
  type ControlSource,
  changeOf,
  forEachCall,
  memberChanges
} from './control-source.ts'

const credential = await credentialText('admin', 'test')
let closers: AsyncDisposableStack
beforeEach(() => {
  closers = new AsyncDisposableStack()
})

afterEach(() => closers.disposeAsync())

interface Asked {
  readonly calls: unknown[][]
  readonly logged: string[]
}

async function started(
  overrides: Partial<ControlSource> = {},
  nodeId = 'n1'
): Promise<ControlServer & Asked> {
  const calls: unknown[][] = []
  const logged: string[] = []
  const responses: Partial<Record<CallName, unknown>> = {
    transferLeadership: { from: 1, to: 2, term: 7, gapMs: 12.5 },
    moveSlots: { epoch: 12 },
    abortMoves: { epoch: 13 },
    setGrey: { epoch: 17, changed: true }
  }
  const source = {
    ...forEachCall(name => async (request: unknown) => {
      calls.push([name, request])
      return responses[name] ?? {}
    }),
    status: async () => statusWith({ nodeId: 'n1', epoch: 7, bootId: 2 ** 47 + 1 }),
    sight: () => observationWith({}),
    table: async ({ epoch = 9, newerThan, waitMs }: RequestOf<'table'>) => {
      if (newerThan !== undefined) calls.push(['table', newerThan, waitMs])
      return { epoch, json: JSON.stringify({ epoch }) }
    },
    route: async ({ uid }: RequestOf<'route'>) => {
      throw new RingsetError('BAD_UID', `bad: ${uid}`)
    },
    ...overrides
  } as ControlSource
  const note = (event: string) => logged.push(event)
  const log: Log = { debug: note, info: note, warn: note, error: note }
  const server = await startControlServer({
    host: '127.0.0.1',
    port: 0,
    credential: constant(await testCredential('node', nodeId)),
    source,
    serveApi: async (_, { request }) => request,
    log
  })
  closers.defer(() => server.close())
  return { ...server, calls, logged }
}

function client(port: number, with_: Partial<ControlClientOptions> = {}) {
  const made = new ControlClient({ address: `127.0.0.1:${port}`, credential, ...with_ })
  closers.defer(() => made.close())
  return made
}

const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'no error',
    (error: RingsetError) => error.code
  )

describe('a call to any node', () => {
  async function failingAtFirst(isIsolated: boolean): Promise<string> {
    const nodes = []
    for (const id of ['n1', 'n2']) {
      const metrics = { node_isolated: Number(isIsolated && id === 'n1') }
      const { port } = await started(
        { status: async () => statusWith({ nodeId: id, metrics }) },
        id
      )
      nodes.push({ id, controlAddress: `127.0.0.1:${port}` })
    }
    const cluster = new ClusterControl({ nodes, credential })
    closers.defer(() => cluster.close())
    return codeOf(
      cluster.any(async node => {
        if (node === cluster.node('n1')) throw new RingsetError('NO_LEADER')
      })
    )
  }

  it('moves on from an isolated node, but trusts a connected node that finds no leader', async () => {
    expect(await failingAtFirst(true)).toBe('no error')
    expect(await failingAtFirst(false)).toBe('NO_LEADER')
  })
})

describe('control', () => {
  it('transports calls and their arguments', async () => {
    const server = await started()
    const node = client(server.port)
    const status = await node.status()
    expect([status.nodeId, status.epoch, status.bootId]).toEqual(['n1', 7, 2 ** 47 + 1])
    expect((await node.table()).epoch).toBe(9)
    expect((await node.table(3)).epoch).toBe(3)
    const rule = { version: '0.2.0', hundredths: 5, uids: ['ann'], prefixes: ['vip-', 'é'] }
    await node.stop(false)
    await node.calls.transferLeadership({ set: 's1', to: undefined })
    await node.calls.transferLeadership({ set: '', to: 2 })
    expect(await node.calls.setGrey(rule)).toEqual({ epoch: 17, changed: true })
    expect(server.calls).toEqual([
      ['stop', { graceful: false, restart: false }],
      ['transferLeadership', { set: 's1', to: undefined }],
      ['transferLeadership', { set: '', to: 2 }],
      ['setGrey', rule]
    ])
  })

  it('waits for a table', async () => {
    const server = await started()
    const node = client(server.port)
    await node.table()
    expect(server.calls).toEqual([])
    expect((await node.tableAfter(8, 250)).epoch).toBe(9)
    await node.tableAfter(0, 10_000)
    const calls = [
      ['table', 8, 250],
      ['table', 0, 10_000]
    ]
    expect(server.calls).toEqual(calls)
    expect(await codeOf(node.tableAfter(8, 10_001))).toBe('USAGE')
    expect(server.calls).toEqual(calls)
  })

  it('limits the arguments of a call', async () => {
    const server = await started()
    const { calls } = client(server.port)
    const slots = Array.from({ length: 1_024 }, (_, slot) => slot)
    const tooMany = Array.from({ length: 65_536 }, (_, slot) => slot)
    expect(await calls.moveSlots({ slots, to: 's2' })).toEqual({ epoch: 12 })
    await calls.abortMoves({ slots: [] })
    expect(server.calls).toHaveLength(2)
    const drain = { transfer: 't1', overMs: 86_400_001, force: false }
    expect(await codeOf(calls.drainTransfer(drain))).toBe('USAGE')
    expect(await codeOf(calls.moveSlots({ slots: tooMany, to: 's2' }))).toBe('USAGE')
    expect(await codeOf(calls.moveSlots({ slots: [], to: 's2' }))).toBe('USAGE')
    expect(await codeOf(calls.abortMoves({ slots: tooMany }))).toBe('USAGE')
    const change = { set: 's1', replica: 256, change: 'add' }
    expect(await codeOf(calls.changeReplica(change))).toBe('USAGE')
    expect(server.calls).toHaveLength(2)
    expect(() => changeOf(memberChanges, 'erase')).toThrow(
      'the valid changes are add, promote, remove'
    )
  })

  it('rejects calls without the right credential before they reach the source', async () => {
    const server = await started()
    const foreign = await credentialText('admin', 'test', { foreign: true })
    for (const [wrong, reason] of [
      [foreign, 'not from a trusted authority'],
      [await credentialText('backend', 'orders'), 'backend orders may not']
    ] as const) {
      const refusal = { code: 'UNAUTHENTICATED', message: expect.stringContaining(reason) }
      await expect(client(server.port, { credential: wrong }).stop()).rejects.toMatchObject(refusal)
    }
    const expired = await credentialText('admin', 'test', { days: -0.5 })
    expect(() => client(server.port, { credential: expired })).toThrow('expired at')
    expect(server.calls).toEqual([])
    // Logging one reason does not suppress the log line for another.
    expect(server.logged).toEqual(['control_connection_refused', 'control_connection_refused'])
  })

  it('reports the peer port of a node as a wrong port', async () => {
    const { address, network } = await startNetwork({ nodeId: 'n1' })
    closers.defer(() => network.close())
    const call = client(Number(address.split(':')[1])).status()
    await expect(call).rejects.toMatchObject({ code: 'WRONG_PORT' })
  })

  it('closes a connection that sends a call without TLS', async () => {
    const server = await started()
    const session = connectHttp2(`http://127.0.0.1:${server.port}`)
    session.on('error', () => {})
    closers.defer(() => session.destroy())
    const request = session.request({
      ':method': 'POST',
      ':path': '/ringset.control.v1.NodeControl/Status',
      'content-type': 'application/grpc'
    })
    request.on('error', () => {})
    await new Promise(resolve => session.once('close', resolve))
    expect(server.logged).toEqual(['control_connection_refused'])
  })

  it('logs one line for many rejected connections', async () => {
    const server = await started()
    for (let i = 0; i < 20; i++) {
      const socket = connect(server.port, '127.0.0.1', () => socket.end('x'.repeat(100)))
      socket.on('error', () => {}).resume()
      await once(socket, 'close')
    }
    expect(server.logged).toEqual(['control_connection_refused'])
  })

  it('responds although idle connections use all places', async () => {
    const server = await started()
    const silent: Socket[] = []
    while (silent.length < 300) {
      const socket = connect(server.port, '127.0.0.1')
      socket.on('error', () => {})
      closers.defer(() => socket.destroy())
      silent.push(socket)
      await once(socket, 'connect')
    }
    const { nodeId } = await vi.waitFor(() => client(server.port).status(), { timeout: 1_500 })
    expect(nodeId).toBe('n1')
  })

  it('is not used by a client that expects another node', async () => {
    const { port } = await started()
    expect(await codeOf(client(port, { nodeId: 'n2' }).status())).toBe('WRONG_NODE')
    expect(await codeOf(client(port, { address: `n2@127.0.0.1:${port}` }).status())).toBe(
      'WRONG_NODE'
    )
  })

  it('transports the code and text of an error', async () => {
    const server = await started()
    await expect(client(server.port).calls.route({ uid: 'x\n' })).rejects.toMatchObject({
      code: 'BAD_UID',
      message: 'bad: x\n'
    })
    expect(server.logged).toEqual(['control_refused'])
  })

  it('hides the text of an unexpected error from the caller and logs it', async () => {
    const server = await started({
      status: async () => {
        throw new TypeError('the secret is 42')
      }
    })
    const error = await client(server.port)
      .status()
      .catch((caught: RingsetError) => caught)
    expect(error).toMatchObject({ code: 'INTERNAL' })
    expect((error as RingsetError).message).not.toContain('42')
    expect(server.logged).toEqual(['control_failed'])
  })

  it('throws UNREACHABLE when the connection is refused', async () => {
    const server = await started()
    await server.close()
    expect(await codeOf(client(server.port).status())).toBe('UNREACHABLE')
  })

  it('throws UNREACHABLE when the server never responds', async () => {
    const mute = createServer(() => {})
    await new Promise<void>(resolve => mute.listen(0, '127.0.0.1', resolve))
    closers.defer(() => mute.close())
    const { port } = mute.address() as { port: number }
    expect(await codeOf(client(port, { timeoutMs: 150 }).status())).toBe('UNREACHABLE')
  })

  it('throws TIMEOUT when the response is late', async () => {
    const server = await started({ status: () => new Promise(() => {}) })
    expect(await codeOf(client(server.port, { timeoutMs: 200 }).status())).toBe('TIMEOUT')
  })

  it('throws ALREADY_RUNNING when the port is in use', async () => {
    const server = await started()
    const { port } = server
    const again = startControlServer({
      host: '127.0.0.1',
      port,
      credential: constant(await testCredential('node', 'n1')),
      source: {} as ControlSource,
      log: { debug() {}, info() {}, warn() {}, error() {} }
    })
    expect(await codeOf(again)).toBe('ALREADY_RUNNING')
  })

  it('closes although a client does not read', async () => {
    const server = await started()
    const mute = connect(server.port, '127.0.0.1')
    closers.defer(() => mute.destroy())
    await once(mute, 'connect')
    await client(server.port).status()
    await server.close()
  })

  it('survives garbage on its port', async () => {
    const server = await started()
    await new Promise<void>(resolve => {
      const socket = connect(server.port, '127.0.0.1', () => socket.end('GET / HTTP/1.1\r\n\r\n'))
      socket.on('error', () => {})
      socket.on('close', () => resolve())
      socket.resume()
    })
    expect((await client(server.port).status()).nodeId).toBe('n1')
  })
})

describe('the nodes of a cluster', () => {
  it('are all named if none responds', async () => {
    const servers = [await started(), await started()]
    const addresses = servers.map(({ port }) => `127.0.0.1:${port}`)
    for (const server of servers) await server.close()
    await expect(ClusterControl.discover(addresses.join(','), credential)).rejects.toThrow(
      `no node is responding at ${addresses.join(', ')}`
    )
  })

  it('are asked for a table one at a time, the newest first', async () => {
    const at = (epoch: number) => ({
      status: async () => statusWith({ epoch }),
      table: async () => ({ epoch, json: JSON.stringify({ epoch }) })
    })
    const old = await started(at(3))
    const newest = await started(at(5), 'n2')
    const nodes = [old, newest].map(({ port }, i) => {
      return { id: `n${i + 1}`, controlAddress: `127.0.0.1:${port}` }
    })
    const cluster = new ClusterControl({ nodes, credential })
    closers.defer(() => cluster.close())
    expect(await cluster.tableOfNewest()).toBeUndefined()
    await cluster.sample()
    expect(await cluster.tableOfNewest()).toMatchObject({ epoch: 5 })
    await newest.close()
    expect(await cluster.tableOfNewest()).toBeUndefined()
    expect((await cluster.sample()).table).toMatchObject({ epoch: 5 })
    expect(await cluster.tableOfNewest()).toMatchObject({ epoch: 3 })
  })
})
