import { RingsetError } from '@ringset/base'
import { interruptionsOf, sentence } from '@ringset/control/health'
import type { LabCommand } from '../api/actions.ts'
import type { Plan } from '../api/console-api.ts'
import type { ConsoleHost } from '../console-host.ts'
import type { Observer } from '../observer.ts'
import type { Prepared } from '../tasks.ts'
import { LabFiles } from './lab-files.ts'

/** The delay before a fault is injected into this node, so that the response is sent first. */
const ownFaultDelayMs = 200

const faults = {
  kill: ['Kill %', 'Kills the process with SIGKILL.'],
  pause: ['Pause %', 'Suspends the process with SIGSTOP, for at most ten minutes.'],
  cut: ['Cut off %', 'Drops its traffic with other nodes and clients, for at most ten minutes.'],
  restore: ['Restore %', 'Starts, resumes or reconnects the node.']
} as const

/** Throws NOT_LOCAL, NODE_UNKNOWN, FAULT_CONTROL_OFF, LAST_ENTRY_POINT. */
export async function prepareLabCommand(
  place: ConsoleHost,
  observer: Observer,
  command: LabCommand
): Promise<Omit<Plan, 'action'> & Prepared> {
  if (!place.isLocal) throw new RingsetError('NOT_LOCAL')
  const files = new LabFiles(place.folder)
  if (command.do === 'traffic') {
    return {
      title: command.on ? 'Start test traffic' : 'Stop test traffic',
      effects: ['Test users, whose names begin with `ringset-probe-`, write to each other.'],
      send: () => files.submit(command, 0)
    }
  }
  const { config, node: own } = place.parts
  const { node } = command
  if (!place.fileConfig().nodes.some(({ id }) => id === node)) {
    throw new RingsetError('NODE_UNKNOWN', 'the cluster has no such node')
  }
  if (command.do === 'cut' && !config.cluster.faultControl) {
    throw new RingsetError('FAULT_CONTROL_OFF')
  }
  const { sample, status } = await observer.look()
  const disturbed = files.state().faults
  const isLast = status.entries.every(entry => entry.node === node || entry.node in disturbed)
  const hasEntry = status.entries.some(entry => entry.node === node)
  if (command.do !== 'restore' && hasEntry && isLast) throw new RingsetError('LAST_ENTRY_POINT')
  const [title, effect] = faults[command.do]
  const interruptions = command.do === 'restore' ? [] : interruptionsOf(sample, [node])
  return {
    title: title.replace('%', node),
    effects: [effect, ...interruptions.map(({ text }) => sentence(text))],
    send: () => files.submit(command, node === own.id ? ownFaultDelayMs : 0)
  }
}
