export type RolePlan =
  | { readonly role: 'router'; readonly set: string; readonly replica: number }
  | { readonly role: 'transfer'; readonly set: string; readonly id: string }
  | { readonly role: 'logic'; readonly set: string; readonly id: string }
  | { readonly role: 'arbiter'; readonly replica: number }

export interface NodePlan {
  readonly id: string
  /** `host:port`, as in the routing table. */
  readonly address: string
  readonly roles: readonly RolePlan[]
}

/** The location of a replica. */
export interface ReplicaPlace {
  readonly replicaId: number
  readonly nodeId: string
  readonly address: string
  /** Whether the replica is a founding member of the group. Other replicas must be added later. */
  readonly founder: boolean
}

/** A cluster's size. */
export interface ClusterShape {
  readonly sets: number
  /** Router replicas per set. */
  readonly routers: number
  readonly arbiters: number
  /** Whether an additional set runs that is not in the first table. */
  readonly spare?: boolean
  /** The number of extra replicas that run and can join each group, except the spare set's. */
  readonly newcomers?: number
  /**
   * As in cluster-configs/three-machines.yaml: each node has a router, a gateway and a logic of
   * each of the first sets, and an arbiter.
   */
  readonly shared?: boolean
}

export const arbiterGroup = 'arbiter'
export const zones = ['z1', 'z2', 'z3']
/** Gateways per set. */
const gateways = 2

/**
 * A cluster like that of cluster-configs/local.yaml, which has two sets, three routers per set and
 * three arbiters. Each router and each arbiter has its own node. The first two router nodes of each
 * set also have a gateway and a logic. See `shared` for the other layout.
 */
export class Topology {
  /** All set ids, including the spare set. */
  readonly setIds: readonly string[]
  /** A set that operators may add and remove. */
  readonly spare: string | undefined
  readonly nodes: readonly NodePlan[]
  /** The router groups, named after their sets, and the arbiter group. */
  readonly groups: readonly string[]
  readonly #places = new Map<string, readonly ReplicaPlace[]>()
  readonly #founders: Pick<ClusterShape, 'routers' | 'arbiters'>

  constructor(shape: ClusterShape) {
    const { sets, routers, arbiters, spare = false, newcomers = 0, shared = false } = shape
    this.#founders = { routers, arbiters }
    this.setIds = upTo(spare ? sets + 1 : sets).map(number => `s${number}`)
    this.spare = spare ? this.setIds.at(-1) : undefined
    this.groups = [...this.setIds, arbiterGroup]
    const separate = this.setIds.filter(set => !shared || set === this.spare)
    this.nodes = [
      ...separate.flatMap(set => upTo(routers).map(replica => routerNode(set, replica))),
      ...(shared
        ? upTo(routers).map(replica => sharedNode(this.firstSets, replica, replica <= arbiters))
        : upTo(arbiters).map(arbiterNode)),
      ...this.firstSets.flatMap(set =>
        upTo(newcomers).map(number => routerNode(set, routers + number))
      ),
      ...upTo(newcomers).map(number => arbiterNode(arbiters + number))
    ]
    for (const group of this.groups) this.#places.set(group, this.#placesOf(group))
  }

  /** The sets of the first table. */
  get firstSets(): string[] {
    return this.setIds.filter(setId => setId !== this.spare)
  }

  /** All running replicas, including those that are not members. */
  replicasOf(group: string): readonly ReplicaPlace[] {
    return this.#places.get(group)!
  }

  foundersOf(group: string): readonly ReplicaPlace[] {
    return this.replicasOf(group).filter(({ founder }) => founder)
  }

  /** The replicas of each group are spread over the zones `z1`, `z2` and `z3` by their numbers. */
  zoneOf(nodeId: string): string {
    const { roles } = this.nodes.find(({ id }) => id === nodeId)!
    const { replica } = roles.find((role): role is ReplicaRole => 'replica' in role)!
    return zones[(replica - 1) % zones.length]!
  }

  #placesOf(group: string): ReplicaPlace[] {
    return this.nodes.flatMap(({ id: nodeId, address, roles }) =>
      roles.flatMap(role => {
        if (!isReplicaOf(role, group)) return []
        const { replica: replicaId } = role
        const founder = replicaId <= this.#founders[group === arbiterGroup ? 'arbiters' : 'routers']
        return [{ replicaId, nodeId, address, founder }]
      })
    )
  }
}

type ReplicaRole = Extract<RolePlan, { readonly replica: number }>

function isReplicaOf(role: RolePlan, group: string): role is ReplicaRole {
  if (role.role === 'arbiter') return group === arbiterGroup
  return role.role === 'router' && role.set === group
}

function routerNode(set: string, replica: number): NodePlan {
  const id = `${set}-${'abcdefg'[replica - 1]}`
  const roles: RolePlan[] = [{ role: 'router', set, replica }]
  if (replica <= gateways) {
    roles.push({ role: 'transfer', set, id: `${set}-t${replica}` })
    roles.push({ role: 'logic', set, id: `${set}-l${replica}` })
  }
  return { id, address: `${id}:7100`, roles }
}

function sharedNode(sets: readonly string[], replica: number, hasArbiter: boolean): NodePlan {
  const id = `m${replica}`
  const roles = sets.flatMap((set): RolePlan[] => [
    { role: 'router', set, replica },
    { role: 'transfer', set, id: `${set}-t${replica}` },
    { role: 'logic', set, id: `${set}-l${replica}` }
  ])
  if (hasArbiter) roles.push({ role: 'arbiter', replica })
  return { id, address: `${id}:7100`, roles }
}

function arbiterNode(replica: number): NodePlan {
  const id = `a${replica}`
  return { id, address: `${id}:7100`, roles: [{ role: 'arbiter', replica }] }
}

function upTo(count: number): number[] {
  return Array.from({ length: count }, (_, i) => i + 1)
}

/** The number of original slots in every world. */
export const slotCount = 64
