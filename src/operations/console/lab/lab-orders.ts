import { RingsetError } from '@ringset/core/base/errors.ts'
import type { Plan } from '../api/console-api.ts'
import type { LabOrder } from '../api/orders.ts'
import type { ConsoleHost } from '../console-host.ts'
import type { Observer } from '../observer.ts'
import type { Prepared } from '../tasks.ts'
import { LabFiles } from './lab-files.ts'

/** The answer has to leave this node before a fault hits it. */
const ownFaultDelayMs = 200

const faults = {
  kill: ['Kill %', 'Ends the process with SIGKILL.'],
  pause: ['Pause %', 'Suspends the process with SIGSTOP, for at most ten minutes.'],
  cut: ['Cut off %', 'Drops its traffic with other nodes and clients, for at most ten minutes.'],
  restore: ['Restore %', 'Starts, resumes or reconnects the node.']
} as const

/** Throws NOT_LOCAL, NODE_UNKNOWN, FAULT_CONTROL_OFF, LAST_ENTRY_POINT. */
export async function prepareLabOrder(
  place: ConsoleHost,
  observer: Observer,
  order: LabOrder
): Promise<Omit<Plan, 'action'> & Prepared> {
  if (!place.isLocal) throw new RingsetError('NOT_LOCAL')
  const files = new LabFiles(place.folder)
  if (order.do === 'traffic') {
    return {
      title: order.on ? 'Start test traffic' : 'Stop test traffic',
      effects: ['Test users, whose names begin with `ringset-probe-`, write to each other.'],
      send: () => files.order(order, 0)
    }
  }
  const { config, node: own } = place.parts
  const { node } = order
  if (!place.fileConfig().nodes.some(({ id }) => id === node)) {
    throw new RingsetError('NODE_UNKNOWN', 'the cluster has no such node')
  }
  if (order.do === 'cut' && !config.cluster.faultControl) {
    throw new RingsetError('FAULT_CONTROL_OFF')
  }
  const { status } = await observer.look()
  const disturbed = files.state().faults
  const isLast = status.entries.every(entry => entry.node === node || entry.node in disturbed)
  const hasEntry = status.entries.some(entry => entry.node === node)
  if (order.do !== 'restore' && hasEntry && isLast) throw new RingsetError('LAST_ENTRY_POINT')
  const [title, effect] = faults[order.do]
  const stopped = [status.arbiter, ...status.sets.map(set => set.router)].some(({ replicas }) => {
    const voters = replicas.filter(({ voter }) => voter)
    const rest = voters.filter(
      voter => voter.node !== node && voter.role !== 'unreachable' && !voter.isolated
    )
    return voters.some(voter => voter.node === node) && 2 * rest.length <= voters.length
  })
  const warning = 'A group loses its majority, and stops until you restore a node.'
  return {
    title: title.replace('%', node),
    effects: [effect, ...(stopped && order.do !== 'restore' ? [warning] : [])],
    send: () => files.order(order, node === own.id ? ownFaultDelayMs : 0)
  }
}
