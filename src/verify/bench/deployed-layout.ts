import { chooseProcesses, clusterFile, type ProcessLayout } from '@ringset/operations/deploy'

/** Setting any of these options selects the layout of `ringset deploy init` instead of a file. */
export interface DeployedOptions {
  /** Default: 1. */
  readonly machines?: number | undefined
  /** Default: what `deploy init` chooses. */
  readonly sets?: number | undefined
  /** Default: `machine`. */
  readonly processes?: ProcessLayout | undefined
}

/** Returns the `deploy init` configuration and its display name, if the options select it. */
export function deployedLayout(
  options: DeployedOptions
): { name: string; text: string } | undefined {
  if ((options.machines ?? options.sets ?? options.processes) === undefined) return undefined
  const { machines = 1 } = options
  const { sets, processes } = chooseProcesses(machines, options)
  const hosts = Array.from({ length: machines }, (_, i) => `127.0.0.${i + 1}`)
  const publicUrl = 'https://localhost'
  return {
    name: `deployment (machines: ${machines}, sets: ${sets}, processes: ${processes})`,
    text: clusterFile({ name: 'bench', hosts, publicUrl, proxies: [], sets, processes })
  }
}
