import {
  type ClusterConfig,
  homeZoneOf,
  type NodeConfig,
  type RoleConfigOf,
  zonesIn
} from '@ringset/control/config'
import type { BalanceSettings } from '@ringset/transfer'

/** The inputs of the entry points' gateway selection that a gateway follows when it rebalances. */
export function balanceSettings(
  config: ClusterConfig,
  { zone }: NodeConfig,
  { set, pool, weight }: RoleConfigOf<'transfer'>
): BalanceSettings {
  const { networks, countries } = config.entry
  return {
    isEnabled: config.cluster.rebalanceConnections,
    traits: { pool, zone, weight },
    homeZone: homeZoneOf(config, set),
    hasClientZones: [...networks, ...countries].some(place => zonesIn(config).includes(place.zone))
  }
}
