import type { GreyRule, RoutingTable } from '#protocol/table/table.ts'
import { tableLimits, validGreyRule } from '#protocol/table/table-rules.ts'

/** In an order to remove canary rules, this version selects all of them. */
const allVersions = ''

/** Why a rule cannot be in the table. */
export type RuleRefusal = 'malformed' | 'full'

/** The table with a rule, which replaces an earlier one for the same version. */
export function withRule(table: RoutingTable, rule: GreyRule): RoutingTable | RuleRefusal {
  if (!validGreyRule(rule)) return 'malformed'
  const others = table.grey.filter(({ version }) => version !== rule.version)
  if (others.length >= tableLimits.greyRules) return 'full'
  const grey = [...others, rule].sort((a, b) => (a.version < b.version ? -1 : 1))
  return { ...table, grey }
}

/** Removes the rule for a version, or for `allVersions`; the same object if there is none. */
export function withoutRules(table: RoutingTable, version: string): RoutingTable {
  const grey = table.grey.filter(rule => version !== allVersions && rule.version !== version)
  return grey.length === table.grey.length ? table : { ...table, grey }
}
