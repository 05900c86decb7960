import { type Prng, RingsetError } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import type { ClusterConfig } from '@ringset/control/config'
import type { ScenarioFault } from '../scenario.ts'

const drawAgainMs = 50

/** Current leaders: set id or `arbiter` → node id. */
export type Leaders = ReadonlyMap<string, string>

const roles = ['router', 'transfer', 'logic'] as const
type RoleName = (typeof roles)[number]
const groupParts = ['leader', 'follower', 'followers', 'minority', 'majority', 'all'] as const
type GroupPart = (typeof groupParts)[number]

/** A parsed target. `any` is replaced by a random set for each occurrence of the fault. */
export type Target =
  | { readonly kind: 'everything' }
  | { readonly kind: 'clients' }
  | { readonly kind: 'node'; readonly id: string }
  | { readonly kind: 'zone'; readonly zone: string }
  | { readonly kind: GroupPart; readonly group: string }
  | { readonly kind: 'role'; readonly role: RoleName; readonly group: string }

/** The names that targets can refer to. */
export interface ClusterNames {
  readonly nodes: readonly string[]
  readonly zones: readonly string[]
  readonly sets: readonly string[]
}

export function namesOf({ nodes, sets }: ClusterConfig): ClusterNames {
  return {
    nodes: nodes.map(({ id }) => id),
    zones: [...new Set(nodes.map(({ zone }) => zone))],
    sets: sets.map(({ id }) => id)
  }
}

/**
 * Syntax: `everything` · `node ID` · `zone ZONE` · `leader|follower|followers|minority|majority|all
 * of GROUP` · `router|transfer|logic of SET` · `clients`. GROUP is a set id, `arbiter` or `any`.
 * @param names the valid names. If undefined, the cluster is not known yet and any name is
 *   accepted.
 * @returns the target, or a text that says why it is invalid.
 */
export function parseTarget(text: string, names: ClusterNames | undefined): Target | string {
  if (text === 'everything' || text === 'clients') return { kind: text }
  const [, kind, name = ''] = /^(node|zone) (\S+)$/.exec(text) ?? []
  if (kind === 'node') return unknownName(kind, name, names?.nodes) ?? { kind, id: name }
  if (kind === 'zone') return unknownName(kind, name, names?.zones) ?? { kind, zone: name }
  const [, what, group = ''] = /^(\w+) of (\S+)$/.exec(text) ?? []
  const unknown = unknownName('group', group, names && ['any', ...names.sets, 'arbiter'])
  const part = groupParts.find(known => known === what)
  if (part !== undefined) return unknown ?? { kind: part, group }
  const role = roles.find(known => known === what)
  if (role === undefined) {
    const parts = [...groupParts, ...roles].join(', ')
    return `must be everything, clients, node ID, zone ZONE, or one of ${parts} of GROUP`
  }
  if (group === 'arbiter') return 'names a role that the arbiter group does not have'
  return unknown ?? { kind: 'role', role, group }
}

function unknownName(kind: string, name: string, known?: readonly string[]): string | undefined {
  if (known === undefined || known.includes(name)) return undefined
  return `names the unknown ${kind} ${name}; the ${kind}s are ${known.join(', ')}`
}

export const targetFields = ['target', 'from', 'to'] as const
export type Selection = Partial<Record<(typeof targetFields)[number], Target>>

/**
 * The targets of each fault. Throws CONFIG_INVALID, listing all targets that do not exist in the
 * cluster.
 */
export function selectionsOf(faults: readonly ScenarioFault[], names: ClusterNames): Selection[] {
  const problems: string[] = []
  const selections = faults.map((fault, i) => {
    const selection: Selection = {}
    for (const field of targetFields) {
      if (fault[field] === undefined) continue
      const parsed = parseTarget(fault[field], names)
      if (typeof parsed === 'string') problems.push(`faults[${i}].${field} ${parsed}`)
      else selection[field] = parsed
    }
    return selection
  })
  if (problems.length > 0) throw new RingsetError('CONFIG_INVALID', problems.join('\n'))
  return selections
}

/** Replaces `any` by a random set, so that two targets of one fault mean the same set. */
export function drawn(target: Target, config: ClusterConfig, random: Prng, group?: string): Target {
  if (!('group' in target) || target.group !== 'any') return target
  const chosen = group ?? config.sets[random.below(config.sets.length)]!.id
  return { ...target, group: chosen }
}

/**
 * The nodes that match a target now; empty if its group has no leader or no node matches.
 * @param free whether a fault may hit the node now.
 */
export function nodesOf(
  target: Target,
  config: ClusterConfig,
  leaders: Leaders,
  random: Prng,
  free: (node: string) => boolean
): string[] {
  const one = (nodes: readonly string[]): string[] => {
    const fit = nodes.filter(free)
    return fit.length === 0 ? [] : [fit[random.below(fit.length)]!]
  }
  switch (target.kind) {
    case 'clients':
      return []
    case 'everything':
      return config.nodes.map(({ id }) => id).filter(free)
    case 'node':
      return [target.id].filter(free)
    case 'zone':
      return config.nodes
        .filter(({ zone }) => zone === target.zone)
        .map(({ id }) => id)
        .filter(free)
    case 'role': {
      const { group } = drawn(target, config, random) as typeof target
      return one(holdersOf(config, group, target.role))
    }
    default: {
      const { group } = drawn(target, config, random) as typeof target
      return partOf(target.kind, config, group, leaders.get(group), one).filter(free)
    }
  }
}

/**
 * Retries the random selection until it finds nodes, because a group may have no leader or its
 * nodes may have another fault. Returns an empty list when `signal` is aborted.
 */
export async function drawnInTime(draw: () => string[], signal: AbortSignal): Promise<string[]> {
  const look = (isLast: boolean): string[] | false => {
    const nodes = isLast ? [] : draw()
    return nodes.length > 0 && nodes
  }
  return (await waitUntil(look, { intervalMs: drawAgainMs, signal })) ?? []
}

function partOf(
  part: GroupPart,
  config: ClusterConfig,
  group: string,
  leader: string | undefined,
  one: (nodes: readonly string[]) => string[]
): string[] {
  const replicas = group === 'arbiter' ? arbiterNodes(config) : holdersOf(config, group, 'router')
  if (part === 'all') return allOf(config, group, replicas)
  const others = replicas.filter(id => id !== leader)
  if (part === 'follower') return one(others)
  if (leader === undefined) return []
  if (part === 'leader') return [leader]
  if (part === 'followers') return others
  const minority = [leader, ...others].slice(0, Math.max(1, Math.floor((replicas.length - 1) / 2)))
  return part === 'minority' ? minority : replicas.filter(id => !minority.includes(id))
}

/**
 * The sets whose users may be affected by a failure of these nodes: those with a role on one of
 * them.
 */
export function setsOn(nodes: readonly string[], config: ClusterConfig): string[] {
  const sets = new Set<string>()
  for (const { id, roles: held } of config.nodes) {
    if (!nodes.includes(id)) continue
    for (const role of held) if ('set' in role) sets.add(role.set)
  }
  return [...sets]
}

/** The gateways on a node. */
export function gatewaysOn(node: string, config: ClusterConfig): string[] {
  const held = config.nodes.find(({ id }) => id === node)?.roles ?? []
  return held.flatMap(role => (role.role === 'transfer' ? [role.id] : []))
}

/** The nodes with this role of a set. */
export function holdersOf(config: ClusterConfig, set: string, role: RoleName): string[] {
  return config.nodes
    .filter(node => node.roles.some(held => held.role === role && held.set === set))
    .map(({ id }) => id)
}

function arbiterNodes(config: ClusterConfig): string[] {
  return config.nodes
    .filter(node => node.roles.some(({ role }) => role === 'arbiter'))
    .map(({ id }) => id)
}

/** Returns all of a group's nodes. For a set, this includes its gateways and logics. */
function allOf(config: ClusterConfig, group: string, replicas: readonly string[]): string[] {
  if (group === 'arbiter') return [...replicas]
  return config.nodes
    .filter(node => node.roles.some(role => 'set' in role && role.set === group))
    .map(({ id }) => id)
}
