import { expect, it } from 'vitest'
import { filesOfRun } from '../support/long-runs.ts'

const runs = ['gate', 'checkers', 'explore', 'bench'].map(kind => ({
  kind,
  files: filesOfRun(kind)
}))

it.each([
  ['test/long/crash.test.ts', ['gate']],
  ['test/long/soak.test.ts', ['checkers']],
  ['test/long/outages.test.ts', ['gate', 'bench']],
  ['test/long/failover-time.test.ts', ['gate', 'bench']],
  ['test/long/work-counts.test.ts', ['bench']],
  ['test/integration/lost-server.test.ts', ['gate']],
  // A helper reads the seed.
  ['test/integration/conformance/conformance.test.ts', ['gate', 'explore']],
  ['src/base/bytes.test.ts', ['explore']],
  ['src/control/interface/watch-streams.test.ts', ['bench']],
  ['test/tidy/workflows.test.ts', []]
])('%s belongs to the long runs %j', (file, kinds) => {
  expect(runs.filter(({ files }) => files.includes(file)).map(({ kind }) => kind)).toEqual(kinds)
})
