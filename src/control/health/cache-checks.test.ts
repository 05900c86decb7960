import { statusWith } from '@ringset/test/support/control-messages.ts'
import { expect, it } from 'vitest'
import type { ClusterSample } from '../interface/cluster-control.ts'
import { cacheChecks } from './cache-checks.ts'
import { healthOf } from './health.ts'

const mib = 2 ** 20

function findingsFor(
  more: Record<string, number>,
  router = { appends: 100_000, sessions: 60_000 }
) {
  const metrics = {
    storage_cache_bytes: 32 * mib,
    storage_table_bytes: 3_000 * mib,
    storage_found_reads_total: 90_000,
    storage_empty_reads_total: 1_000,
    ...more
  }
  const nodes = [{ id: 'n1', status: statusWith({ metrics, routers: [router] }) }, { id: 'down' }]
  return healthOf({ nodes } as unknown as ClusterSample, cacheChecks).findings
}

it('accepts caches that are large enough', () => {
  expect(findingsFor({})).toEqual([])
})

it('names the memory that would hold the indexes', () => {
  const remedy = expect.stringContaining('at least 256 MiB of memory')
  expect(findingsFor({ storage_evicted_indexes_total: 50_000 })).toMatchObject([
    { level: 'warn', remedy }
  ])
})

it('does not take the first reads after a start for a cache that is too small', () => {
  const warming = { router_uncached_messages_total: 19_000, storage_cache_bytes: 128 * mib }
  const router = { appends: 20_000, sessions: 2_000_000 }
  expect(findingsFor(warming, router)).toEqual([])
})

it('warns of messages outside the cache only if a larger one would help', () => {
  const uncached = { router_uncached_messages_total: 90_000 }
  expect(findingsFor(uncached)).toMatchObject([
    { text: expect.stringContaining('90 %'), remedy: expect.stringContaining('to 128 MiB') }
  ])
  expect(findingsFor({ ...uncached, storage_cache_bytes: 256 * mib })).toEqual([])
  const started = { appends: 100, sessions: 60_000 }
  expect(findingsFor({ router_uncached_messages_total: 100 }, started)).toEqual([])
})
