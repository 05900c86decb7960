import { counted } from '@ringset/base'

/**
 * How a machine's roles are split into processes: a single process, an extra process per set, or
 * separate router and gateway processes per set. An event loop uses only one core, but on a machine
 * with few cores, extra processes only add packets and syncs.
 */
export const processLayouts = ['machine', 'set', 'gateway'] as const
export type ProcessLayout = (typeof processLayouts)[number]

export interface ProcessOptions {
  /** The number of cores on each target machine, not on this computer. */
  readonly cores?: number | undefined
  readonly processes?: ProcessLayout | undefined
  readonly sets?: number | undefined
}

/** The port ranges have room for this many sets. */
export const setsMax = 50
/** The maximum replicas per Raft group. Additional machines host no replica of the group. */
export const replicasMax = { arbiter: 5, router: 3 }
/** A cluster with one process per machine does not use these ports. */
export const furtherPortsNote =
  'Ports 7401 to 7600 must be open to the machines, this computer and your back ends.'

/** The minimum core count for each layout. The Helm chart uses the same numbers. */
const coresMin = { machine: 1, set: 4, gateway: 8 }
const descriptions = {
  machine: 'one process per machine',
  set: 'a process per set',
  gateway: 'two processes per set (router and gateway)'
}

/**
 * The number of sets and their layout, with a sentence that explains the choice.
 * @param sites each of them is the home of at least one set.
 */
export function chooseProcesses(
  machines: number,
  options: ProcessOptions,
  sites = 1
): { sets: number; processes: ProcessLayout; reason: string } {
  const { cores = 1 } = options
  const processes = options.processes ?? layoutFor(cores)
  const sets =
    options.sets ?? Math.min(Math.max(setsFor(machines, cores, processes), sites), setsMax)
  const given = (['cores', 'sets', 'processes'] as const).flatMap(name =>
    options[name] === undefined ? [] : `--${name} ${options[name]}`
  )
  const cause = given.length > 0 ? `for ${given.join(' ')}` : 'because --cores is not given'
  const reason = `Chose ${counted(sets, 'set')} and ${descriptions[processes]}, ${cause}.`
  return { sets, processes, reason }
}

function layoutFor(cores: number): ProcessLayout {
  return processLayouts.findLast(layout => cores >= coresMin[layout])!
}

/**
 * Returns the number of sets that gives each router a core of its own. More would be slower,
 * because a message between two sets is stored in both: see docs/operate/performance.md.
 */
function setsFor(machines: number, cores: number, processes: ProcessLayout): number {
  if (processes === 'machine') return Math.floor(machines / replicasMax.router)
  // Reserve one core for the machine's first process, which runs its arbiter, entry point and API.
  const replicas = Math.floor((cores - 1) / (processes === 'gateway' ? 2 : 1))
  // A multiple of the machines gives all of them the same number of replicas and of leaders.
  return machines * Math.max(1, Math.round(replicas / Math.min(machines, replicasMax.router)))
}

interface MachineSize {
  readonly cores: number
  /** The value of `deploy init --cores`, if it was given. */
  readonly plannedCores: number | undefined
  readonly processCount: number
  /** False once the machine has data. */
  readonly isNew: boolean
}

/**
 * Explains how a machine's core count differs from the plan, and what to do. Undefined if it
 * matches.
 */
export function coresWarning(machine: MachineSize): string | undefined {
  const { cores, plannedCores, processCount, isNew } = machine
  const layout = layoutFor(cores)
  const has = `it has ${counted(cores, 'core')}`
  const grow = `\`ringset set add --processes ${layout}\` puts more of them to work`
  if (plannedCores === undefined) {
    // One process is enough for most teams, so later installations do not repeat this warning.
    const isUnderused = isNew && layout !== 'machine' && processCount === 1
    return isUnderused ? `${has}, but runs one process: under heavy load, ${grow}` : undefined
  }
  if (cores === plannedCores) return undefined
  const sentences = [`${has}, but the deployment was planned for ${plannedCores}`]
  if (cores > plannedCores && layout !== 'machine') sentences.push(grow)
  if (cores < plannedCores && cores < processCount) {
    sentences.push(
      `Its ${processCount} processes compete for CPU time: use a larger machine, or \`ringset set remove\``
    )
  }
  return [...sentences, 'To accept the difference, change or delete `cores` in setup.yaml'].join(
    '. '
  )
}
