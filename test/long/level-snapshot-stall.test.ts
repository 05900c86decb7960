import { afterAll, it } from 'vitest'
import { TestFolder } from '../contract/level-harness.ts'
import { benchmark } from '../support/benchmark.ts'
import { measureSnapshotStall } from '../support/snapshot-stall.ts'

const folder = new TestFolder()
afterAll(() => folder.remove())

it('a snapshot is built, streamed and installed in small pieces', async () => {
  const { busyMs } = await measureSnapshotStall(folder.sub(), 30_000)
  // About 10 ms for all three replicas. An unchunked snapshot would take ten times as long.
  benchmark('ms of CPU time in one turn of the event loop', busyMs, 60)
}, 60_000)
