/** The machines of one data centre. Its name becomes their zone. */
export interface DataCentre {
  readonly name: string
  readonly hosts: readonly string[]
}

/** Orders the hosts round-robin across sites. */
export function interleaved(sites: readonly DataCentre[]): string[] {
  const most = Math.max(...sites.map(({ hosts }) => hosts.length))
  return Array.from({ length: most }, (_, i) => sites.flatMap(({ hosts }) => hosts[i] ?? [])).flat()
}

/** The site in which the set with this index has its leader. */
export function homeOf(zones: readonly string[], setIndex: number): string {
  const names = [...new Set(zones)]
  return names[setIndex % names.length]!
}

/**
 * Returns the indexes of the machines that host a group's replicas. Starting with the home site,
 * every site gets one replica before any site gets a second. Groups with the same home rotate
 * through the machines.
 * @param zones each machine's site.
 */
export function spreadOverSites(zones: readonly string[], groupIndex: number, count: number) {
  const names = [...new Set(zones)]
  const turn = Math.floor(groupIndex / names.length)
  const sites = rotated(names, groupIndex).map(name => {
    const machines = zones.flatMap((zone, i) => (zone === name ? [`${i}`] : []))
    return { name, hosts: rotated(machines, turn) }
  })
  return interleaved(sites).slice(0, count).map(Number)
}

function rotated<T>(items: readonly T[], by: number): T[] {
  const at = by % items.length
  return [...items.slice(at), ...items.slice(0, at)]
}
