/**
 * How a machine divides its roles: one process, a further one for each set, or one for the router
 * and one for the gateway of each set. One event loop uses one core, but on few cores more
 * processes only add packets and syncs.
 */
export const processLayouts = ['machine', 'set', 'gateway'] as const
export type ProcessLayout = (typeof processLayouts)[number]

export interface ProcessOptions {
  /** Of each target machine. Those of this computer say nothing about them. */
  readonly cores?: number | undefined
  readonly processes?: ProcessLayout | undefined
}

/** The Helm chart has the same numbers. */
const coresMin = { machine: 1, set: 4, gateway: 8 }
const descriptions = {
  machine: 'one process per machine',
  set: 'a process per set',
  gateway: 'a process per set, and separate gateways'
}

/** The layout, and a sentence that explains the choice. */
export function chooseProcesses(options: ProcessOptions): {
  processes: ProcessLayout
  reason: string
} {
  const { cores = 1 } = options
  const processes =
    options.processes ?? processLayouts.findLast(layout => cores >= coresMin[layout])!
  const rule = `sets get their own processes from ${coresMin.set} cores, gateways from ${coresMin.gateway}`
  const cause = options.processes
    ? `--processes is ${processes}`
    : `--cores is ${options.cores ?? 'not given'} (${rule})`
  return { processes, reason: `Chose ${descriptions[processes]}, because ${cause}.` }
}
