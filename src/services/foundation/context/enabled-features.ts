import {
  allowsDirectorySearch,
  type ClusterConfig,
  missingFileStore
} from '@ringset/control/config'
import type { Feature } from '@ringset/protocol/features'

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
