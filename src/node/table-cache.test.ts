import { readFileSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { silentLog } from '@ringset/base'
import { constant } from '@ringset/net'
import { oldestLevel } from '@ringset/routing-table'
import { createTableKeeper, encodeTable, peekTable } from '@ringset/routing-table/codec'
import { sampleTable } from '@ringset/test/support/sample-table.ts'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { TableCache } from './table-cache.ts'

const secret = constant([Buffer.alloc(32, 1)])
const tableOf = (epoch: number): Buffer =>
  encodeTable({ ...sampleTable(2), level: oldestLevel, epoch })

describe('the table on disk', () => {
  let folder = ''
  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'ringset-table-'))
  })
  afterEach(() => rm(folder, { recursive: true }))

  it('is written immediately, then at an interval, and finally the newest one', async () => {
    const path = join(folder, 'table.bin')
    const keeper = createTableKeeper()
    const cache = new TableCache(path, secret, keeper, silentLog)
    const epochOnDisk = (): number => peekTable(readFileSync(path).subarray(32)).epoch
    const startedAtMs = performance.now()
    const seen = new Set<number>()
    expect(keeper.adopt(tableOf(1))).toBe('adopted')
    await expect.poll(epochOnDisk).toBe(1)
    for (let epoch = 2; epoch <= 50; epoch++) {
      keeper.adopt(tableOf(epoch))
      // Wait for about the duration of one write.
      await writeFile(join(folder, 'other'), tableOf(epoch))
      seen.add(epochOnDisk())
    }
    expect(seen.size).toBeLessThanOrEqual(1 + (performance.now() - startedAtMs) / 1_000)
    await cache.close()
    expect(epochOnDisk()).toBe(50)

    const next = createTableKeeper()
    const again = new TableCache(path, secret, next, silentLog)
    expect(next.view().epoch).toBe(50)
    await again.close()
  })
  it('is ignored when it belongs to another cluster', async () => {
    const path = join(folder, 'table.bin')
    const elsewhere = createTableKeeper()
    const theirs = new TableCache(path, constant([Buffer.alloc(32, 2)]), elsewhere, silentLog)
    elsewhere.adopt(
      encodeTable({ ...sampleTable(2), level: oldestLevel, clusterId: 'aaaaaaaaaaaa', epoch: 9 })
    )
    await theirs.close()

    const keeper = createTableKeeper()
    const cache = new TableCache(path, secret, keeper, silentLog)
    expect(keeper.view().epoch).toBe(0)
    expect(keeper.adopt(tableOf(1))).toBe('adopted')
    await cache.close()
  })
})
