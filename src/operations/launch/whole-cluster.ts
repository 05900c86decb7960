import {
  type ClusterConfigInput,
  loadConfig,
  type NodeInput,
  type RoleInput,
  writtenIn
} from '@ringset/control/config'
import { freePorts } from './free-ports.ts'

/**
 * Three arbiters and, per set, three routers, two gateways and two logic services on free ports, as
 * in cluster-configs/local.yaml.
 */
export async function wholeClusterConfig(setIds: readonly string[]): Promise<ClusterConfigInput> {
  const ports = await freePorts(setIds.length * 10 + 6)
  const next = (): number => ports.pop()!
  const node = (id: string, roles: RoleInput[]): NodeInput => {
    return { id, peerPort: next(), controlPort: next(), roles }
  }
  const nodes: NodeInput[] = []
  for (const set of setIds) {
    for (const replica of [1, 2, 3]) {
      const roles: RoleInput[] = [{ role: 'router', set, replica }]
      if (replica < 3) {
        const tcpPort = next()
        const wsPort = next()
        roles.push({ role: 'transfer', id: `${set}-t${replica}`, set, tcpPort, wsPort })
        roles.push({ role: 'logic', id: `${set}-l${replica}`, set })
      }
      nodes.push(node(`${set}-${'abc'[replica - 1]}`, roles))
    }
  }
  for (const replica of [1, 2, 3]) nodes.push(node(`a${replica}`, [{ role: 'arbiter', replica }]))
  return { cluster: { name: 'bench' }, sets: setIds.map(id => ({ id })), nodes }
}

/** The configuration in a file, with free ports for its nodes and roles. Throws CONFIG_INVALID. */
export async function onFreePorts(file: string): Promise<ClusterConfigInput> {
  loadConfig(file)
  const config = writtenIn(file) as ClusterConfigInput
  const fields = config.nodes
    .flatMap(node => [node, ...node.roles])
    .flatMap(owner => Object.keys(owner).map(name => ({ owner, name })))
    .filter(({ name }) => name.endsWith('Port'))
  const ports = await freePorts(fields.length)
  for (const { owner, name } of fields) Object.assign(owner, { [name]: ports.pop() })
  return config
}
