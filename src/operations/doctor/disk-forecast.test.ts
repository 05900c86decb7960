import type { ClusterSample } from '@ringset/control/interface'
import { statusWith } from '@ringset/test/support/control-messages.ts'
import { expect, it } from 'vitest'
import { examineCluster } from './cluster-checks.ts'
import { ok } from './finding.ts'

const mib = 2 ** 20

function forecastFor(metricsByNode: Record<string, Record<string, number>>) {
  const nodes = Object.entries(metricsByNode).map(([id, metrics]) => {
    return { id, controlAddress: '', status: statusWith({ metrics }) }
  })
  const sample = {
    nodes: [...nodes, { id: 'down', controlAddress: '' }]
  } as unknown as ClusterSample
  return examineCluster(sample, { config: undefined, issued: undefined }).filter(
    ({ check, text }) => check === 'disks' && text.startsWith('the disk of')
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
})

it('otherwise names the disk that is full first, or says that it is too early', () => {
  expect(forecastFor({ m1: fullIn(300, 1), m2: fullIn(200, 2) })).toEqual([
    ok('disks', 'the disk of m2 is full in about 200 days')
  ])
  expect(forecastFor({ m1: { disk_id: 1 } })).toEqual([
    ok('disks', 'the disk of m1 is still being measured (takes six days)')
  ])
  expect(forecastFor({ older: {} })).toEqual([])
})
