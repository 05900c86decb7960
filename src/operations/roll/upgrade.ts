/* Checks which versions a cluster can move to, and finalizes upgrades. */

import { compareVersions, RingsetError, version } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import { ArbiterCalls, type ClusterControl, operatorTimeoutMs } from '@ringset/control/interface'
import { type ClusterStatus, clusterStatus, pendingLevel } from '@ringset/control/status'
import { clusterVersionOf, highestLevel, levelFault } from '@ringset/routing-table'

type Versions = Pick<ClusterStatus, 'level'> & {
  readonly nodes: readonly (Program & { readonly id: string })[]
}

type Program = { readonly version: string; readonly knownLevel: number }

/** Whether a node runs this program. */
export function runsThisProgram(node: Program): boolean {
  return node.version === version && node.knownLevel === highestLevel
}

/**
 * Whether a node runs a released version. A build between two releases has the earlier release's
 * version number, but supports the later release's cluster version.
 */
export function runsRelease(node: Program, release: string): boolean {
  return (
    node.version === release && compareVersions(release, clusterVersionOf(node.knownLevel)) >= 0
  )
}

/**
 * Checks that the nodes can be upgraded to this program. Throws NO_TABLE, the `levelFault`, and
 * USAGE if that would be a rollback.
 */
export function mustAllowUpgrade({ level, nodes }: Versions): void {
  if (level === 0) throw new RingsetError('NO_TABLE')
  const fault = levelFault(level, highestLevel)
  if (fault !== undefined) throw fault
  const newer = nodes.find(node => compareVersions(node.version, version) > 0)
  if (newer === undefined) return
  const text = `node ${newer.id} has the newer version ${newer.version}: to roll back, run \`upgrade --rollback\` with that version`
  throw new RingsetError('USAGE', text)
}

/**
 * Checks that nodes can start with the version `previous`. Throws NO_TABLE, USAGE, and
 * VERSION_TOO_OLD once the upgrade from that version is finalized.
 */
export function mustAllowRollback({ level }: Pick<Versions, 'level'>, previous: string): void {
  if (level === 0) throw new RingsetError('NO_TABLE')
  const isThisProgram = runsRelease({ version, knownLevel: highestLevel }, previous)
  if (isThisProgram || compareVersions(previous, version) > 0) {
    const text = `--rollback needs a version before ${version}, and that program has ${previous}`
    throw new RingsetError('USAGE', text)
  }
  const clusterVersion = clusterVersionOf(level)
  if (level <= highestLevel && compareVersions(previous, clusterVersion) >= 0) return
  const text = `cannot roll back to ${previous}: the cluster was finalized at version ${clusterVersion}`
  throw new RingsetError('VERSION_TOO_OLD', text, { clusterVersion })
}

/** Throws USAGE if all running nodes are older than this program: no upgrade has begun. */
export function mustHaveUpgraded({ nodes }: Versions): void {
  const running = nodes.filter(node => node.version !== '')
  const isUpgraded = (node: Program) =>
    runsThisProgram(node) || compareVersions(node.version, version) > 0
  if (running.length === 0 || running.some(isUpgraded)) return
  const text = `the nodes still run ${running[0]!.version}: first run \`upgrade\` with this version, without --finalize`
  throw new RingsetError('USAGE', text)
}

/** The level after finalization. Throws NO_TABLE, and FEATURE_DISABLED for a missing node. */
export function finalLevel(status: ClusterStatus): number {
  if (status.level === 0) throw new RingsetError('NO_TABLE')
  const { level = status.level, waitsFor = [] } = pendingLevel(status) ?? {}
  if (waitsFor.length === 0) return level
  const text = `cluster version ${clusterVersionOf(level)} needs all nodes: first upgrade and start ${waitsFor.join(', ')}`
  throw new RingsetError('FEATURE_DISABLED', text)
}

const pollMs = 200

/**
 * Raises the feature level to the highest level that all nodes support. Older versions no longer
 * start afterwards. Resolves with the cluster's level, even if it was the highest already. Throws
 * TIMEOUT, and the errors of `finalLevel` and `backUp`.
 * @param backUp called before the level is raised.
 */
export async function finalizeUpgrade(
  control: ClusterControl,
  backUp: () => Promise<void>
): Promise<number> {
  const before = clusterStatus(await control.sample())
  const level = finalLevel(before)
  if (level === before.level) return level
  await backUp()
  const arbiters = new ArbiterCalls(control, operatorTimeoutMs)
  const raise = async (isLast: boolean) => {
    if (clusterStatus(await control.sample()).level >= level) return level
    if (isLast) {
      const text = `the cluster version is not ${clusterVersionOf(level)} yet: \`arbiter.finalization_waits\` in the arbiter leader's log lists the nodes that it cannot reach`
      throw new RingsetError('TIMEOUT', text)
    }
    // Ask on every attempt, because the permission expires and is lost on a leader change.
    await arbiters.ask(({ calls }) => calls.permitLevel({ level }))
    return undefined
  }
  return (await waitUntil(raise, { timeoutMs: operatorTimeoutMs, intervalMs: pollMs }))!
}
