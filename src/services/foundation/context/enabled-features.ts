import { missingFileStore } from '@ringset/control/config/rules/file-rules.ts'
import { allowsDirectorySearch } from '@ringset/control/config/schema/permissions-schema.ts'
import type { ClusterConfig } from '@ringset/control/config/schema/schema.ts'
import type { Feature } from '@ringset/protocol/records/profile.ts'

type Switches = Partial<Record<Feature, boolean>>

/** The enabled features, as reported to clients. */
export function enabledFeatures(
  config: ClusterConfig,
  features: readonly { offers?(config: ClusterConfig): Switches }[]
): Feature[] {
  const isConfigured: Switches = {
    directorySearch: allowsDirectorySearch(config),
    disappearingMessages: config.retention.usersMaySet,
    files: config.files.enabled && missingFileStore(config) === undefined
  }
  for (const feature of features) Object.assign(isConfigured, feature.offers?.(config))
  return (Object.keys(isConfigured).sort() as Feature[]).filter(name => isConfigured[name])
}
