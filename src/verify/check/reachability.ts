/** The nodes that host the roles of one set. */
export interface SetLayout {
  /** The voting router replicas. */
  readonly voters: readonly string[]
  readonly gateways: readonly string[]
  readonly logics: readonly string[]
}

/** Where the roles of a cluster run. Arbiters are not listed, because no request needs them. */
export interface Layout {
  readonly nodes: readonly string[]
  readonly sets: ReadonlyMap<string, SetLayout>
  /** The nodes that can forward a detour. Default: all. */
  readonly forwarders?: readonly string[]
}

/** Represents all devices at one end of a cut. */
export const clients = 'clients'

/** Faults that are active at the same time, by node id. */
export interface Faults {
  /** Processes that have exited. Their peers see the connections close. */
  readonly crashed?: readonly string[]
  /** Processes that are paused or have lost power. Their peers notice it only by a timeout. */
  readonly silent?: readonly string[]
  /** Directions in which no packet passes. A complete cut has an entry for each direction. */
  readonly cuts?: readonly (readonly [from: string, to: string])[]
  /** Sets whose routers are out of service, while the other roles of their nodes continue. */
  readonly stoppedSets?: readonly string[]
  /** Nodes with packet loss or resource pressure. */
  readonly degraded?: readonly string[]
}

/** Faults with their period. `untilMs` is infinite for permanent ones. */
export interface TimedFaults extends Faults {
  readonly fromMs: number
  readonly untilMs: number
  /** When the repair began, if it took time. Service may return from then on. */
  readonly undoneMs?: number
}

/** The parts of the cluster that a request depends on (I-5). */
export interface Needs {
  /** The set of the user, and then the home set of the conversation if the request needs it. */
  readonly sets: readonly string[]
  /**
   * The back end that calls the routers directly, or undefined for a device that uses a gateway.
   */
  readonly backend?: string | undefined
}

/**
 * The level of service that the cluster must provide for a request.
 * - `prompt`: it must complete within the bound.
 * - `progress`: it may be slow, but requests like it must keep completing.
 * - `partial`: a path exists, but through a partial partition that ringset does not mask.
 * - `none`: it cannot be served.
 */
export type Duty = 'prompt' | 'progress' | 'partial' | 'none'

function isUp({ crashed = [], silent = [] }: Faults, node: string): boolean {
  return !crashed.includes(node) && !silent.includes(node)
}

function isCut({ cuts = [] }: Faults, from: string, to: string): boolean {
  return cuts.some(cut => cut[0] === from && cut[1] === to)
}

/** Whether both ends run, and packets pass directly between them in both directions. */
function hasLink(faults: Faults, a: string, b: string): boolean {
  return isUp(faults, a) && isUp(faults, b) && !isCut(faults, a, b) && !isCut(faults, b, a)
}

/** Whether two nodes, or a back end and a node, can exchange packets, directly or by a detour. */
function canTalk(
  { nodes, forwarders = nodes }: Layout,
  faults: Faults,
  a: string,
  b: string
): boolean {
  const connects = (via: string): boolean => hasLink(faults, a, via) && hasLink(faults, via, b)
  return hasLink(faults, a, b) || forwarders.some(connects)
}

/** The nodes with any role of these sets. */
export function nodesOfSets(layout: Layout, sets: readonly string[]): string[] {
  const roles = sets.flatMap(id => layout.sets.get(id) ?? [])
  return [...new Set(roles.flatMap(set => [...set.voters, ...set.gateways, ...set.logics]))]
}

/**
 * Computes from the faults alone whether a request can be served, regardless of which replicas are
 * leaders.
 */
export function dutyOf(layout: Layout, faults: Faults, needs: Needs): Duty {
  const side = servingSide(layout, faults, needs)
  if (side === undefined) return 'none'
  if (isPartial(layout, faults, needs, side)) return 'partial'
  return side.some(node => faults.degraded?.includes(node)) ? 'progress' : 'prompt'
}

/** Whether a device may be connected to a gateway that neither serves it nor disconnects it. */
export function hasSilentGateway(layout: Layout, faults: Faults, needs: Needs): boolean {
  if (needs.backend !== undefined) return false
  const side = servingSide(layout, faults, needs)
  if (side === undefined) return false
  const serves = (node: string): boolean => side.includes(node) && hasLink(faults, clients, node)
  const gateways = needs.sets.flatMap(id => layout.sets.get(id)!.gateways)
  return gateways.some(node => !serves(node) && !faults.crashed?.includes(node))
}

/** The peers of a process that reaches a majority of each set, and the caller's point of entry. */
function servingSide(layout: Layout, faults: Faults, needs: Needs): string[] | undefined {
  const sets = needs.sets.flatMap(id => layout.sets.get(id) ?? [])
  const isStopped = needs.sets.some(id => faults.stoppedSets?.includes(id))
  if (isStopped || sets.length < needs.sets.length) return undefined
  const { gateways, logics } = sets[0]!
  const { backend } = needs
  const parties = nodesOfSets(layout, needs.sets)
  const sides = parties.map(hub => parties.filter(other => canTalk(layout, faults, hub, other)))
  return sides.find(side => {
    const has = (node: string): boolean => side.includes(node)
    if (sets.some(({ voters }) => voters.filter(has).length <= voters.length / 2)) return false
    if (backend !== undefined) return side.some(node => canTalk(layout, faults, backend, node))
    return logics.some(has) && gateways.some(node => has(node) && hasLink(faults, clients, node))
  })
}

/** Whether the cuts do anything other than separate the serving side cleanly from the rest. */
function isPartial(layout: Layout, faults: Faults, needs: Needs, side: string[]): boolean {
  const talks = (a: string, b: string): boolean => canTalk(layout, faults, a, b)
  const { sets, backend } = needs
  if (backend !== undefined && side.some(node => !talks(backend, node))) return true
  const rest = nodesOfSets(layout, sets).filter(node => isUp(faults, node) && !side.includes(node))
  return side.some(a => side.some(b => !talks(a, b)) || rest.some(b => talks(a, b)))
}
