import { decisiveZone } from '@ringset/routing-table'
import type { Violation } from '../checked-yaml.ts'
import type { ClusterConfig } from '../schema/schema.ts'

/** The zones in which the cluster has nodes. */
export function zonesIn({ nodes }: ClusterConfig): string[] {
  return [...new Set(nodes.map(({ zone }) => zone))]
}

/** The zone in which a set keeps its leader. Undefined unless some node is in that zone. */
export function homeZoneOf(
  { sets = [], nodes }: Pick<ClusterConfig, 'nodes'> & Partial<ClusterConfig>,
  setId: string
): string | undefined {
  const zone = sets.find(({ id }) => id === setId)?.zone
  return zone !== 'default' && nodes.some(node => node.zone === zone) ? zone : undefined
}

/** The ids of the nodes in the home zone of a set. */
export function homeNodesOf(config: ClusterConfig, setId: string): string[] {
  const home = homeZoneOf(config, setId)
  return config.nodes.flatMap(({ id, zone }) => (zone === home ? id : []))
}

/** Whether the zones are data centres: see docs/operate/sites.md. */
export function hasSites(config: ClusterConfig): boolean {
  return config.sets.some(({ id }) => homeZoneOf(config, id) !== undefined)
}

/** Warns that a two-site cluster cannot be placed so that it survives the loss of either site. */
export function twoSitesWarning(config: ClusterConfig): string | undefined {
  const zones = zonesIn(config)
  if (zones.length !== 2 || !hasSites(config)) return undefined
  return `with two sites, the loss of ${zones[0]} or of ${zones[1]} stops the groups that have their majority there. A third vote needs a machine in a third site, with enough disk space for a copy of all messages: see docs/operate/sites.md`
}

/**
 * Warns about groups that would lose their quorum if one zone failed, even though there are enough
 * zones to avoid that.
 */
export function zoneWarnings(config: ClusterConfig): Violation[] {
  const zones = zonesIn(config)
  const groups = new Map<string, { readonly zone: string; readonly node: number }[]>()
  for (const [node, { zone, roles }] of config.nodes.entries()) {
    for (const role of roles) {
      if (role.role !== 'router' && role.role !== 'arbiter') continue
      const name = role.role === 'router' ? `the routers of set ${role.set}` : 'the arbiters'
      groups.set(name, [...(groups.get(name) ?? []), { zone, node }])
    }
  }
  return [...groups].flatMap(([name, replicas]) => {
    const decisive = decisiveZone(
      replicas.map(({ zone }) => zone),
      zones.length
    )
    if (decisive === undefined) return []
    const there = replicas.filter(({ zone }) => zone === decisive)
    const text = `is ${decisive} for ${there.length} of ${name}, ${replicas.length} in all: they lose their majority if that zone fails; spread them over ${zones.join(', ')}`
    return [{ path: ['nodes', there.at(-1)!.node, 'zone'], rule: 'replicas-over-zones', text }]
  })
}
