import type { ClusterConfig } from '#config/schema/schema.ts'

/** Names of the groups in the database. */
export const arbiterGroup = 'arbiter'
export const routerGroup = (set: string): string => `router/${set}`

/** Groups whose only replica is on this node, with their names for messages. */
export function soleGroups(
  { nodes }: Pick<ClusterConfig, 'nodes'>,
  nodeId: string
): Map<string, string> {
  const groupsOf = ({ roles }: ClusterConfig['nodes'][number]): [string, string][] =>
    roles.flatMap((role): [string, string][] => {
      if (role.role === 'router') return [[routerGroup(role.set), `set ${role.set}`]]
      return role.role === 'arbiter' ? [[arbiterGroup, 'the arbiters']] : []
    })
  const elsewhere = new Map(nodes.filter(({ id }) => id !== nodeId).flatMap(groupsOf))
  const here = nodes.filter(({ id }) => id === nodeId).flatMap(groupsOf)
  return new Map(here.filter(([group]) => !elsewhere.has(group)))
}
