import type { ClusterSample } from '@ringset/server/services/control/cluster-control.ts'
import { clusterStatus, listedSets } from '@ringset/server/services/control/cluster-status.ts'
import { type Finding, fail, warn } from './finding.ts'
import { handlerProblems } from './handlers/handler-checks.ts'

/** A set is impaired from this number and this share of recent requests that were not served. */
const unservedMin = 5
const unservedShareMin = 0.05
/** In five minutes. A rolling restart causes fewer. */
const electionsMin = 10

/** Whether users are served. */
export interface Service {
  /**
   * How well users are served. `impaired`: requests are late or fail. `down`: a set is fenced, or
   * lacks a role.
   */
  readonly level: 'served' | 'impaired' | 'down'
  /** A sentence without a full stop. */
  readonly text: string
}

type Case = readonly [subject: string, text: string]

export function serviceOf(sample: ClusterSample): Service {
  const sets = listedSets(clusterStatus(sample)).filter(({ slots }) => slots > 0)
  const down = sets.filter(
    ({ router, fence, transfers, logics }) =>
      router.leader === null ||
      fence !== undefined ||
      [transfers, logics].some(views => views.every(({ state }) => state === 'unreachable'))
  )
  const usersOf = (ids: readonly string[]): string => {
    if (ids.length >= sets.length) return 'Users'
    return `Users of ${ids.length === 1 ? `set ${ids[0]}` : `${ids.length} sets`}`
  }
  if (down.length > 0 || sets.length === 0) {
    return { level: 'down', text: `${usersOf(down.map(({ id }) => id))} are not served` }
  }
  const impaired = impairedSets(sample).map(([id]) => id)
  if (impaired.length > 0) {
    return { level: 'impaired', text: `${usersOf(impaired)} have delays or errors` }
  }
  const problems = handlerProblems(sample)
  if (problems.some(({ hasErrors }) => hasErrors)) {
    return { level: 'impaired', text: 'Messages are served, but requests to handlers fail' }
  }
  if (!problems.some(({ kind }) => kind === 'gone'))
    return { level: 'served', text: 'Users are served' }
  return { level: 'served', text: 'Messages are served, but handlers have no instance' }
}

/** By what the gateways have seen in the last 15 s. */
export function impairedSets({ nodes }: ClusterSample): Case[] {
  const sums = new Map<string, readonly [number, number]>()
  for (const gateway of nodes.flatMap(({ status }) => status?.transfers ?? [])) {
    const { set, recentRequests = 0, recentUnserved = 0 } = gateway
    const [requests, unserved] = sums.get(set) ?? [0, 0]
    sums.set(set, [requests + recentRequests, unserved + recentUnserved])
  }
  return [...sums]
    .filter(([, [all, unserved]]) => unserved >= Math.max(unservedMin, all * unservedShareMin))
    .map(([set, [all, unserved]]) => [
      set,
      `${unserved} of ${all} requests in the last 15 s failed or took over 2 s`
    ])
}

/** The groups with repeated elections. */
export function unstableGroups({ nodes }: ClusterSample): Case[] {
  const most = new Map<string, number>()
  for (const { status } of nodes) {
    for (const replica of [...(status?.routers ?? []), ...(status?.arbiters ?? [])]) {
      const name = 'set' in replica ? `set ${replica.set}` : 'the arbiter group'
      most.set(name, Math.max(most.get(name) ?? 0, replica.raft?.recentElections ?? 0))
    }
  }
  return [...most]
    .filter(([, count]) => count >= electionsMin)
    .map(([name, count]) => [name, `${count} elections in five minutes`])
}

/** No finding in a healthy cluster. */
export function serviceChecks(sample: ClusterSample): Finding[] {
  const remedy = 'check the CPUs, the disks and the network of its nodes with `ringset top`'
  return [
    ...impairedSets(sample).map(([set, text]) => fail('service', `set ${set}: ${text}`, remedy)),
    ...unstableGroups(sample).map(([name, text]) => warn('elections', `${name}: ${text}`, remedy))
  ]
}
