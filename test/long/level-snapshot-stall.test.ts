import { afterAll, expect, it } from 'vitest'
import { TestFolder } from '../contract/level-harness.ts'
import { measureSnapshotStall } from '../support/snapshot-stall.ts'

const folder = new TestFolder()
afterAll(() => folder.remove())

it('a snapshot is built, streamed and installed in small pieces', async () => {
  const { busyMs } = await measureSnapshotStall(folder.sub(), 30_000)
  // About 10 ms for all three replicas. An unchunked snapshot would take ten times as long.
  expect(busyMs).toBeLessThan(60)
}, 60_000)
