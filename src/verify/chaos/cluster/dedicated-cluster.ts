import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { hostPort, RingsetError } from '@ringset/base'
import { type ClusterConfigInput, drillLimitsVariable, readSecrets } from '@ringset/control/config'
import { OpenChanges, type RunningCluster, startCluster } from '@ringset/operations/launch'
import { KeyOperator } from '@ringset/operations/operators'
import { hopFolderVariable } from '@ringset/protocol/server'
import { usualScopes } from '@ringset/routing-table/access'
import { busyShareOver } from '../../traffic/calibration.ts'
import { longLivedToken } from '../../traffic/driver.ts'
import { EventReceiver } from '../../traffic/features/event-receiver.ts'
import type { ChaosOptions } from '../chaos-options.ts'
import { newHopFolder } from '../report/report-folder.ts'
import type { Scenario } from '../scenario.ts'
import type { Arena } from './arena.ts'
import { clusterPlan } from './cluster-plan.ts'
import { copyOf, fittedTo } from './config-copy.ts'
import { drillFolder, sweepFolders } from './dead-drills.ts'
import { LogKeeper } from './log-keeper.ts'
import { detachDisks, NodeDisks } from './node-disks.ts'
import { SampleEndpoints } from './sample-endpoints.ts'

type OwnClusterOptions = Pick<
  ChaosOptions,
  'scenario' | 'reportDirectory' | 'signal' | 'program' | 'onKept' | 'config'
> & {
  /** Sections that replace those of the planned configuration. */
  readonly settings?: Partial<ClusterConfigInput>
  /** More environment variables for the nodes. */
  readonly variables?: Readonly<Record<string, string>>
}

/**
 * Nodes have a lower priority than the drill, whose measurements would otherwise include its own
 * wait for a CPU. On a machine that is busy with other work, this would starve the nodes.
 */
const nodeNiceness = 5
const othersBusyShare = 0.5
const lookMs = 200

/**
 * Starts a temporary cluster for a scenario. Its processes are stopped and its folder is deleted
 * afterwards, unless it has started and `onKept` is given.
 */
export async function withDedicatedCluster<T>(
  options: OwnClusterOptions,
  work: (arena: Arena, scenario: Scenario) => Promise<T>
): Promise<T> {
  const { config, reportDirectory, signal, program, onKept } = options
  const scenario = config === undefined ? options.scenario : fittedTo(config, options.scenario)
  mustFit(scenario, onKept !== undefined)
  const [busyShare] = await Promise.all([busyShareOver(lookMs), sweepFolders()])
  const { tenants } = scenario.workload
  const hasApi = program !== undefined
  const planned = config ? copyOf(config, tenants, hasApi) : clusterPlan(scenario, tenants, hasApi)
  const plan = { ...(await planned), ...options.settings }
  // A kept folder must not be named after this process, or the next drill would remove it.
  const directory = onKept ? mkdtempSync(join(tmpdir(), 'ringset-kept-')) : drillFolder()
  let isKept = false
  let cluster: RunningCluster | undefined
  const receiver = scenario.workload.sink ? new EventReceiver() : undefined
  const endpoints = scenario.workload.handlerRequestsPerSecond ? new SampleEndpoints() : undefined
  try {
    const handlers = endpoints && { ...plan.handlers, endpoints: await endpoints.listen(directory) }
    const sinks = receiver === undefined ? [] : [await receiver.listen(directory)]
    const disks = scenario.faults.some(fault => fault.do === 'powerLoss')
      ? await NodeDisks.create(
          directory,
          plan.nodes.map(({ id }) => id)
        )
      : undefined
    cluster = await startCluster({
      config: { ...plan, events: { ...plan.events, sinks }, ...(handlers && { handlers }) },
      dataDirectory: directory,
      isTemporary: onKept === undefined,
      signal,
      ...(busyShare <= othersBusyShare && { niceness: nodeNiceness }),
      variables: {
        ...options.variables,
        ...(config === undefined && { [drillLimitsVariable]: `${logEntries(scenario)}` }),
        ...(reportDirectory && { [hopFolderVariable]: newHopFolder(reportDirectory) })
      },
      onStarted: started => {
        cluster = started
      }
    })
    isKept = onKept !== undefined
    return await work({ ...arenaOf(cluster, directory), disks, receiver, endpoints }, scenario)
  } finally {
    if (cluster !== undefined) {
      // Kill immediately, because paused processes cannot react to SIGTERM.
      if (!isKept) await cluster.stopAll({ timeoutMs: 0 })
      cluster.close()
      if (reportDirectory !== undefined) new LogKeeper(directory).keep(reportDirectory)
    }
    receiver?.close()
    endpoints?.close()
    await detachDisks(directory)
    if (isKept) onKept?.(directory)
    else rmSync(directory, { recursive: true, force: true })
  }
}

/** A log of about three seconds suffices for a quick restart. Longer faults need a snapshot. */
function logEntries({ workload, faults }: Scenario): number {
  // A snapshot would replace a damaged row before any comparison could find it.
  if (faults.some(fault => fault.do === 'damageRow')) return 1_000_000
  return Math.max(128, Math.ceil(3 * workload.messagesPerSecond))
}

/** Throws DRILL_UNABLE for mutually exclusive faults, and USAGE. */
function mustFit({ name, faults, externalFaults }: Scenario, isKept: boolean): void {
  if (externalFaults) {
    throw new RingsetError('USAGE', `${name} observes a running cluster: add --attach`)
  }
  const actions = faults.map(fault => fault.do)
  if (isKept && actions.includes('powerLoss')) {
    throw new RingsetError(
      'USAGE',
      `--keep cannot be used: the disks of ${name} are destroyed when it finishes`
    )
  }
  const growing = actions.filter(action => action === 'addSet' || action === 'removeSet')
  if (!actions.includes('powerLoss') || growing.length === 0) return
  const text = `${name} cannot run: ${growing.join(', ')} would start nodes without the disks that powerLoss needs`
  throw new RingsetError('DRILL_UNABLE', text)
}

function arenaOf(cluster: RunningCluster, directory: string): Arena {
  const { secret, credential } = readSecrets(directory)
  return {
    cluster,
    processes: cluster,
    secret,
    credential,
    prefix: '',
    lasting: false,
    changes: new OpenChanges(),
    token: uid => longLivedToken(secret, uid),
    api: () => apiOf(cluster),
    giveUp: async () => {
      await cluster.stopAll({ timeoutMs: 0 })
    }
  }
}

async function apiOf({ config, control }: RunningCluster): Promise<{ url: string; key: string }> {
  const [url] = config.nodes.flatMap(({ host, roles }) =>
    roles.flatMap(role => (role.role === 'api' ? [`http://${hostPort(host, role.httpPort)}`] : []))
  )
  const permissions = {
    name: 'program',
    scopes: usualScopes,
    tenant: '',
    expiresAtMs: 0,
    callsPerSecond: 0
  }
  return { url: url!, key: (await new KeyOperator(control).create(permissions)).secret }
}
