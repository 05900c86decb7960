import type { LinkAction, NodeAction, Operation, ProcessAction } from '../scenario.ts'

const restarted = 'restarted %'
const repairedDisk = 'repaired the disk of %'
const repairedLinks = 'repaired the links %'

/** The progress lines at the start and at the end of a fault. `%` stands for its subject. */
const faultTexts: Record<ProcessAction | NodeAction | LinkAction, readonly [string, string]> = {
  kill: ['killed %', restarted],
  terminate: ['shut down %', restarted],
  pause: ['paused %', 'resumed %'],
  powerLoss: ['cut the power of %', restarted],
  wipe: ['killed and wiped %', restarted],
  bitRot: ['killed and corrupted %', restarted],
  damageRow: ['shut down and damaged a row of %', 'restarted and compared %'],
  oldDirectory: ['copied the data directory of %', 'restarted % from the old copy'],
  rollBack: ['rolled back the data directories of %', 'restarted % with the newest data'],
  nearlyFullDisk: ['nearly filled the disk of %', 'freed the disk of %'],
  diskFull: ['filled the disk of %', restarted],
  syncError: ['broke the disk of %', restarted],
  slowDisk: ['slowed down the disk of %', repairedDisk],
  stuckDisk: ['blocked the disk of %', repairedDisk],
  clockOffset: ['shifted the clock of %', 'corrected the clock of %'],
  cpuPressure: ['put CPU pressure on %', 'ended the CPU pressure on %'],
  memoryPressure: ['put memory pressure on %', 'ended the memory pressure on %'],
  isolate: ['isolated the replicas of %', 'reconnected the replicas of %'],
  cut: ['cut the links %', repairedLinks],
  cutOneWay: ['cut the links %', repairedLinks],
  flap: ['began to flap the links %', repairedLinks],
  delay: ['delayed the links %', repairedLinks],
  loss: ['added packet loss to the links %', repairedLinks],
  bandwidth: ['throttled the links %', repairedLinks]
}

const operationTexts: Record<Operation, string> = {
  handOver: 'transferring the leadership of %',
  moveSlots: 'moving slots',
  drain: 'draining the gateways of %',
  drainZone: 'draining the zone of %',
  roll: 'restarting % in turn',
  addSet: 'adding a set',
  removeSet: 'removing a set'
}

export interface FaultTexts {
  readonly began: string
  readonly ended: string
}

/**
 * The progress lines of a fault, such as `killed s1-c, the leader of s1` and `restarted s1-c`.
 * @param subjects the affected nodes or group, or a description of the affected links.
 * @param ledGroups the groups whose leader runs on one of the nodes.
 */
export function textsOfFault(
  action: keyof typeof faultTexts,
  subjects: readonly string[],
  ledGroups: readonly string[] = []
): FaultTexts {
  const [began, ended] = faultTexts[action]
  const subject = subjects.join(', ')
  const groups = ledGroups.map(group => (group === 'arbiter' ? 'the arbiters' : group))
  const role = `, ${subjects.length > 1 ? 'including ' : ''}the leader of ${groups.join(' and of ')}`
  return {
    began: began.replace('%', subject) + (groups.length > 0 ? role : ''),
    ended: ended.replace('%', subject)
  }
}

export const textOfOperation = (action: Operation, nodes: readonly string[]): string =>
  operationTexts[action].replace('%', nodes.join(', '))
