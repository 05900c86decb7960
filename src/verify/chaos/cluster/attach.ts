import { randomBytes } from 'node:crypto'
import { resolve } from 'node:path'
import { RingsetError } from '@ringset/base'
import { dataFolder } from '@ringset/control/config'
import { inMaintenance } from '@ringset/operations/cli'
import {
  changesText,
  drillLives,
  OpenChanges,
  type RunningCluster,
  readDrill,
  withFolderLock
} from '@ringset/operations/launch'
import { probePrefix } from '@ringset/protocol/records'
import { createToken } from '@ringset/sdk/internal/backend'
import type { Scenario } from '../scenario.ts'
import type { Arena, DrillCluster } from './arena.ts'
import { consentText, damaging, fitted, obstacle, permanentBlocker } from './attach-rules.ts'
import { LogKeeper } from './log-keeper.ts'
import { abilitiesOf, type ClusterPlace, type Reached, reach } from './reach.ts'

export interface AttachOptions extends ClusterPlace {
  /** Whether the operator accepts outages that users will notice. */
  readonly acceptOutages: boolean
  /** Whether the operator accepts that node data is damaged and then restored from peers. */
  readonly acceptDamage: boolean
}

interface RunningClusterOptions {
  readonly scenario: Scenario
  readonly seconds: number
  readonly rate?: number | undefined
  readonly attach: AttachOptions
  readonly reportDirectory?: string | undefined
}

const wholeMs = 5_000
const tokenSeconds = 2 * 86_400

/**
 * Runs a drill on a running cluster. Throws before any change: USAGE if consent is missing,
 * DRILL_UNABLE, FAULT_CONTROL_OFF, ALREADY_RUNNING (another drill or a rolling restart), TIMEOUT or
 * NODE_FAILED if the cluster is not healthy, and connection errors.
 * @param work runs the drill, given the `fitted` scenario.
 */
export async function withRunningCluster<T>(
  options: RunningClusterOptions,
  work: (arena: Arena, scenario: Scenario) => Promise<T>
): Promise<T> {
  const { attach, reportDirectory } = options
  refuse(permanentBlocker(options.scenario))
  const reached = await reach(attach)
  try {
    const { cluster, processes } = reached
    const scenario = fitted(options.scenario, cluster.config)
    // An observe-only drill takes no lease, so that it does not block the operator who injects the
    // faults.
    const needs = { dryRun: scenario.externalFaults }
    const exclusively = (inner: () => Promise<T>) =>
      alone(processes, () =>
        inMaintenance(cluster.control, `the drill ${scenario.name}`, needs, inner)
      )
    return await exclusively(async () => {
      mustBeUndone(attach)
      await cluster.waitReady({ timeoutMs: wholeMs })
      refuse(obstacle(scenario, await abilitiesOf(reached)))
      mustConsent({ ...options, scenario }, cluster)
      const logs =
        processes === undefined ? undefined : new LogKeeper(processes.dataDirectory, true)
      try {
        return await work(arenaOf(reached, changesOf(options)), scenario)
      } finally {
        if (reportDirectory !== undefined) logs?.keep(reportDirectory)
      }
    })
  } finally {
    reached.cluster.control.close()
  }
}

/** Returns, for each scenario, why it cannot run on the cluster, or undefined. It is read-only. */
export async function blockersOn(
  place: ClusterPlace,
  scenarios: readonly Scenario[]
): Promise<(string | undefined)[]> {
  const reached = await reach(place)
  const abilities = await abilitiesOf(reached).finally(() => reached.cluster.control.close())
  return scenarios.map(scenario => obstacle(fitted(scenario, abilities.config), abilities)?.message)
}

function refuse(reason: RingsetError | undefined): void {
  if (reason !== undefined) throw reason
}

function arenaOf({ cluster, processes, secret, credential }: Reached, changes: OpenChanges): Arena {
  // Cache tokens, as real clients do. Otherwise each reconnection would wait for a control port.
  const tokens = new Map<string, string>()
  const issued = async (uid: string): Promise<string> => {
    const request = { uid, ttlSeconds: tokenSeconds }
    if (!tokens.has(uid)) tokens.set(uid, (await cluster.control.api.issueToken(request)).token)
    return tokens.get(uid)!
  }
  return {
    cluster,
    processes,
    secret,
    credential,
    // Use fresh names, because each conversation is checked from its first message.
    prefix: `${probePrefix}${randomBytes(5).toString('hex')}-`,
    lasting: true,
    changes,
    token: uid =>
      secret === undefined
        ? () => issued(uid)
        : createToken(secret, uid, Date.now() + tokenSeconds * 1_000),
    giveUp: () => Promise.resolve()
  }
}

/**
 * Throws ALREADY_RUNNING while another drill runs, and DRILL_UNABLE if an earlier drill has left
 * changes.
 */
function mustBeUndone({ data }: AttachOptions): void {
  const left = readDrill(dataFolder(data))
  if (left === undefined) return
  if (drillLives(left)) {
    throw new RingsetError('ALREADY_RUNNING', `${left.scenario} is running on this cluster`)
  }
  const text = `${left.scenario} left changes: ${changesText(left.changes)}; first run: ringset chaos undo`
  throw new RingsetError('DRILL_UNABLE', text)
}

function changesOf({ scenario, attach }: RunningClusterOptions): OpenChanges {
  const { data, connect, credential } = attach
  return new OpenChanges(dataFolder(data), {
    scenario: scenario.name,
    connect,
    credential: credential && resolve(credential)
  })
}

function mustConsent(options: RunningClusterOptions, cluster: DrillCluster): void {
  const { scenario, seconds, attach } = options
  const damages = damaging(scenario)
  const missing = [
    ...(attach.acceptOutages || scenario.externalFaults ? [] : ['--accept-outages']),
    ...(attach.acceptDamage || damages.length === 0 ? [] : ['--accept-damaged-data'])
  ]
  if (missing.length === 0) return
  const where = attach.connect ?? dataFolder(attach.data).root
  const name = `cluster ${cluster.config.cluster.name} (${where})`
  const text = `${consentText(scenario, seconds, name, options.rate)} Nothing was changed. To continue, rerun the command with ${missing.join(' ')}.`
  throw new RingsetError('USAGE', text)
}

/** Locks the cluster, so that no other command restarts its nodes during the drill. */
export function alone<T>(
  processes: RunningCluster | undefined,
  work: () => Promise<T>
): Promise<T> {
  return processes === undefined
    ? work()
    : withFolderLock(dataFolder(processes.dataDirectory), work)
}
