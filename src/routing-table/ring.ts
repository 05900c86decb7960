import { RingsetError } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import HashRing from 'hashring'
import type { SetEntry } from './table.ts'

/** The fields of a set that determine its place in the ring; see `SetEntry`. */
export type RingSet = Pick<SetEntry, 'id' | 'weight'>

/**
 * The number of virtual nodes for a set with weight 1. hashring places four points for each. With
 * 400 points, the shares differ by about 10 % from the ideal.
 */
const virtualNodes = 100

/**
 * Caches recent `targetOwners` results, because each slot needs an MD5 hash and one command plans
 * several times.
 */
const recent = new Map<string, readonly string[]>()
const recentMax = 4

/**
 * Returns each slot's target set, indexed by slot, using a weighted consistent-hash ring with
 * ketama points. The points of a set depend only on its id and weight. A new set therefore receives
 * its share of the slots, and no other slots move. The order of `sets` does not matter. Used only
 * for planning; requests are routed by the table. Throws CONFIG_INVALID without sets.
 */
export function targetOwners(slotCount: number, sets: readonly RingSet[]): string[] {
  if (sets.length === 0) throw new RingsetError('CONFIG_INVALID', 'a ring needs at least one set')
  const sorted = [...sets].sort((a, b) => (a.id < b.id ? -1 : 1))
  const key = JSON.stringify([slotCount, sorted.map(({ id, weight }) => [id, weight])])
  if (recent.size >= recentMax && !recent.has(key)) recent.clear()
  return [...getOrInsert(recent, key, () => ownersInRing(slotCount, sorted))]
}

function ownersInRing(slotCount: number, sorted: readonly RingSet[]): string[] {
  const servers: Record<string, { vnodes: number }> = {}
  for (const set of sorted) {
    // Prefix the id, or ids such as "7" would be sorted as array indexes. The separator is a slash
    // because a colon would be parsed as introducing a port.
    servers[`set/${set.id}`] = { vnodes: Math.max(1, Math.round(set.weight * virtualNodes)) }
  }
  // With no default count, hashring uses each server's own count. Its weight option is unsuitable,
  // because a weight would change the points of all servers.
  const ring = new HashRing(servers, 'md5', { 'vnode count': 0, 'max cache size': 1 })
  const owners: string[] = []
  for (let slot = 0; slot < slotCount; slot++) {
    owners.push(ring.get(`slot/${slot}`)!.slice('set/'.length))
  }
  return owners
}
