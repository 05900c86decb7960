import type { ClusterConfig } from '@ringset/control/config'
import { expect, it } from 'vitest'
import { shareMemory } from './memory.ts'

const mib = 2 ** 20

/** Returns the first node's memory shares, in a cluster with a router on each of these hosts. */
function sharesOf(hosts: string[], memoryMib: number, cacheMib = 0, heapMib = 4_096) {
  const routers = hosts.map(host => ({ host, roles: [{ role: 'router' }] }))
  const nodes = [...routers, { host: hosts[0], roles: [{ role: 'arbiter' }] }]
  const config = { nodes, storage: { cacheBytes: cacheMib * mib } } as unknown as ClusterConfig
  const limits = { memoryBytes: memoryMib * mib, heapBytes: heapMib * mib }
  return shareMemory(config, config.nodes[0]!, limits)
}

it.each([
  ['an eighth of the memory', sharesOf(['a', 'b'], 1_024), 128],
  ['shared by the routers of a machine', sharesOf(['localhost', '127.0.0.1', 'b'], 4_096), 256],
  ['at most 512 MiB', sharesOf(['a'], 65_536), 512],
  ['at least 32 MiB', sharesOf(['a', 'a', 'a'], 256), 32],
  ['at most a quarter of the heap', sharesOf(['a'], 65_536, 0, 400), 100],
  ['replaced by the setting', sharesOf(['a'], 1_024, 700), 700]
])('the default cache is %s', (_, { cacheBytes }, expectedMib) => {
  expect(cacheBytes / mib).toBe(expectedMib)
})

it.each([128, 300, 2_048])('the shares of a cache of %i MiB add up to it', cacheMib => {
  const { database, rowCacheBytes } = sharesOf(['a'], 0, cacheMib)
  const { writeBufferBytes, indexCacheBytes, tailLimitBytes } = database
  const sum = rowCacheBytes + writeBufferBytes + indexCacheBytes + tailLimitBytes
  expect(sum).toBe(cacheMib * mib)
})

it('the indexes of a large database may take a quarter of the memory', () => {
  expect(sharesOf(['a'], 512).database.indexCacheBytes).toBe(128 * mib)
  expect(sharesOf(['a', 'a'], 4_096, 32).database.indexCacheBytes).toBe(512 * mib)
})
