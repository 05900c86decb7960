import {
  type CanaryRule,
  type RoutingTable,
  tableLimits,
  validCanaryRule
} from '@ringset/routing-table'

/** Wildcard version that makes a removal command match all canary rules. */
const allVersions = ''

/** Why a canary rule was rejected. */
export type RuleRefusal = 'malformed' | 'full'

/** Adds a canary rule to the table, replacing any earlier rule for the same version. */
export function withRule(table: RoutingTable, rule: CanaryRule): RoutingTable | RuleRefusal {
  if (!validCanaryRule(rule)) return 'malformed'
  const others = table.grey.filter(({ version }) => version !== rule.version)
  if (others.length >= tableLimits.canaryRules) return 'full'
  const grey = [...others, rule].sort((a, b) => (a.version < b.version ? -1 : 1))
  return { ...table, grey }
}

/** Removes the rule for a version, or for `allVersions`. Returns the same table if none matches. */
export function withoutRules(table: RoutingTable, version: string): RoutingTable {
  const grey = table.grey.filter(rule => version !== allVersions && rule.version !== version)
  return grey.length === table.grey.length ? table : { ...table, grey }
}
