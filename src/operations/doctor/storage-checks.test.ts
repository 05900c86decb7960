import type { ClusterSample } from '@ringset/server/services/control/cluster-control.ts'
import { statusWith } from '@ringset/test/support/control-messages.ts'
import { expect, it } from 'vitest'
import { examineCluster } from './cluster-checks.ts'
import { ok, withoutContradictions } from './finding.ts'
import { storageChecks } from './storage-checks.ts'

const mib = 2 ** 20

function findingsFor(
  more: Record<string, number>,
  router = { appends: 100_000, sessions: 60_000 }
) {
  const metrics = {
    storage_cache_bytes: 32 * mib,
    storage_table_bytes: 3_000 * mib,
    storage_written_bytes_total: 100 * mib,
    storage_compacted_bytes_total: 250 * mib,
    storage_found_reads_total: 90_000,
    storage_empty_reads_total: 1_000,
    ...more
  }
  const nodes = [{ id: 'n1', status: statusWith({ metrics, routers: [router] }) }, { id: 'down' }]
  return storageChecks({ nodes } as unknown as ClusterSample)
}

it('reports compactions and reads', () => {
  const text = expect.stringMatching(/250 MiB for 100 MiB of writes, and 90000 of 91000 reads/)
  expect(findingsFor({})).toMatchObject([{ check: 'storage', level: 'ok', text }])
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
  expect(findingsFor(warming, router)).toMatchObject([{ level: 'ok' }])
})

it('warns of messages outside the cache only if a larger one would help', () => {
  const uncached = { router_uncached_messages_total: 90_000 }
  expect(findingsFor(uncached)).toMatchObject([
    { text: expect.stringContaining('90 %'), remedy: expect.stringContaining('to 128 MiB') }
  ])
  expect(findingsFor({ ...uncached, storage_cache_bytes: 256 * mib })).toMatchObject([
    { level: 'ok' }
  ])
  const started = { appends: 100, sessions: 60_000 }
  expect(findingsFor({ router_uncached_messages_total: 100 }, started)).toMatchObject([
    { level: 'ok' }
  ])
})

function forecastFor(metricsByNode: Record<string, Record<string, number>>) {
  const nodes = Object.entries(metricsByNode).map(([id, metrics]) => {
    return { id, status: statusWith({ metrics }) }
  })
  const sample = { nodes: [...nodes, { id: 'down' }] } as unknown as ClusterSample
  return examineCluster(sample, { config: undefined, issued: undefined }).filter(
    ({ check }) => check === 'disk-forecast'
  )
}

const fullIn = (days: number, diskId: number) => ({
  disk_id: diskId,
  disk_growth_bytes_per_day: 800 * mib,
  disk_full_in_ms: days * 86_400_000
})

it('warns once of each disk that is full within 30 days, with the remedy', () => {
  const findings = forecastFor({
    m1: fullIn(31, 1),
    m2: fullIn(19.2, 2),
    m3: { disk_id: 3 },
    'm3-s1': fullIn(0.5, 3),
    'm3-s2': fullIn(0.6, 3),
    m4: { ...fullIn(0, 4), disk_nearly_full: 1 }
  })
  expect(findings.map(({ level, text }) => `${level} ${text}`)).toEqual([
    'warn the disk of m3 and 2 other nodes is full in less than a day: it grows by 800 MiB a day',
    'warn the disk of m2 is full in about 19 days: it grows by 800 MiB a day'
  ])
  expect(findings[1]!.remedy).toMatch(/retention.*enlarge the disk.*add a set/)
  expect(withoutContradictions([ok('node-disks', 'enough'), ...findings])).toEqual(findings)
})

it('otherwise names the disk that is full first, or says that it is too early', () => {
  expect(forecastFor({ m1: fullIn(300, 1), m2: fullIn(200, 2) })).toEqual([
    ok('disk-forecast', 'the disk of m2 is full in about 200 days')
  ])
  expect(forecastFor({ m1: { disk_id: 1 } })).toEqual([
    ok('disk-forecast', 'the disk of m1 is still being measured (takes six days)')
  ])
  expect(forecastFor({ older: {} })).toEqual([])
})
