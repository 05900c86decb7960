import { networkInterfaces } from 'node:os'
import { hostPort } from '@ringset/base'
import { type NodeConfig, type NodePort, portsOf } from '@ringset/control/config'
import type { Finding } from '@ringset/control/health'
import { dialServer } from '@ringset/net'
import { isUsed } from '../launch/used-ports.ts'
import { fail, orOk } from './finding.ts'

const connectMs = 1_500

interface Port extends NodePort {
  readonly node: NodeConfig
  readonly host: string
}

/**
 * Checks that the ports of responding nodes accept connections, and that the ports of stopped nodes
 * on this machine are free.
 *
 * @param answering ids of the responsive nodes.
 * @param living ids of other nodes with a running process; their ports are in use.
 */
export async function ports(
  nodes: readonly NodeConfig[],
  answering: ReadonlySet<string>,
  living: ReadonlySet<string>
): Promise<Finding[]> {
  const open = nodes.filter(({ id }) => answering.has(id)).flatMap(withNode)
  const absent = nodes.filter(({ id }) => !answering.has(id) && !living.has(id))
  const closed = absent.filter(({ host }) => isHere(host)).flatMap(withNode)
  const found = await Promise.all([
    ...open.map(async port => ((await connects(port)) ? undefined : unreachable(port))),
    ...closed.map(async port => ((await isUsed(port)) ? taken(port) : undefined))
  ])
  const text = `${open.length} accept connections, ${closed.length} of stopped nodes are free`
  return orOk(
    found.filter(finding => finding !== undefined),
    'ports',
    text
  )
}

/** A port that is bound to a separate address is usually reachable only from its own machine. */
function withNode(node: NodeConfig): Port[] {
  return portsOf(node)
    .filter(({ host }) => host === undefined || isHere(node.host))
    .map(port => ({ node, host: node.host, ...port }))
}

function unreachable({ node, host, port, use }: Port): Finding {
  const text = `node ${node.id} is running, but ${hostPort(host, port)} ${use} is not accepting connections from here`
  return fail('ports', text, 'check for a firewall between the machines, and check the node log')
}

/** Reports a port in use. Its owner could be either a paused node or another program. */
function taken({ node, host, port, use }: Port): Finding {
  const text = `node ${node.id} is not responding, but ${hostPort(host, port)} ${use} is in use`
  const remedy = `find the process that uses it: lsof -i :${port}; the node itself may be paused or busy; stop any other program`
  return fail('ports', text, remedy)
}

function connects({ host, port }: Port): Promise<boolean> {
  return dialServer({ host, port }, undefined, {}, AbortSignal.timeout(connectMs)).then(
    socket => Boolean(socket.destroy()),
    () => false
  )
}

/** Whether the host is an address of this machine. */
export function isHere(host: string): boolean {
  if (host === 'localhost' || host === '::1' || host.startsWith('127.')) return true
  return Object.values(networkInterfaces()).some(list =>
    list?.some(({ address }) => address === host)
  )
}
