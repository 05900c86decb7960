import { join } from 'node:path'
import { runSoak } from '@ringset/verify/bench'
import { expect, it, onTestFinished, vi } from 'vitest'

// The soak itself takes an hour, and has its own nightly job.
it('a short soak reports a leak of 100 bytes per connection, and one per request', async ({
  signal
}) => {
  const leaks = join(import.meta.dirname, '../support/planted-leaks.cjs')
  vi.stubEnv('NODE_OPTIONS', `--require ${JSON.stringify(leaks)}`)
  onTestFinished(() => void vi.unstubAllEnvs())
  const { undecided } = await runSoak({ durationMs: 15 * 60_000, signal, onProgress() {} })
  expect(undecided).toContainEqual(expect.stringContaining('leakedByConnections grew'))
  expect(undecided).toContainEqual(expect.stringContaining('leakedByRequests grew'))
}, 1_800_000)
