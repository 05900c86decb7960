import { availableParallelism } from 'node:os'
import { defaultExclude, defineConfig, type TestProjectInlineConfiguration } from 'vitest/config'
import { CountReporter } from './test/support/count-reporter.ts'
import { hangTimeoutMs } from './test/support/hang-timeout.ts'
import { slowIntegration } from './test/support/long-runs.ts'
import { DurationReporter } from './test/support/runner/duration-reporter.ts'
import { DurationSequencer } from './test/support/runner/duration-sequencer.ts'
import { SummaryReporter } from './test/support/runner/summary-reporter.ts'
import { isLongRun } from './test/support/sample.ts'

type Options = TestProjectInlineConfiguration['test']

/** The default of `expect.poll` is one second, which a busy machine can exceed. */
const expect = { poll: { timeout: hangTimeoutMs(20_000) } }
const setupFiles = ['test/support/runner/file-setup.ts']
/**
 * Files share their process and its modules, which takes a third less time. A test must therefore
 * undo what it changes in modules and globals, and cannot use `vi.mock`.
 */
const shared = {
  isolate: false,
  setupFiles,
  experimental: { viteModuleRunner: false, nodeLoader: false },
  execArgv: [
    `--import=${new URL('test/support/runner/register.mjs', import.meta.url)}`,
    // The simulation allocates many short-lived objects.
    '--max-semi-space-size=64'
  ],
  // Sufficient for a busy machine. No test waits until these timeouts.
  testTimeout: hangTimeoutMs(180_000),
  hookTimeout: hangTimeoutMs(120_000),
  expect
}
/** These projects refuse to start without the development tools. */
const withTools = { globalSetup: '.tools/proxy/installed.ts' }

/**
 * The number of files that run real clusters at the same time. A benchmark runs alone. The gate's
 * clusters often wait for timers, so two would leave the cores idle.
 */
const processWorkers = { bench: 1, gate: 3 }[process.env.RINGSET_RUN ?? ''] ?? 2

/** Their nodes have a low priority, so no other test runs beside them. */
const soloDrills = ['test/integration/cluster/chaos.test.ts']

/** The media tests run as root, and must not leave root's files in the clone. */
const isAsRoot = Boolean(process.env.RINGSET_MEDIA)

/** A feature keeps its integration tests in its folder. */
const featureIntegration = 'src/features/**/*.integration.test.ts'

/** `npm test` and `test:integration` leave out slow files, and print a summary. */
const isQuick = Boolean(process.env.RINGSET_QUICK)
const slowFiles = ['**/*.slow.test.ts']
const exclude = [...defaultExclude, featureIntegration, ...(isQuick ? slowFiles : [])]

const nodeFolders = [
  '{src,cmd}/**/',
  'test/{cluster,compare,contract,mutants,scenario,support,tidy}/**/'
]
/** These tests only compute, so they may run at any speed. */
const pureFolders = [
  'src/{arbiter,logic,protocol,route-client,router,routing-table,transfer}/**/',
  'src/raft/{,comparison/,lineage/,replica/,testing/}',
  'test/scenario/**/'
]
const slowIn = (folders: string[]): string[] => folders.map(folder => `${folder}*.slow.test.ts`)

/**
 * After `npm test`, `.ci/run` runs the slow files in two parts, which RINGSET_SLOW selects. The
 * pure ones get the CPU time in which the integration tests wait.
 */
const slowParts: Record<string, Options> = {
  timed: { include: slowIn(nodeFolders), exclude: [...exclude, ...slowIn(pureFolders)] },
  pure: {
    include: slowIn(pureFolders),
    maxWorkers: 2,
    testTimeout: 1_200_000,
    hookTimeout: 1_200_000
  }
}

/** test/long/run.ts records the gate's durations. Those in idle CPU time would mean nothing. */
const recordsDurations = !isLongRun && !isAsRoot && process.env.RINGSET_SLOW !== 'pure'

function project(name: string, options: Options): TestProjectInlineConfiguration {
  const include = [`test/${name}/**/*.test.ts`]
  return { test: { ...shared, name, include, exclude, ...options } }
}

/**
 * The tests that need no other programs. They are one project, because each project starts new
 * workers, which import and optimize the sources again.
 */
function nodeOnlyProject(): TestProjectInlineConfiguration {
  return project('node', {
    include: nodeFolders.map(folder => `${folder}*.test.ts`),
    setupFiles: [...setupFiles, 'test/support/cheap-scrypt.ts'],
    ...(isLongRun ? { testTimeout: 1_200_000 } : {}),
    ...slowParts[process.env.RINGSET_SLOW ?? '']
  })
}

function longProjects(): TestProjectInlineConfiguration[] {
  // A longer timeout does not help these on a busy machine. Browsers encode media in real time, and
  // the others require nine processes to answer every request within the product's deadlines.
  const alone = ['media', 'slot-move', 'upgrade'].map(name => `test/long/${name}.test.ts`)
  const sequence = { groupOrder: 3 }
  return [
    project('long', { ...withTools, exclude: [...exclude, ...alone] }),
    project('long-alone', { ...withTools, include: alone, maxWorkers: 1, sequence })
  ]
}

/**
 * docs/internals/testing.md describes the projects. `npm run test:full` runs all except
 * `integration` and `long`.
 */
export default defineConfig({
  test: {
    reporters: [
      isQuick ? new SummaryReporter() : 'default',
      ...(recordsDurations ? [new DurationReporter('ci')] : []),
      new CountReporter()
    ],
    sequence: { sequencer: DurationSequencer },
    globalSetup: 'test/support/run-folder.ts',
    // Many tests wait for timers or other processes.
    maxWorkers: isLongRun ? processWorkers : Math.min(availableParallelism() + 1, 8),
    projects: [
      nodeOnlyProject(),
      project('integration', {
        ...withTools,
        maxWorkers: processWorkers,
        include: ['test/integration/**/*.test.ts', featureIntegration],
        exclude: [...soloDrills, ...(isQuick ? slowIntegration : [])],
        // In a long run, all projects have the same number of workers, and so can share them.
        sequence: { groupOrder: isLongRun ? 0 : 1 }
      }),
      project('integration-alone', {
        ...withTools,
        include: soloDrills,
        exclude: [...exclude, ...(isQuick ? slowIntegration : [])],
        sequence: { groupOrder: 2 }
      }),
      // test/long/media.test.ts runs it in a network namespace.
      ...(process.env.RINGSET_MEDIA ? [project('media', withTools)] : []),
      ...(isLongRun ? longProjects() : [])
    ]
  }
})
