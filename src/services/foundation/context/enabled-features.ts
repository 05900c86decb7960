import { missingFileStore } from '@ringset/control/config/rules/file-rules.ts'
import type { ClusterConfig } from '@ringset/control/config/schema/schema.ts'
import type { Feature } from '@ringset/protocol/records/profile.ts'
import { featureLevels, hasLevel, oldestLevel } from '@ringset/routing-table/feature-level.ts'
import type { TableView } from '@ringset/routing-table/table-view.ts'

type Switches = Partial<Record<Feature, boolean>>

/**
 * The enabled features, as reported to clients. A feature whose name is also in `featureLevels` is
 * off until the upgrade that introduces it is finalized.
 */
export function enabledFeatures(
  config: ClusterConfig,
  { table }: TableView,
  features: readonly { offers?(config: ClusterConfig): Switches }[]
): Feature[] {
  const isConfigured: Switches = {
    directorySearch: config.directory.search,
    disappearingMessages: config.retention.usersMaySet,
    files: config.files.enabled && missingFileStore(config) === undefined
  }
  for (const feature of features) Object.assign(isConfigured, feature.offers?.(config))
  const levels: Partial<Record<string, number>> = featureLevels
  return (Object.keys(isConfigured).sort() as Feature[]).filter(
    name => isConfigured[name] && hasLevel(table, levels[name] ?? oldestLevel)
  )
}
