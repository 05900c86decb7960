/*
 * What a drill claims. A scenario cannot state a claim of its own: each sentence here belongs to
 * the checks that test it, and follows from the scenario's faults, load and limits. A report makes
 * a claim only if these checks had data and passed. Each claim has a broken build or a mutant that
 * refutes it.
 */

import { type FaultAction, isOperation, movesSlots, type Scenario } from './scenario.ts'

export interface Claim {
  readonly text: string
  /**
   * The checks behind the claim. The first must have data; the others only refute the claim if they
   * fail.
   */
  readonly checks: readonly [string, ...string[]]
}

type Limit = keyof Scenario['expect']

/** The claims that every drill makes. */
const commonClaims: readonly Claim[] = [
  {
    text: 'No acknowledged message is lost or replaced.',
    checks: ['loss', 'reassigned', 'session-log']
  },
  {
    text: 'Each message arrives once and in order.',
    checks: ['duplicates', 'order', 'reassigned', 'sending-order']
  }
]

/**
 * Returns the liveness claim. It cannot be derived from the scenario, because the bound depends on
 * the cluster and on the nodes that a fault hits.
 * @param scopes the faults that outlasted the bound, each with the request kinds that it affected.
 */
export function livenessClaim(scopes: readonly string[] = []): Claim {
  const tested = scopes.length === 0 ? '' : ` Tested: ${scopes.join('; ')}.`
  return {
    text: `Users who can be served during a fault are served within the liveness bound.${tested}`,
    checks: ['liveness']
  }
}

const limitClaims: readonly (readonly [Limit, check: string, text: (limit: number) => string])[] = [
  ['errors', 'errors', n => (n === 0 ? 'No request fails.' : `At most ${n} of all requests fail.`)],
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
    n => `The p99 latency of connected users grows at most ${n}-fold.`
  ],
  ['untouchedTimes', 'untouched', n => `The p99 latency of other sets grows at most ${n}-fold.`],
  ['untouchedMs', 'isolation', ms => `Other sets acknowledge within ${ms} ms (p99).`],
  ['duringMs', 'during', ms => `Messages are acknowledged within ${ms} ms throughout (p99).`],
  ['drainedMs', 'drained', ms => `With a drained zone, sends take at most ${ms} ms (p99).`],
  ['sealedMs', 'sealed', ms => `A moving slot is unavailable for at most ${ms} ms (p99).`],
  ['convergeMs', 'converged', ms => `A routing table reaches all nodes within ${ms} ms.`],
  ['memoryTimes', 'memory', n => `Memory use grows at most ${n}-fold.`]
]

/** The claims that a scenario tests. */
export function claimsOf({ faults, workload, expect, roundTripMs }: Scenario): Claim[] {
  const has = (is: (action: FaultAction) => boolean): boolean => faults.some(fault => is(fault.do))
  const claims = [...commonClaims]
  const add = (text: string, ...checks: Claim['checks']) => claims.push({ text, checks })
  // Omit this claim after a rollback, in which a set loses its connection records.
  if (!has(action => action === 'rollBack')) add('Lookups find connected devices.', 'presence')
  if (workload.groups > 0) add('Groups deliver to exactly their members.', 'groups')
  if (workload.handlerRequestsPerSecond)
    add('No request without an idempotency key runs twice.', 'handlers')
  if (has(isOperation)) add("The operator's commands succeed.", 'operations', 'moves')
  if (has(movesSlots))
    add('Slots move with all their data.', 'settled', 'ownership', 'loss', 'reassigned')
  if (has(action => action === 'diskFull' || action === 'syncError')) {
    add('A process stops when a write to its disk fails.', 'fail-stop')
  }
  if (has(action => action === 'powerLoss')) {
    add('Replicas resume with all acknowledged data.', 'durability', 'loss', 'reassigned')
  }
  if (roundTripMs !== undefined) add('Leaders stay in or return to their home sites.', 'homes')
  for (const [field, check, text] of limitClaims) {
    if (expect[field] !== undefined) add(text(expect[field]), check)
  }
  return claims
}
