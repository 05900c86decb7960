import type { ClusterConfigInput } from '@ringset/control/config'
import { freePorts } from '@ringset/operations/launch'
import { TestCluster, type threeNodes, withEntryPoint } from './test-cluster.ts'

/** Two sets on the nodes of `layout`. The entry point and the API server are in `front`. */
export async function startWithFront(
  layout: typeof threeNodes,
  settings: Partial<ClusterConfigInput> = {}
) {
  const [config, ports] = await Promise.all([withEntryPoint(['s1', 's2']), freePorts(4)])
  const [peerPort, controlPort, apiPort, entryPort] = ports as [number, number, number, number]
  const nodes = layout(config).map(node => ({
    ...node,
    roles: node.roles.filter(({ role }) => role !== 'entry')
  }))
  nodes.push({
    id: 'front',
    peerPort,
    controlPort,
    roles: [
      { role: 'api', id: 'api1', httpPort: apiPort },
      { role: 'entry', id: 'e1', httpPort: entryPort }
    ]
  })
  const test = await TestCluster.start({ nodes, ...settings })
  return { test, url: `http://127.0.0.1:${apiPort}`, entry: `http://127.0.0.1:${entryPort}` }
}
