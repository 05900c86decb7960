import type { ClusterSample } from '@ringset/control/interface'
import { expect, it } from 'vitest'
import { reportedConfig } from './reported-config.ts'

/**
 * What the control interface reports of a cluster that has one gateway on each of two nodes of one
 * machine.
 */
function sampleOf(clientAddresses: (node: number) => string[]): ClusterSample {
  const nodes = [1, 2].map(n => ({
    id: `n${n}`,
    controlAddress: `127.0.0.1:700${n}`,
    status: {
      cluster: 'remote',
      peerAddress: `127.0.0.1:701${n}`,
      routers: [{ set: 's1', raft: { replica: n } }],
      arbiters: [{ raft: { replica: n } }],
      transfers: [{ id: `t${n}`, set: 's1', clientAddresses: clientAddresses(n) }],
      logics: [{ id: `l${n}`, set: 's1' }],
      entries: [],
      apiServers: []
    }
  }))
  return { nodes, table: { sets: [{ id: 's1' }] } } as unknown as ClusterSample
}

it.each([
  ['their own addresses', (n: number) => [`tcp://127.0.0.1:710${n}`, `ws://127.0.0.1:711${n}`]],
  ['the address of a common proxy', () => ['tcp://chat.example.com:7100']]
])('a cluster whose gateways have %s can be described from its status', (_, addresses) => {
  const config = reportedConfig(sampleOf(addresses))
  const gateways = config.nodes.flatMap(({ roles }) =>
    roles.flatMap(role => (role.role === 'transfer' ? [role.tcpAddress] : []))
  )
  expect(gateways).toEqual([1, 2].map(n => addresses(n)[0]))
})
