import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type LoopStats, measureIdleLoop, measureSnapshotStall } from './snapshot-stall.ts'

/**
 * Measures how long the event loop is blocked while a snapshot is created, sent and installed: `npx
 * tsx test/support/measure-snapshot-stall.ts [rows]`. A million rows take two minutes. It first
 * measures an idle loop, whose delays are due to the machine.
 */
function tell(what: string, { maxMs, p99Ms, busyMs }: LoopStats): void {
  const [late, p99, busy] = [maxMs, p99Ms, busyMs].map(ms => `${ms.toFixed(1)} ms`)
  console.log(
    `${what}: event loop late by at most ${late}, p99 ${p99}; busiest turn ${busy} of CPU time`
  )
}

const rows = Number(process.argv[2] ?? 1_000_000)
const folder = mkdtempSync(join(tmpdir(), 'ringset-stall-'))
try {
  tell('idle loop, 20 s', await measureIdleLoop(20_000))
  const stats = await measureSnapshotStall(folder, rows)
  tell(`${rows} rows in ${(stats.tookMs / 1_000).toFixed(1)} s`, stats)
} finally {
  rmSync(folder, { recursive: true, force: true })
}
