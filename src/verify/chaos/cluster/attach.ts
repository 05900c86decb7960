import { randomBytes } from 'node:crypto'
import { resolve } from 'node:path'
import { RingsetError } from '../../../base/errors.ts'
import { dataFolder } from '../../../config/data-folder.ts'
import { readCredential, readSecrets } from '../../../config/secrets.ts'
import { openCluster } from '../../../operations/launch/launch.ts'
import { withRollLock } from '../../../operations/launch/launch-lock.ts'
import {
  changesText,
  drillLives,
  OpenChanges,
  readDrill
} from '../../../operations/launch/open-changes.ts'
import type { RunningCluster } from '../../../operations/launch/running-cluster.ts'
import { probePrefix } from '../../../protocol/records/directory-records.ts'
import { createToken } from '../../../sdk/backend/create-token.ts'
import { ClusterControl } from '../../../services/control/cluster-control.ts'
import type { Callable } from '../../../services/control/control-source.ts'
import { gatewayAddresses } from '../../traffic/addresses.ts'
import type { Scenario } from '../scenario.ts'
import type { Arena, DrillCluster } from './arena.ts'
import {
  consentText,
  damaging,
  disturbing,
  needProcesses,
  needThrowAway,
  tooTight
} from './attach-rules.ts'
import { LogKeeper } from './log-keeper.ts'
import { RemoteCluster } from './remote-cluster.ts'

export interface AttachOptions {
  /** Data folder of a cluster that `ringset up` started on this machine. */
  readonly data: string
  /**
   * Control address of a node, instead of the data folder. The drill cannot reach the processes
   * then.
   */
  readonly connect?: string | undefined
  /** File with the credential for `connect`; default: the one in the data folder. */
  readonly credential?: string | undefined
  /** The operator accepts that users notice outages. */
  readonly acceptOutages: boolean
  /** The operator accepts that data folders of nodes are damaged and restored from their peers. */
  readonly acceptDamage: boolean
}

interface RunningClusterOptions {
  readonly scenario: Scenario
  readonly seconds: number
  readonly attach: AttachOptions
  readonly reportDirectory?: string | undefined
}

const wholeMs = 5_000
const controlMs = 2_000
const tokenSeconds = 86_400

/**
 * Runs a drill on a running cluster. Throws before any change: USAGE if consent is missing,
 * DRILL_UNABLE, FAULT_CONTROL_OFF, ALREADY_RUNNING (another drill or a rolling restart), TIMEOUT or
 * NODE_FAILED if the cluster is not healthy, and connection errors.
 */
export async function withRunningCluster<T>(
  options: RunningClusterOptions,
  work: (arena: Arena) => Promise<T>
): Promise<T> {
  const { scenario, attach, reportDirectory } = options
  mustFit(scenario, attach)
  const reached = await reach(attach)
  try {
    const { cluster, processes } = reached
    mustHaveGateways(scenario, cluster)
    // The limits of a remote cluster are unknown.
    if (processes !== undefined) mustAdmitUsers(scenario, cluster)
    mustConsent(options, cluster)
    return await alone(processes, async () => {
      mustBeUndone(attach)
      await cluster.waitReady({ timeoutMs: wholeMs })
      if (disturbing(scenario).length > 0) await mustLetBeDisturbed(scenario, cluster)
      const logs =
        processes === undefined ? undefined : new LogKeeper(processes.dataDirectory, true)
      try {
        return await work(arenaOf(reached, changesOf(options)))
      } finally {
        if (reportDirectory !== undefined) logs?.keep(reportDirectory)
      }
    })
  } finally {
    reached.cluster.control.close()
  }
}

interface Reached {
  readonly cluster: DrillCluster
  readonly processes: RunningCluster | undefined
  readonly secret: Buffer | undefined
  readonly credential?: string
}

export async function reach({
  data,
  connect,
  credential
}: Pick<AttachOptions, 'data' | 'connect' | 'credential'>): Promise<Reached> {
  if (connect === undefined) {
    const processes = openCluster(data)
    return { cluster: processes, processes, ...readSecrets(data) }
  }
  const key = readCredential(credential ?? dataFolder(data).credentialFile)
  const control = await ClusterControl.discover(connect, key, controlMs)
  try {
    return { cluster: await RemoteCluster.find(control), processes: undefined, secret: undefined }
  } catch (error) {
    control.close()
    throw error
  }
}

function arenaOf({ cluster, processes, secret, credential }: Reached, changes: OpenChanges): Arena {
  const { control } = cluster
  return {
    cluster,
    processes,
    secret,
    credential,
    // Each name is used once, because a conversation is checked from its first message.
    prefix: `${probePrefix}${randomBytes(5).toString('hex')}-`,
    lasting: true,
    changes,
    token: uid =>
      secret === undefined
        ? async () => (await control.api.issueToken({ uid, ttlSeconds: tokenSeconds })).token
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
    throw new RingsetError('ALREADY_RUNNING', `${left.scenario} runs on this cluster`)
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

/** Refuses faults that are not possible on a running cluster, or not over this connection. */
function mustFit(scenario: Scenario, { connect }: AttachOptions): void {
  const { name } = scenario
  const never = needThrowAway(scenario)
  if (never.length > 0) {
    const text = `${name} cannot run on an existing cluster: ${never.join(', ')}`
    throw new RingsetError('DRILL_UNABLE', text)
  }
  const local = connect === undefined ? [] : needProcesses(scenario)
  if (local.length > 0) {
    const text = `${name} must control processes for ${local.join(', ')}; run it with --data on the machine of the cluster`
    throw new RingsetError('DRILL_UNABLE', text)
  }
}

function mustHaveGateways({ name, workload }: Scenario, { config }: DrillCluster): void {
  if (!workload.webSocket || gatewayAddresses(config, true).size > 0) return
  const text = `${name} has \`workload.webSocket\`, but no gateway has a \`wsPort\``
  throw new RingsetError('DRILL_UNABLE', text)
}

function mustAdmitUsers(scenario: Scenario, { config }: DrillCluster): void {
  const limits = tooTight(scenario, config)
  if (limits.length === 0) return
  const text = `the users of ${scenario.name} would exceed limits of this cluster: ${limits.join('; ')}`
  throw new RingsetError('DRILL_UNABLE', text)
}

/**
 * Asks all nodes with an empty order, which they refuse like any other. Throws FAULT_CONTROL_OFF.
 */
export async function mustLetBeDisturbed(
  scenario: Scenario,
  cluster: {
    readonly config: { readonly nodes: readonly { readonly id: string }[] }
    node(id: string): Callable<'setFaults'>
  }
): Promise<void> {
  const nothing = { links: [], leaseMs: 0, disk: undefined, clockOffsetMs: 0, pressure: undefined }
  const off: string[] = []
  for (const { id } of cluster.config.nodes) {
    try {
      await cluster.node(id).calls.setFaults(nothing)
    } catch (error) {
      if (!(error instanceof RingsetError) || error.code !== 'FAULT_CONTROL_OFF') throw error
      off.push(id)
    }
  }
  if (off.length === 0) return
  const actions = disturbing(scenario).join(', ')
  const text = `${scenario.name} requires \`cluster.faultControl\` for ${actions}; it is off on ${off.join(', ')}`
  throw new RingsetError('FAULT_CONTROL_OFF', text)
}

function mustConsent(options: RunningClusterOptions, cluster: DrillCluster): void {
  const { scenario, seconds, attach } = options
  const damages = damaging(scenario)
  const missing = [
    ...(attach.acceptOutages ? [] : ['--accept-outages']),
    ...(attach.acceptDamage || damages.length === 0 ? [] : ['--accept-damaged-data'])
  ]
  if (missing.length === 0) return
  const where = attach.connect ?? dataFolder(attach.data).root
  const name = `cluster ${cluster.config.cluster.name} (${where})`
  const text = `${consentText(scenario, seconds, name)} Nothing was changed. To continue, repeat the command with ${missing.join(' ')}.`
  throw new RingsetError('USAGE', text)
}

/** Locks the cluster, so that no other command restarts its nodes during the drill. */
export function alone<T>(
  processes: RunningCluster | undefined,
  work: () => Promise<T>
): Promise<T> {
  return processes === undefined ? work() : withRollLock(dataFolder(processes.dataDirectory), work)
}
