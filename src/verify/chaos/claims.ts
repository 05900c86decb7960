/*
 * What a drill claims. A scenario cannot state a claim of its own: each sentence here follows from
 * the scenario's faults, load and limits, and names the checks and operations that are its
 * evidence. A sentence must say no more than they show. Each claim has a broken build or a mutant
 * that refutes it.
 */

import { type OperationKind, requestKinds } from '../traffic/ledger.ts'
import { type FaultAction, isOperation, movesSlots, type Scenario } from './scenario.ts'

export interface Claim {
  readonly text: string
  /**
   * The checks behind the claim. The first must have data, and is quoted; the others only refute
   * the claim if they fail.
   */
  readonly checks: readonly [string, ...string[]]
  /**
   * Broader checks, whose failure may or may not contradict the claim. Unless they pass, the claim
   * is undecided.
   */
  readonly related?: readonly string[]
  /** The operations whose counts are quoted. At least one of the first kind must have succeeded. */
  readonly operations?: readonly OperationKind[]
  /**
   * Whether the drill can pass without data for the claim. Test data needs the cluster secret, and
   * faults may abort the moves of its slots.
   */
  readonly isOptional?: boolean
}

type Limit = keyof Scenario['expect']

/** The checks that can notice missing or wrong data of any kind. */
const ofAnyData = [
  'history',
  'durability',
  'recovery',
  'settled',
  'read-back',
  'service',
  'features',
  'kept-data'
]
/** The checks that notice requests which are never served, and so have no latency. */
const ofAnyService = ['serving', 'liveness', 'recovery']

/** The claims that every drill makes. */
const commonClaims: readonly Claim[] = [
  {
    text: 'No acknowledged direct message is lost or changed.',
    checks: ['loss', 'reassigned', 'session-log', 'content', 'contiguity', 'reads'],
    related: [...ofAnyData, 'phantoms', 'retries', 'moved-data', 'program-users'],
    operations: ['send a message', 'read history']
  },
  {
    text: 'Each direct message arrives once and in order.',
    checks: ['duplicates', 'order', 'reassigned', 'sending-order', 'loss', 'contiguity'],
    related: [...ofAnyData, 'phantoms', 'retries', 'session-log', 'program-users'],
    operations: ['send a message']
  },
  {
    text: 'A message that is retried with its key or id is not stored again.',
    checks: ['retries', 'duplicates'],
    related: ['history', 'reassigned', 'phantoms', 'session-log', 'groups', 'service'],
    isOptional: true
  },
  {
    text: 'A search that is not partial finds exactly the matching direct messages.',
    checks: ['search'],
    related: ['service'],
    isOptional: true
  },
  {
    text: 'Unread totals count exactly the unread direct messages.',
    checks: ['unread'],
    related: ['service'],
    isOptional: true
  }
]

/** It is optional, because a drill does not compare the replicas of a running cluster. */
const replicaClaim: Claim = {
  text: 'All replicas of a group have the same rows at the end.',
  checks: ['replicas'],
  isOptional: true
}

const repairClaim: Claim = {
  text: 'A comparison finds a damaged row, and its replica is rebuilt.',
  checks: ['repair'],
  related: ['replicas']
}

const presenceClaim: Claim = {
  text: 'A lookup that is answered returns each connected device.',
  checks: ['presence'],
  related: ['service', 'settled', 'resumed'],
  operations: ['look up users']
}

const groupClaim: Claim = {
  text: 'Small groups deliver to exactly their members, once and in order.',
  checks: ['groups'],
  related: ofAnyData,
  operations: ['send to a group', 'change a group']
}

const handlerClaim: Claim = {
  text: 'No request without an idempotency key runs twice.',
  checks: ['handlers'],
  related: ['program-handlers'],
  operations: ['call a handler']
}

const moveClaim: Claim = {
  text: 'Slots move with their messages, idempotency keys, bans, read states, settings and groups.',
  checks: ['moved-data', 'settled', 'ownership', 'loss', 'reassigned'],
  related: [
    ...ofAnyData,
    ...commonClaims.flatMap(({ checks }) => checks),
    ...['read-state', 'groups', 'sequences', 'sink']
  ],
  operations: ['move a slot'],
  isOptional: true
}

/**
 * Returns the liveness claim. It cannot be derived from the scenario, because the bound depends on
 * the cluster and on the nodes that a fault hits.
 * @param scopes the faults that outlasted the bound, each with the request kinds that it affected.
 */
export function livenessClaim(scopes: readonly string[] = []): Claim {
  const tested = scopes.length === 0 ? '' : ` Tested: ${scopes.join('; ')}.`
  return {
    text: `Users who can be served during a fault are served within the liveness bound.${tested}`,
    checks: ['liveness'],
    related: ['serving', 'recovery', 'features']
  }
}

function errorClaim(most: number): Claim {
  const requests = 'sends, history reads, group changes and sequence requests'
  return {
    text: `${most === 0 ? 'None' : `At most ${most}`} of the ${requests} fail after their retries.`,
    checks: ['errors'],
    related: ['serving', 'recovery'],
    operations: requestKinds
  }
}

/** Refusals are normal during faults, so only a scenario that limits them claims anything. */
function commandClaim(refusals: number): Claim {
  return {
    text:
      refusals === 0
        ? "None of the operator's commands is refused, and no slot move is aborted."
        : `At most ${refusals} of the operator's commands are refused.`,
    checks: ['operations', 'moves'],
    related: ['settled', 'carried-out'],
    operations: ['run a command', 'move a slot']
  }
}

const limitClaims: readonly (readonly [Limit, check: string, text: (limit: number) => string])[] = [
  ['firstAckMs', 'first-ack', ms => `A set resumes acknowledging messages within ${ms} ms (p99).`],
  ['firstAckMedianMs', 'first-ack-median', ms => `The median failover takes at most ${ms} ms.`],
  ['usersBackMs', 'users-back', ms => `Devices reconnect within ${ms} ms (p99).`],
  ['attempts', 'attempts', n => `A reconnect needs at most ${n} attempts on average.`],
  [
    'wrongOnlineMs',
    'wrong-online',
    ms => `Lookups drop a dead gateway within ${ms} ms of its crash or of the last election.`
  ],
  [
    'connectedTimes',
    'connected',
    n => `Acknowledgements for connected users slow down at most ${n}-fold or by 50 ms (p99).`
  ],
  [
    'untouchedTimes',
    'untouched',
    n => `Acknowledgements in other sets slow down at most ${n}-fold (p99).`
  ],
  ['untouchedMs', 'isolation', ms => `Other sets acknowledge within ${ms} ms (p99).`],
  ['duringMs', 'during', ms => `Messages are acknowledged within ${ms} ms throughout (p99).`],
  ['drainedMs', 'drained', ms => `With a drained zone, sends take at most ${ms} ms (p99).`],
  ['sealedMs', 'sealed', ms => `The routers log that a slot is sealed for at most ${ms} ms (p99).`],
  [
    'convergeMs',
    'converged',
    ms => `A routing table reaches all responsive nodes within ${ms} ms.`
  ],
  ['memoryTimes', 'memory', n => `The total memory of the running nodes grows at most ${n}-fold.`]
]

/** The claims that a scenario tests. */
export function claimsOf({ faults, workload, expect, roundTripMs }: Scenario): Claim[] {
  const has = (is: (action: FaultAction) => boolean): boolean => faults.some(fault => is(fault.do))
  const claims = [...commonClaims, replicaClaim]
  // Omit this claim after a rollback, in which a set loses its connection records.
  if (!has(action => action === 'rollBack')) claims.push(presenceClaim)
  if (workload.groups > 0) claims.push(groupClaim)
  if (workload.handlerRequestsPerSecond) claims.push(handlerClaim)
  if (has(isOperation) && expect.refusals !== undefined) claims.push(commandClaim(expect.refusals))
  if (has(action => action === 'damageRow')) claims.push(repairClaim)
  if (has(movesSlots)) claims.push(moveClaim)
  if (has(action => action === 'diskFull' || action === 'syncError')) {
    claims.push({ text: 'A process exits within 5 s if its disk fails.', checks: ['fail-stop'] })
  }
  if (has(action => action === 'powerLoss')) {
    const checks = ['durability', 'loss', 'reassigned', 'session-log'] as const
    claims.push({ text: 'Replicas resume with all acknowledged data.', checks, related: ofAnyData })
  }
  if (roundTripMs !== undefined) {
    const text = 'No leader changes before the first fault, and all end up in their home sites.'
    claims.push({ text, checks: ['homes'] })
  }
  if (expect.errors !== undefined) claims.push(errorClaim(expect.errors))
  for (const [field, check, text] of limitClaims) {
    const limit = expect[field]
    if (limit !== undefined)
      claims.push({ text: text(limit), checks: [check], related: ofAnyService })
  }
  return claims
}
