import type { ClusterControl } from '@ringset/control/interface'
import type { Command } from 'commander'
import { leaseVariable, withMaintenanceLease } from '#roll/maintenance-lease.ts'
import { reportFailure } from './failure.ts'
import { requestStop } from './stop-signals.ts'

export interface MaintenanceOptions {
  readonly dryRun?: boolean | undefined
  readonly withoutArbiters?: boolean | undefined
}

export function withLeaseOverride(command: Command): Command {
  const about = 'continue while the arbiters are down, without the maintenance lease'
  return command.option('--without-arbiters', about)
}

/**
 * Runs a command's work under the maintenance lease. A dry run does not need the lease. If the
 * lease is lost, the command stops as it does for a signal.
 */
export function inMaintenance<T>(
  control: ClusterControl,
  purpose: string,
  { dryRun, withoutArbiters }: MaintenanceOptions,
  work: () => Promise<T>
): Promise<T> {
  if (dryRun) return work()
  const onLost = (error: Error): void => {
    if (requestStop()) return
    process.exit(reportFailure(error, process.argv.includes('--json')))
  }
  const inherited = process.env[leaseVariable] || undefined
  return withMaintenanceLease(control, { purpose, withoutArbiters, inherited, onLost }, work)
}
