import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { silentLog, timeUnits } from '@ringset/base'
import { dataFolder } from '@ringset/control/config'
import { expect, it, onTestFinished } from 'vitest'
import { DiskForecast, type DiskForecastOptions } from './disk-forecast.ts'

/** A disk with 1,000 bytes above its reserve. Each of its nodes adds 10 bytes a day. */
function diskWith(...nodeIds: string[]) {
  const folder = dataFolder(mkdtempSync(join(tmpdir(), 'ringset-forecast-')))
  onTestFinished(() => rmSync(folder.root, { recursive: true }))
  const retention: DiskForecastOptions['config']['retention'] = { maxAgeMs: 0, tenants: [] }
  const now = { day: 0, hour: 0, passingBytes: 0 }
  const wallMs = () => now.day * timeUnits.d + now.hour * timeUnits.h
  const space = () => {
    const usedBytes = 10 * nodeIds.length * now.day + now.passingBytes
    return { usedBytes, spareBytes: 1_000 - usedBytes }
  }
  const start = (nodeId: string): DiskForecast => {
    mkdirSync(folder.nodeFolder(nodeId), { recursive: true })
    const config = {
      retention,
      storage: { reserveBytes: 100 },
      files: { reserveBytes: 400, s3: {} }
    }
    return new DiskForecast({ folder, nodeId, config, log: silentLog, wallMs, space })
  }
  const nodes = nodeIds.map(start)
  async function checkAt(day: number, hour = 0, passingBytes = 0): Promise<void> {
    Object.assign(now, { day, hour, passingBytes })
    for (const node of nodes) await node.check(() => 10 * day)
  }
  return { folder, retention, nodes, start, checkAt }
}

it('keeps its samples through a restart, and begins again after damage', async () => {
  const { folder, nodes, start, checkAt } = diskWith('m1')
  for (let day = 0; day < 5; day++) await checkAt(day)
  expect(Object.keys(nodes[0]!.metrics())).toEqual(['disk_id'])
  nodes[0] = start('m1')
  await checkAt(5)
  expect(nodes[0].metrics()).toMatchObject({
    disk_growth_bytes_per_day: 10,
    disk_full_in_ms: 95 * timeUnits.d
  })
  writeFileSync(folder.diskHistoryFile('m1'), '{"samples":')
  nodes[0] = start('m1')
  await checkAt(6)
  expect(nodes[0].current).toMatchObject({ diskName: 'm1', fullInMs: undefined })
})

it('counts to the reserve for uploads if the files are on the disk', async () => {
  const { folder, nodes, checkAt } = diskWith('m1')
  mkdirSync(folder.filesFolder)
  for (let day = 0; day <= 5; day++) await checkAt(day)
  expect(nodes[0]!.current!.fullInMs).toBe(65 * timeUnits.d)
})

it('ignores space that is used for only a part of each day', async () => {
  const { nodes, checkAt } = diskWith('m1')
  for (let day = 0; day < 8; day++) {
    for (const hour of [0, 6, 12]) await checkAt(day, hour, hour === 6 ? 0 : 50 * day)
  }
  expect(nodes[0]!.current).toMatchObject({ growthBytesPerDay: 10 })
})

it('remembers enough days to recognize a monthly cleanup', async () => {
  const { nodes, checkAt } = diskWith('m1')
  for (let day = 0; day < 90; day++) await checkAt(day, 0, -300 * Math.floor(day / 30))
  expect(nodes[0]!.current).toMatchObject({ growthBytesPerDay: 0, fullInMs: undefined })
})

it('nodes that share a disk give it one name, and know what retention frees of each', async () => {
  const { nodes, retention, checkAt } = diskWith('m2-s1', 'm2')
  for (let day = 0; day <= 20; day++) await checkAt(day)
  const shared = { diskId: nodes[0]!.current!.diskId, diskName: 'm2', fullInMs: 30 * timeUnits.d }
  expect(nodes.map(node => node.current)).toMatchObject([shared, shared])
  retention.maxAgeMs = 45 * timeUnits.d
  expect(nodes.map(node => node.current!.fullInMs)).toEqual([undefined, undefined])
  retention.tenants.push({ tenant: 'acme', maxAgeMs: 0, maxCount: 0 })
  expect(nodes.map(node => node.current)).toMatchObject([shared, shared])
})
