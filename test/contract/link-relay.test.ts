import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { packet } from '../../src/protocol/packets/packet.ts'
import { LogicClient } from '../../src/sdk/backend/logic-client.ts'
import { fakeTable } from '../support/fake-table-keeper.ts'
import {
  type NetworkTestOptions,
  type NetworkUnderTest,
  startNetwork,
  testSecret
} from '../support/peer-network-harness.ts'
import { RelayProcess } from '../support/relay-process.ts'
import { until } from '../support/until.ts'

const portOf = ({ address }: NetworkUnderTest) => Number(address.split(':')[1])

describe('a process without a secret on the port of a stopped node, which relays to a third one', () => {
  const started: NetworkUnderTest[] = []
  let third: NetworkUnderTest
  let relay: RelayProcess
  let address: string

  const start = async (options: NetworkTestOptions): Promise<NetworkUnderTest> => {
    const under = await startNetwork(options)
    started.push(under)
    return under
  }

  beforeEach(async () => {
    third = await start({ nodeId: 'n3', endpoints: ['router/s/3'], table: fakeTable(4, 'third') })
    const stopped = await startNetwork({ nodeId: 'n2' })
    address = stopped.address
    await stopped.network.close()
    relay = await RelayProcess.start(portOf(stopped), portOf(third))
  })
  afterEach(async () => {
    await relay.stop()
    await Promise.all(started.splice(0).map(under => under.network.close()))
  })

  it('is not taken for a node by the nodes that dial it', async () => {
    const first = await start({ nodeId: 'n1', endpoints: ['router/s/1'] })
    first.network.learn('router/s/2', address, 'n2')
    first.network.send('router/s/1', 'router/s/2', packet('PROBE', {}))
    await until('an answer', () => relay.connections > 1 || third.peers.length > 0)
    expect(first.peers).toEqual([])
    expect(third.peers).toEqual([])
    expect(first.keeper.view().epoch).toBe(0)
  })

  it('is not taken for one by a logic client that knows nothing but the address', async () => {
    const client = new LogicClient({ addresses: [address], secret: testSecret })
    try {
      await until('an answer', () => relay.connections > 1 || third.peers.length > 0)
      expect(third.peers).toEqual([])
    } finally {
      await client.close()
    }
  })
})

describe('a process without a secret that connects a starting node with earlier callers', () => {
  const closers: (() => Promise<void>)[] = []
  let relay: RelayProcess
  let port: number

  beforeEach(async () => {
    const stopped = await startNetwork({ nodeId: 'n2' })
    port = portOf(stopped)
    await stopped.network.close()
    relay = await RelayProcess.start(port, port)
    closers.push(() => relay.stop())
  })
  afterEach(async () => {
    for (const close of closers.splice(0).reverse()) await close()
  })

  /** Starts the node after the relay has accepted a connection and freed the port. */
  const startNode = async (): Promise<NetworkUnderTest> => {
    await until('a held connection', () => relay.connections > 0)
    const node = await startNetwork({ nodeId: 'n2', port, endpoints: ['router/s/2'] })
    closers.push(() => node.network.close())
    await until('the attack', () => relay.forwarded)
    return node
  }

  it('does not get between two nodes', async () => {
    const caller = await startNetwork({ nodeId: 'n1', endpoints: ['router/s/1'] })
    closers.push(() => caller.network.close())
    caller.network.learn('router/s/2', `127.0.0.1:${port}`, 'n2')
    caller.network.interest('router/s/2')
    const node = await startNode()
    await until('the direct link', () => caller.peers.length > 0 && node.peers.length > 0)
    expect(caller.failures).toEqual(['WRONG_NODE'])
    expect(node.failures).toEqual(['WRONG_NODE'])
  })

  it('does not get between a logic client and a node', async () => {
    const client = new LogicClient({ addresses: [`127.0.0.1:${port}`], secret: testSecret })
    closers.push(() => client.close())
    const node = await startNode()
    await until('the direct link', () => node.peers.length > 0)
    expect(node.failures).toEqual(['WRONG_NODE'])
  })
})
