import { defineConfig } from 'vitest/config'
import { CountReporter } from './test/support/count-reporter.ts'

/** Sufficient for a busy machine. No test waits until this timeout. */
const testTimeout = 30_000
/**
 * Files share their process and its modules, which takes a third less time. A test must therefore
 * undo what it changes in modules and globals, and cannot use `vi.mock`.
 */
const isolate = false
const ofProcesses = { testTimeout: 180_000, hookTimeout: 60_000, fileParallelism: false }

/** docs/testing.md describes the projects. `npm test` runs all except `integration` and `long`. */
export default defineConfig({
  test: {
    reporters: ['default', new CountReporter()],
    // The default leaves one processor idle. Tests with real processes run one file at a time.
    maxWorkers: '100%',
    projects: [
      {
        test: {
          name: 'unit',
          include: ['src/**/*.test.ts', 'cmd/**/*.test.ts'],
          testTimeout,
          isolate
        }
      },
      { test: { name: 'contract', include: ['test/contract/**/*.test.ts'], testTimeout } },
      { test: { name: 'script', include: ['test/script/**/*.test.ts'], testTimeout, isolate } },
      {
        test: {
          name: 'scenario',
          include: ['test/scenario/**/*.test.ts'],
          testTimeout: 120_000,
          // The simulation allocates many short-lived objects.
          execArgv: ['--max-semi-space-size=64']
        }
      },
      { test: { name: 'tidy', include: ['test/tidy/**/*.test.ts'], testTimeout, isolate } },
      { test: { name: 'cluster', include: ['test/cluster/**/*.test.ts'], ...ofProcesses } },
      { test: { name: 'integration', include: ['test/integration/**/*.test.ts'], ...ofProcesses } },
      ...(process.env.RINGSET_LONG === undefined
        ? []
        : [{ test: { name: 'long', include: ['test/long/**/*.test.ts'], ...ofProcesses } }])
    ]
  }
})
