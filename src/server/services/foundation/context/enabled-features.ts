import type { Feature } from '@ringset/core/protocol/records/profile.ts'
import { featureLevels, hasLevel, oldestLevel } from '@ringset/core/protocol/table/feature-level.ts'
import type { TableView } from '@ringset/core/protocol/table/table-view.ts'
import { missingFileStore } from '#config/rules/file-rules.ts'
import type { ClusterConfig } from '#config/schema/schema.ts'

/**
 * The features that are on, as clients learn them. A feature whose name is also in `featureLevels`
 * is off until the upgrade that brings it is finalized.
 */
export function enabledFeatures(config: ClusterConfig, { table }: TableView): Feature[] {
  const isConfigured: Record<Feature, boolean> = {
    calls: config.calls.enabled,
    directorySearch: config.directory.search,
    disappearingMessages: config.retention.usersMaySet,
    files: config.files.enabled && missingFileStore(config) === undefined,
    linkPreviews: config.linkPreviews.enabled,
    push: config.push.enabled
  }
  const levels: Partial<Record<string, number>> = featureLevels
  return (Object.keys(isConfigured) as Feature[]).filter(
    name => isConfigured[name] && hasLevel(table, levels[name] ?? oldestLevel)
  )
}
