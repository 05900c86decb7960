import { RingsetError } from '@ringset/base'
import type { ClusterConfig } from '@ringset/control/config'
import { processFaultMaxMs } from '@ringset/control/interface'
import { gatewayAddresses } from '../../traffic/addresses.ts'
import { namesOf, parseTarget, selectionsOf, targetFields } from '../faults/targets.ts'
import {
  type FaultAction,
  isLinkAction,
  isNodeAction,
  isOperation,
  type Scenario,
  type ScenarioFault
} from '../scenario.ts'
import { plannedNames } from './cluster-plan.ts'

/**
 * The faults allowed only on a temporary cluster, because they have lasting effects, rewrite the
 * configuration, or need dedicated disks.
 */
const throwAwayOnly: readonly FaultAction[] = [
  'nearlyFullDisk',
  'rollBack',
  'damageRow',
  'addSet',
  'removeSet',
  'powerLoss'
]
const damagingActions: readonly FaultAction[] = ['wipe', 'bitRot', 'oldDirectory']

/** The faults of the scenario that are only possible on a temporary cluster. */
export function needThrowAway(scenario: Scenario): FaultAction[] {
  return actionsOf(scenario, action => throwAwayOnly.includes(action))
}

/** The faults that need access to the processes or their folders. */
export function needProcesses(scenario: Scenario): FaultAction[] {
  return actionsOf(scenario, action => {
    return !(isOperation(action) || isLinkAction(action) || isNodeAction(action) || stops(action))
  })
}

/** Faults that nodes inject into themselves if the drill cannot access their processes. */
const stops = (action: FaultAction): boolean => action === 'kill' || action === 'pause'

/** The faults that nodes inject themselves, which requires `cluster.faultControl`. */
export function disturbing(scenario: Scenario): FaultAction[] {
  return actionsOf(scenario, action => {
    if (action === 'diskFull' || action === 'syncError') return true
    return isLinkAction(action) || isNodeAction(action)
  })
}

/** The faults that damage data directories. */
export function damaging(scenario: Scenario): FaultAction[] {
  return actionsOf(scenario, action => damagingActions.includes(action))
}

function actionsOf({ faults }: Scenario, fits: (action: FaultAction) => boolean): FaultAction[] {
  return [...new Set(faults.map(fault => fault.do).filter(fits))]
}

/** What a drill can do to a running cluster. */
export interface Abilities {
  readonly config: ClusterConfig
  /** Whether the drill can signal and start the processes, and read their folders. */
  readonly hasProcesses: boolean
  readonly nodes: readonly {
    readonly id: string
    readonly faultControl: boolean
    readonly supervised: boolean
  }[]
}

/**
 * Adapts the scenario to the layout of a running cluster. The zones a, b and c stand for its first
 * three zones. A whole group is isolated instead of stopped if its processes also host replicas of
 * other groups.
 */
export function fitted(scenario: Scenario, config: ClusterConfig): Scenario {
  const { zones } = namesOf(config)
  const planned = plannedNames(scenario).zones
  const renames = zones.length >= planned.length && !zones.some(zone => planned.includes(zone))
  const faults = scenario.faults.map(written => {
    const fault = { ...written }
    for (const field of renames ? targetFields : []) {
      const i = planned.findIndex(zone => fault[field] === `zone ${zone}`)
      if (i >= 0) fault[field] = `zone ${zones[i]}`
    }
    const target = parseTarget(fault.target ?? '', undefined)
    const isWhole = typeof target !== 'string' && target.kind === 'all'
    if (stops(fault.do) && isWhole && sharesProcesses(target.group, config)) fault.do = 'isolate'
    return fault
  })
  return { ...scenario, faults, roundTripMs: undefined }
}

function sharesProcesses(group: string, config: ClusterConfig): boolean {
  if (group === 'any') return config.sets.some(({ id }) => sharesProcesses(id, config))
  return config.nodes.some(({ roles }) => {
    const groups = roles.map(role => ('set' in role ? role.set : role.role))
    return (
      groups.includes(group) && roles.some((role, i) => 'replica' in role && groups[i] !== group)
    )
  })
}

/** Returns an error if the scenario cannot run on any existing cluster. */
export function permanentBlocker(scenario: Scenario): RingsetError | undefined {
  const never = needThrowAway(scenario)
  return never.length === 0
    ? undefined
    : unable(scenario, `a temporary cluster for ${never.join(', ')}`)
}

/** Returns an error if a `fitted` scenario cannot run on this cluster. */
export function obstacle(scenario: Scenario, abilities: Abilities): RingsetError | undefined {
  const { config, hasProcesses } = abilities
  const found = permanentBlocker(scenario) ?? (hasProcesses ? undefined : remoteBlocker(scenario))
  return found ?? configBlocker(scenario, config) ?? nodeBlocker(scenario, abilities)
}

/** Returns an error if a `fitted` scenario's targets or users do not fit the configuration. */
export function configBlocker(scenario: Scenario, config: ClusterConfig): RingsetError | undefined {
  try {
    selectionsOf(scenario.faults, namesOf(config))
  } catch (error) {
    return error as RingsetError
  }
  if (scenario.workload.webSocket && gatewayAddresses(config, true).size === 0) {
    return unable(scenario, 'a gateway with a `wsPort`, for `workload.webSocket`')
  }
  const limits = tooTight(scenario, config)
  return limits.length > 0 ? unable(scenario, `higher limits: ${limits.join('; ')}`) : undefined
}

function remoteBlocker(scenario: Scenario): RingsetError | undefined {
  const fromLogs = (['sealedMs', 'slotsMoved'] as const).filter(name => name in scenario.expect)
  const local = [...needProcesses(scenario), ...fromLogs.map(name => `expect.${name}`)]
  if (local.length > 0) {
    return unable(scenario, `--data with a cluster of \`ringset up\` for ${local.join(', ')}`)
  }
  const mostSeconds = processFaultMaxMs / 1_000
  const long = scenario.faults.find(fault => stops(fault.do) && fault.seconds > mostSeconds)
  return long && unable(scenario, `a ${long.do} of at most ${mostSeconds} s`)
}

function nodeBlocker(
  scenario: Scenario,
  { hasProcesses, nodes }: Abilities
): RingsetError | undefined {
  const where = (holds: (node: Abilities['nodes'][number]) => boolean): string =>
    nodes.flatMap(node => (holds(node) ? [node.id] : [])).join(', ')
  const remote = (fits: typeof stops) => (hasProcesses ? [] : actionsOf(scenario, fits))
  const restarts = remote(action => action === 'kill' || action === 'roll').join(', ')
  const unsupervised = where(node => !node.supervised)
  if (restarts && unsupervised) {
    return unable(scenario, `--data or a supervisor for ${restarts}; ${unsupervised} have none`)
  }
  const injected = [...remote(stops), ...disturbing(scenario)].join(', ')
  const off = where(node => !node.faultControl)
  if (!injected || !off) return undefined
  const text = `${scenario.name} needs \`cluster.faultControl\` for ${injected}; it is off on ${off}`
  return new RingsetError('FAULT_CONTROL_OFF', text)
}

function unable({ name }: Scenario, need: string): RingsetError {
  return new RingsetError('DRILL_UNABLE', `${name} needs ${need}`)
}

/** The connections allowed per test user: their devices, plus a user who joins later. */
const connectionsPerUser = 4
const checkConnections = 100

/**
 * Describes the cluster limits that the drill's users would exceed. The cluster would rightly delay
 * or refuse them, and the drill would report that as a failure.
 */
export function tooTight({ workload }: Scenario, { limits, entry }: ClusterConfig): string[] {
  // All users share one IP address, and may all connect to the same gateway.
  const connections = workload.users * connectionsPerUser + checkConnections
  const least = {
    bodyBytes: 256,
    sendBytesPerSecondPerUser: 16_384,
    readBytesPerSecondPerUser: 131_072,
    // Each new group member counts as a new conversation.
    newConversationsPerHour: workload.groups > 0 ? 60 : 20,
    connectionsPerSecondPerAddress: 10,
    connectionsPerAddress: connections,
    connectionsPerTransfer: connections
  }
  const fields = Object.keys(least) as (keyof typeof least)[]
  const needs = fields.map(field => ({
    name: `limits.${field}`,
    value: limits[field],
    leastValue: least[field]
  }))
  if (entry.signIn === 'demo') {
    const value = entry.requestsPerMinutePerAddress
    needs.push({ name: 'entry.requestsPerMinutePerAddress', value, leastValue: 120 })
  }
  // Skip limits of 0, which are disabled.
  return needs
    .filter(({ value, leastValue }) => value > 0 && value < leastValue)
    .map(
      ({ name, value, leastValue }) => `\`${name}\` must be at least ${leastValue}, not ${value}`
    )
}

/** Explains what the drill will do to a running cluster. */
export function consentText(
  scenario: Scenario,
  seconds: number,
  cluster: string,
  messagesPerSecond = scenario.workload.messagesPerSecond
): string {
  const { users } = scenario.workload
  const damages = damaging(scenario)
  const damage =
    damages.length === 0
      ? ''
      : ` ${damages.join(', ')} damages data directories of nodes, which then restore their data from their peers.`
  const faults = scenario.faults.map(faultSummary).join('; ')
  return (
    `${scenario.name} injects faults into the running ${cluster} for ${seconds} s: ${faults}.` +
    `${damage} Its users will notice outages. ${users} test users named ringset-probe-… send ${messagesPerSecond}` +
    ' messages per second at most, which sinks and hooks also get. Afterwards the drill repairs all faults, and erases its users with their data.'
  )
}

function faultSummary({ do: action, target, from, to, at, every }: ScenarioFault): string {
  const link = from === undefined ? '' : ` ${from} – ${to ?? 'all others'}`
  const whom = target === undefined ? link : ` ${target}`
  return `${action}${whom} ${every === undefined ? `at ${at} s` : `every ${every} s`}`
}
