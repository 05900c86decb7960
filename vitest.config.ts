import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config'
import { CountReporter } from './test/support/count-reporter.ts'
import { isLongRun } from './test/support/sample.ts'

type Options = TestProjectInlineConfiguration['test']

/** Sufficient for a busy machine. No test waits until this timeout. */
const testTimeout = 30_000
/** The default of `expect.poll` is one second, which a busy machine can exceed. */
const expect = { poll: { timeout: 20_000 } }
const setupFiles = ['test/support/property-seed.ts']
/**
 * Files share their process and its modules, which takes a third less time. A test must therefore
 * undo what it changes in modules and globals, and cannot use `vi.mock`.
 */
const shared = {
  isolate: false,
  env: { COLUMNS: '80' },
  setupFiles
}
/** These tests look for sentences in the output of commands, which must not be wrapped. */
const ofProcesses = { testTimeout: 180_000, hookTimeout: 120_000, env: { COLUMNS: '1000' } }
/** Runs after all other projects, one file at a time. */
const alone = { ...ofProcesses, fileParallelism: false }
/** Cluster tests that fail if a recovery or an answer takes some hundred milliseconds longer. */
const timed = ['test/cluster/failover-time.test.ts', 'test/cluster/logic-client.test.ts']
/** Cluster tests that take too long for `npm test`. The long run has all their cases. */
const slow = 'test/integration/cluster/**/*.test.ts'

function project(name: string, options: Options): TestProjectInlineConfiguration {
  return { test: { name, include: [`test/${name}/**/*.test.ts`], testTimeout, expect, ...options } }
}

/**
 * docs/internals/testing.md describes the projects. `npm test` runs all except `integration` and
 * `long`.
 */
export default defineConfig({
  test: {
    reporters: ['default', new CountReporter()],
    // The default leaves one processor idle.
    maxWorkers: '100%',
    projects: [
      project('unit', { ...shared, include: ['src/**/*.test.ts', 'cmd/**/*.test.ts'] }),
      project('contract', { setupFiles }),
      project('script', shared),
      // The simulation allocates many short-lived objects.
      project('scenario', {
        ...shared,
        testTimeout: 120_000,
        execArgv: ['--max-semi-space-size=64']
      }),
      project('tidy', shared),
      // A cluster has nine processes, so the number of workers does not grow with the processors.
      project('cluster', {
        ...ofProcesses,
        exclude: timed,
        maxWorkers: 2,
        sequence: { groupOrder: 1 }
      }),
      project('timed', { ...alone, include: timed }),
      project('integration', { ...alone, exclude: isLongRun ? [slow] : [] }),
      ...(isLongRun
        ? [project('long', { ...alone, include: ['test/long/**/*.test.ts', slow] })]
        : [])
    ]
  }
})
