import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ClusterConfig, DataFolder } from '@ringset/control/config'
import { refuseGoneDirectory } from '@ringset/raft/storage'
import { tableFileName } from './table-cache.ts'

/** Names of the groups in the database. */
export const arbiterGroup = 'arbiter'
export const routerGroup = (set: string): string => `router/${set}`
/** The inverse of `routerGroup`; an empty string for the arbiter group. */
export const setOfGroup = (group: string): string => group.split('/')[1] ?? ''

/** Groups whose only replica is on this node, with their names for messages. */
export function soleGroups(
  { nodes }: Pick<ClusterConfig, 'nodes'>,
  nodeId: string
): Map<string, string> {
  const groupsOf = ({ roles }: ClusterConfig['nodes'][number]): [string, string][] =>
    roles.flatMap((role): [string, string][] => {
      if (role.role === 'router') return [[routerGroup(role.set), `set ${role.set}`]]
      return role.role === 'arbiter' ? [[arbiterGroup, 'the arbiters']] : []
    })
  const elsewhere = new Map(nodes.filter(({ id }) => id !== nodeId).flatMap(groupsOf))
  const here = nodes.filter(({ id }) => id === nodeId).flatMap(groupsOf)
  return new Map(here.filter(([group]) => !elsewhere.has(group)))
}

/**
 * Locates a node's database and determines whether it holds the only copy of any data. Throws
 * DATA_GONE.
 */
export function databasePlace(config: ClusterConfig, nodeId: string, nodeFolder: string) {
  const directory = join(nodeFolder, 'db')
  const sole = soleGroups(config, nodeId)
  // The arbiter group does not count, because `ringset recover` can rebuild it from the nodes'
  // routing tables.
  const isOnlyCopy = [...sole.keys()].some(group => group !== arbiterGroup)
  if (isOnlyCopy) refuseGoneDirectory(directory, existsSync(join(nodeFolder, tableFileName)))
  return { directory, soleGroups: sole, guard: { isOnlyCopy } }
}

/**
 * Runs `start`, unless that would found a second cluster in place of a single server's missing
 * data. In any other cluster, the other nodes detect the loss. Throws DATA_GONE.
 */
export async function foundingOnce(
  { config, nodeId }: { readonly config: ClusterConfig; readonly nodeId: string },
  folder: DataFolder,
  start: () => Promise<void>
): Promise<void> {
  const hasAllGroups = soleGroups(config, nodeId).size > config.sets.length
  if (!hasAllGroups) return await start()
  const hasRun = existsSync(folder.foundedFile)
  refuseGoneDirectory(join(folder.nodeFolder(nodeId), 'db'), hasRun)
  await start()
  if (!hasRun) writeFileSync(folder.foundedFile, '', { mode: 0o600 })
}
