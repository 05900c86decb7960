/* What a restart with another program means for a cluster, and the step that makes it final. */

import { RingsetError } from '@ringset/core/base'
import { waitUntil } from '@ringset/core/base/wait.ts'
import { levelFault } from '@ringset/core/protocol/table'
import {
  ArbiterCalls,
  type ClusterControl,
  type ClusterSample,
  type ClusterStatus,
  clusterStatus,
  operatorTimeoutMs,
  pendingLevel
} from '@ringset/server/services/control'

export interface Program {
  readonly version: string
  /** The highest feature level that the program knows. */
  readonly knownLevel: number
}

interface Versions {
  /** The feature level of the cluster. */
  readonly level: number
  readonly nodes: readonly (Program & { readonly id: string })[]
}

/**
 * The feature level of the cluster and the versions of its nodes. Nodes that do not respond are
 * omitted.
 */
export function versionsOf({ table, nodes }: ClusterSample): Versions {
  return {
    level: table?.level ?? 0,
    nodes: nodes.flatMap(({ id, status }) =>
      status ? { id, version: status.version, knownLevel: status.knownLevel } : []
    )
  }
}

export interface UpgradePlan {
  /** The nodes whose version changes. Undefined if the program of the next start is unknown. */
  readonly versions: readonly { id: string; from: string; to: string }[] | undefined
  /** The present feature level. */
  readonly level: number
  /** The level that all nodes know now, and after the restarts if `versions` is known. */
  readonly knownLevelBefore: number
  readonly knownLevel: number | undefined
}

/**
 * Changes nothing. Throws VERSION_TOO_OLD if the restarted nodes would not start.
 * @param restarted the ids of these nodes.
 * @param program with which they start; undefined if a supervisor or a command chooses it.
 */
export function planUpgrade(
  { level, nodes }: Versions,
  restarted: readonly string[],
  program: Program | undefined
): UpgradePlan {
  const present = { level, knownLevelBefore: commonLevel(nodes) }
  if (program === undefined) return { ...present, versions: undefined, knownLevel: undefined }
  const fault = levelFault(level, program.knownLevel)
  if (fault !== undefined) throw fault
  const versions = nodes
    .filter(({ id, version }) => restarted.includes(id) && version !== program.version)
    .map(({ id, version }) => ({ id, from: version, to: program.version }))
  const knownLevel = commonLevel(nodes.map(node => (restarted.includes(node.id) ? program : node)))
  return { ...present, versions, knownLevel }
}

/** The highest feature level that all these programs know. */
export const commonLevel = (programs: readonly Program[]): number =>
  Math.min(...programs.map(({ knownLevel }) => knownLevel))

const pollMs = 200

/**
 * Raises the feature level to the one that all nodes know. Older versions no longer start
 * afterwards. Resolves with the level of the cluster, also if it was the highest already. Throws
 * FEATURE_DISABLED while a node is down or not upgraded, TIMEOUT, and the errors of `backUp`.
 * @param backUp runs before the level rises.
 */
export async function finalizeUpgrade(
  control: ClusterControl,
  backUp: () => Promise<void>
): Promise<number> {
  const look = async (): Promise<ClusterStatus> => {
    const status = clusterStatus(await control.sample())
    if (status.level === 0) throw new RingsetError('NO_TABLE')
    const { level, waitsFor = [] } = pendingLevel(status) ?? {}
    if (waitsFor.length === 0) return status
    const text = `feature level ${level} needs all nodes: first upgrade and start ${waitsFor.join(', ')}`
    throw new RingsetError('FEATURE_DISABLED', text)
  }
  const before = await look()
  const level = pendingLevel(before)?.level
  if (level === undefined) return before.level
  await backUp()
  const arbiters = new ArbiterCalls(control, operatorTimeoutMs)
  const raise = async (isLast: boolean) => {
    if ((await look()).level >= level) return level
    if (isLast) {
      const text = `the cluster does not have level ${level} yet: \`arbiter.level_waits\` in the log of the leading arbiter names the nodes that it cannot reach`
      throw new RingsetError('TIMEOUT', text)
    }
    // The permission is not stored, so a new leader needs it again.
    await arbiters.ask(({ calls }) => calls.permitLevel({ level }))
    return undefined
  }
  return (await waitUntil(raise, { timeoutMs: operatorTimeoutMs, intervalMs: pollMs }))!
}
