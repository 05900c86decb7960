import type { FieldPath } from '../checked-yaml.ts'
import type { ClusterConfig, RoleConfig } from '../schema/schema.ts'

export type Report = (path: FieldPath, text: string) => void
/** A rule that involves several fields. It reports every violation. */
export type Rule = (config: ClusterConfig, report: Report) => void

interface PlacedRole<K extends RoleConfig['role']> {
  readonly role: Extract<RoleConfig, { role: K }>
  readonly node: number
  readonly path: FieldPath
}

/** All roles of one kind. */
export function rolesOf<K extends RoleConfig['role']>(
  config: ClusterConfig,
  kind: K
): PlacedRole<K>[] {
  return config.nodes.flatMap((node, i) =>
    node.roles.flatMap((role, r) =>
      role.role === kind
        ? [
            {
              role: role as Extract<RoleConfig, { role: K }>,
              node: i,
              path: ['nodes', i, 'roles', r]
            }
          ]
        : []
    )
  )
}
