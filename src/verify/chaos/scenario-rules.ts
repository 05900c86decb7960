import type { FieldPath, Violation } from '@ringset/control/config'
import { mayHaveGateway, plannedNames } from './cluster/cluster-plan.ts'
import { type ClusterNames, parseTarget, type Target, targetFields } from './faults/targets.ts'
import {
  type FaultAction,
  faultActions,
  isLinkAction,
  isOperation,
  killsNodes,
  mayDisconnect,
  movesSlots,
  type Scenario,
  type ScenarioFault,
  scenarioSchema
} from './scenario.ts'

/**
 * A `temporary` cluster is defined by the scenario. A `running` cluster's nodes are checked later.
 */
export type ClusterKind = 'temporary' | 'running'

type FaultField = Exclude<keyof ScenarioFault, 'do' | 'at' | 'every' | 'alone' | 'times'>
type Written = Readonly<Record<string, unknown>>
/** The cluster that the drill starts. */
type Planned = ClusterNames & Pick<Scenario, 'layout'>
type Fits = (action: FaultAction, mayHitGateway: boolean) => boolean

const movers: readonly FaultAction[] = faultActions.filter(movesSlots)
/** Faults that need no repair when they end. */
const lasting: readonly FaultAction[] = [...movers, 'handOver', 'roll']
const links = faultActions.filter(isLinkAction)

/** The faults for which a field has an effect. */
const effectOn: Readonly<Record<FaultField, readonly FaultAction[]>> = {
  target: faultActions.filter(action => !movers.includes(action)),
  from: links,
  to: links,
  delayMs: ['delay', 'slowDisk'],
  jitterMs: ['delay', 'slowDisk'],
  share: ['loss'],
  bytesPerSecond: ['bandwidth'],
  offsetMs: ['clockOffset'],
  stalledShare: ['cpuPressure'],
  heldBytes: ['memoryPressure'],
  flapMs: ['flap'],
  slots: ['moveSlots'],
  atOnce: movers,
  perSecond: movers,
  seconds: faultActions.filter(action => !lasting.includes(action))
}

/** The default of `limits.sendBytesPerSecondPerUser`. */
const userBudgetBytes = 64 * 1024
/** Mean size of messages with more than 1,000 bytes. */
const largeMeanBytes = 12 * 1024

const disconnections: readonly [string, Fits] = [
  'a fault that disconnects users',
  (action, hits) => hits && mayDisconnect(action)
]

/** The faults that an expectation needs, because it cannot be checked without them. */
const subjects: Readonly<Partial<Record<keyof Scenario['expect'], readonly [string, Fits]>>> = {
  refusals: ['operations', isOperation],
  operations: ['operations', isOperation],
  slotsMoved: ['slot moves', action => movers.includes(action)],
  sealedMs: ['slot moves', action => movers.includes(action)],
  firstAckMs: ['faults', () => true],
  firstAckMedianMs: ['faults', () => true],
  untouchedTimes: ['faults', () => true],
  untouchedMs: ['faults', () => true],
  duringMs: ['faults', () => true],
  drainedMs: ['`drainZone`', action => action === 'drainZone'],
  convergeMs: ['faults', () => true],
  wrongOnlineMs: ['a fault that kills a gateway', (action, hits) => hits && killsNodes(action)],
  usersBackMs: disconnections,
  attempts: disconnections,
  connectedTimes: disconnections
}

/**
 * Checks all rules that the schema of an individual field cannot express. Each rule reads only the
 * fields that it needs, so that an invalid field does not hide problems in other fields.
 */
export function violations(written: unknown, cluster: ClusterKind): Violation[] {
  const file = asObject(written)
  const faults = (Array.isArray(file.faults) ? file.faults : []).map(asObject)
  const sets = valid(file, 'sets')
  const layout = valid(file, 'layout')
  const arbiters = valid(file, 'arbiters') ?? 3
  const isKnown = cluster === 'temporary' && sets !== undefined && layout !== undefined
  const names = isKnown ? { ...plannedNames({ sets, layout, arbiters }), layout } : undefined
  return [
    ...faults.flatMap((fault, i) => [
      ...faultViolations(fault, ['faults', i]),
      ...targetViolations(fault, ['faults', i], names)
    ]),
    ...(file.externalFaults === true && faults.length > 0
      ? [noEffect(['faults'], 'with `externalFaults`')]
      : []),
    ...(file.externalFaults === true && file.randomFaults === true
      ? [noEffect(['randomFaults'], 'with `externalFaults`')]
      : []),
    ...timeViolations(file, faults),
    ...workloadViolations(file),
    ...unmetNeeds(file, faults, names)
  ]
}

/** The value of a field, or its default; undefined if it is invalid. */
function valid<K extends keyof Scenario>(file: Written, field: K): Scenario[K] | undefined {
  return scenarioSchema.shape[field].safeParse(file[field]).data as Scenario[K] | undefined
}

function faultViolations(fault: Written, path: FieldPath): Violation[] {
  const action = faultActions.find(known => known === fault.do)
  if (action === undefined) return []
  const has = (field: string): boolean => fault[field] !== undefined
  const needs = (text: string): Violation => ({ path, rule: 'required', text: `needs ${text}` })
  const found = Object.entries(effectOn).flatMap(([field, actions]) =>
    has(field) && !actions.includes(action)
      ? [noEffect([...path, field], `on \`${action}\`${insteadText(actions)}`)]
      : []
  )
  if (has('times') && !has('every')) found.push(noEffect([...path, 'times'], 'without `every`'))
  if (has('to') && !has('from') && isLinkAction(action)) {
    found.push(noEffect([...path, 'to'], 'without `from`'))
  }
  if (action === 'clockOffset' && fault.offsetMs === 0) {
    found.push(noEffect([...path, 'offsetMs'], 'with the value 0'))
  }
  const flap =
    action === 'flap' ? scenarioSchema.shape.faults.safeParse([fault]).data?.[0] : undefined
  if (flap !== undefined && flap.flapMs >= flap.seconds * 1_000) {
    found.push(noEffect([...path, 'flapMs'], 'unless it is shorter than `seconds`; use `cut`'))
  }
  if (!has('at') && !has('every')) {
    found.push(needs('`at` (seconds after the fault-free start) or `every` (interval in seconds)'))
  }
  if (isLinkAction(action)) {
    if (has('target') === has('from')) {
      found.push(needs('either `target` (its links to all other nodes) or `from` (and `to`)'))
    }
  } else if (effectOn.target.includes(action) && !has('target')) found.push(needs('a `target`'))
  return found
}

function targetViolations(fault: Written, at: FieldPath, names?: Planned): Violation[] {
  return targetFields.flatMap(field => {
    const text = fault[field]
    if (typeof text !== 'string') return []
    const path = [...at, field]
    const target = parseTarget(text, names)
    if (typeof target === 'string') return { path, rule: 'target', text: target }
    if (target.kind === 'clients' && field !== 'to') {
      return noEffect(path, 'with `clients`, which applies to `to`')
    }
    if (field === 'to' && text === fault.from && ['node', 'leader'].includes(target.kind)) {
      return noEffect(path, 'with the same node as `from`')
    }
    if (fault.do === 'rollBack' && (target.kind !== 'all' || target.group === 'arbiter')) {
      return { path, rule: 'target', text: 'must be `all of SET` for `rollBack`' }
    }
    if (fault.do === 'damageRow' && !isOneRouter(target)) {
      const text = 'must be one router of a set for `damageRow`, such as `follower of any`'
      return { path, rule: 'target', text }
    }
    if (fault.do === 'isolate' && target.kind !== 'all') {
      return { path, rule: 'target', text: 'must be `all of GROUP` for `isolate`' }
    }
    if (fault.do === 'drainZone' && target.kind !== 'zone') {
      return { path, rule: 'target', text: 'must be `zone ZONE` for `drainZone`' }
    }
    const isIdle = fault.do === 'drain' && field === 'target' && !mayHitGateway(fault, names)
    return isIdle ? noEffect(path, 'on nodes without a gateway') : []
  })
}

function isOneRouter(target: Target): boolean {
  if (target.kind === 'node') return /-[abc]$/.test(target.id)
  if (target.kind === 'role') return target.role === 'router'
  return (target.kind === 'leader' || target.kind === 'follower') && target.group !== 'arbiter'
}

/** Whether a fault may hit a gateway. Assumes so if the cluster or the target is unknown. */
function mayHitGateway(fault: Written, names?: Planned): boolean {
  const text = fault.target ?? fault.from
  if (names === undefined || typeof text !== 'string') return true
  const target = parseTarget(text, names)
  return typeof target === 'string' || mayHaveGateway(target, names.layout)
}

function timeViolations(file: Written, faults: readonly Written[]): Violation[] {
  const seconds = valid(file, 'seconds') ?? Number.POSITIVE_INFINITY
  const found: Violation[] = []
  for (const [i, { at, every, times }] of faults.entries()) {
    const first = at ?? every
    if (typeof first !== 'number') continue
    if (first >= seconds) {
      const text = `is after the end of the load (${seconds} s)`
      found.push({ path: ['faults', i], rule: 'within-load', text })
    } else if (typeof every === 'number' && every > 0 && typeof times === 'number') {
      const fitting = Math.ceil((seconds - first) / every)
      const text = `is more than the ${fitting} that fit into the load (${seconds} s)`
      if (times > fitting) found.push({ path: ['faults', i, 'times'], rule: 'within-load', text })
    }
  }
  if ((valid(file, 'leastSeconds') ?? 0) > seconds) {
    found.push({ path: ['leastSeconds'], rule: 'within-load', text: 'is more than `seconds`' })
  }
  const endless = faults.some(({ every, times }) => every !== undefined && times === undefined)
  if (valid(file, 'untilDone') && (endless || faults.length === 0)) {
    const why = endless ? 'with a fault that has `every` but no `times`' : 'without faults'
    found.push(noEffect(['untilDone'], why))
  }
  return found
}

function workloadViolations(file: Written): Violation[] {
  const workload = valid(file, 'workload')
  if (workload === undefined) return []
  const found: Violation[] = []
  if (workload.users < 2 * workload.tenants) {
    const text = 'requires at least two users per tenant'
    found.push({ path: ['workload'], rule: 'users-for-tenants', text })
  }
  const { users, messagesPerSecond, largeMessages } = workload
  const largeBytes = (messagesPerSecond / users) * largeMessages * largeMeanBytes
  if (largeBytes > userBudgetBytes) {
    const text = `makes each user send ${Math.round(largeBytes)} bytes per second; the limit is ${userBudgetBytes}`
    found.push({ path: ['workload', 'largeMessages'], rule: 'user-budget', text })
  }
  if (workload.backends === 0 && 'backendOperationsPerSecond' in asObject(file.workload)) {
    found.push(noEffect(['workload', 'backendOperationsPerSecond'], 'without `backends`'))
  }
  if (workload.secondDevices === 0 && asObject(file.workload).reconnectsPerSecond) {
    found.push(noEffect(['workload', 'reconnectsPerSecond'], 'without `secondDevices`'))
  }
  return found
}

/** Expectations and operations that need a fault which the scenario does not include. */
function unmetNeeds(file: Written, faults: readonly Written[], names?: Planned): Violation[] {
  const actions = faults.flatMap(fault => faultActions.find(known => known === fault.do) ?? [])
  // Skip this rule if a fault is misspelled, since it may be the required fault.
  if (actions.length < faults.length) return []
  const found: Violation[] = []
  for (const [field, [what, fits]] of Object.entries(subjects)) {
    if (asObject(file.expect)[field] === undefined) continue
    if ((file.externalFaults || file.randomFaults) && fits('external', true)) continue
    if (actions.some((action, i) => fits(action, mayHitGateway(faults[i]!, names)))) continue
    found.push(noEffect(['expect', field], `without ${what}`))
  }
  if (actions.includes('addSet')) return found
  for (const [i, action] of actions.entries()) {
    if (action === 'removeSet') found.push(noEffect(['faults', i], 'without `addSet`'))
    if (action === 'moveSlots' && names?.sets.length === 1) {
      found.push(noEffect(['faults', i], 'with only one set'))
    }
  }
  return found
}

function noEffect(path: FieldPath, why: string): Violation {
  return { path, rule: 'no-effect', text: `has no effect ${why}` }
}

/** Lists the faults that a field applies to, unless it applies to most of them. */
function insteadText(actions: readonly FaultAction[]): string {
  if (actions.length > links.length) return ''
  return `; it applies to ${actions.map(action => `\`${action}\``).join(', ')}`
}

function asObject(value: unknown): Written {
  return typeof value === 'object' && value !== null ? (value as Written) : {}
}
