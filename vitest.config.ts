import { createHash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { defaultExclude, defineConfig, type TestProjectInlineConfiguration } from 'vitest/config'
import { CountReporter } from './test/support/count-reporter.ts'
import { hangTimeoutMs } from './test/support/hang-timeout.ts'
import { slowIntegration } from './test/support/long-runs.ts'
import { DurationReporter } from './test/support/runner/duration-reporter.ts'
import { DurationSequencer } from './test/support/runner/duration-sequencer.ts'
import { SummaryReporter } from './test/support/runner/summary-reporter.ts'
import { isLongRun } from './test/support/sample.ts'

type Options = TestProjectInlineConfiguration['test']

/** Sufficient for a busy machine. No test waits until this timeout. */
const testTimeout = isLongRun ? 300_000 : 30_000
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
  ]
}
/** These tests look for sentences in the output of commands, which must not be wrapped. */
const ofProcesses = {
  isolate: false,
  globalSetup: '.tools/proxy/install.ts',
  setupFiles: ['test/support/registered-features.ts'],
  testTimeout: hangTimeoutMs(180_000),
  hookTimeout: hangTimeoutMs(120_000),
  env: { COLUMNS: '1000' }
}

/** The number of files that run real clusters at the same time. A benchmark runs alone. */
const processWorkers = process.env.RINGSET_RUN === 'bench' ? 1 : 2

/** Their nodes have a low priority, so no other test runs beside them. */
const soloDrills = ['test/integration/cluster/chaos.test.ts']

/** The media tests run as root, and must not leave root's files in the clone. */
const isAsRoot = Boolean(process.env.RINGSET_MEDIA)

/** A feature keeps its integration tests in its folder. */
const featureIntegration = 'src/features/**/*.integration.test.ts'

/** `npm test` and `npm run test:unit` leave out the slow files, and print only a summary. */
const isQuick = Boolean(process.env.RINGSET_QUICK)
const slowFiles = ['**/*.slow.test.ts']
const exclude = [...defaultExclude, featureIntegration, ...(isQuick ? slowFiles : [])]

/**
 * These tests only compute, so they may run at any speed. `.ci/run` gives them the CPU time in
 * which the integration tests wait: RINGSET_PURE is `none` in its first run, and `only` in that
 * one.
 */
const pureFiles = [
  'src/core/{protocol,raft,roles}/**/*.test.ts',
  'test/{script,scenario}/**/*.test.ts'
]
const pureOptions: Record<string, Options> = {
  none: { exclude: [...exclude, ...pureFiles] },
  only: { include: pureFiles, maxWorkers: 2, testTimeout: 1_200_000, hookTimeout: 1_200_000 }
}

/**
 * The projects that Vite compiles share their modules. These contain resolved import paths, so the
 * cache is valid only for the same package manifests, which Vitest does not check.
 */
function moduleCachePath(): string {
  const root = import.meta.dirname
  const packages = readdirSync(join(root, 'src')).filter(name => !name.startsWith('.'))
  const hash = createHash('sha256')
  for (const folder of ['cmd', 'test', ...packages.map(name => `src/${name}`)]) {
    hash.update(readFileSync(join(root, folder, 'package.json')))
  }
  return join(root, 'node_modules/.cache/vitest', hash.digest('hex'))
}

function project(name: string, options: Options): TestProjectInlineConfiguration {
  const include = [`test/${name}/**/*.test.ts`]
  return { test: { name, include, exclude, testTimeout, expect, ...options } }
}

/**
 * The tests that need no other programs. They are one project, because each project starts new
 * workers, which import and optimize the sources again.
 */
function nodeOnlyProject(): TestProjectInlineConfiguration {
  return project('node', {
    ...shared,
    include: [
      '{src,cmd}/**/*.test.ts',
      'test/{cluster,compare,contract,mutants,scenario,script,support,tidy}/**/*.test.ts'
    ],
    setupFiles: [...setupFiles, 'test/support/cheap-scrypt.ts'],
    testTimeout: isLongRun ? 1_200_000 : ofProcesses.testTimeout,
    hookTimeout: ofProcesses.hookTimeout,
    ...pureOptions[process.env.RINGSET_PURE ?? '']
  })
}

function longProjects(): TestProjectInlineConfiguration[] {
  // Browsers encode sound and video in real time, which a longer timeout cannot slow down.
  const media = 'test/long/media.test.ts'
  return [
    project('long', { ...ofProcesses, exclude: [...exclude, media] }),
    project('long-alone', { ...ofProcesses, include: [media], sequence: { groupOrder: 3 } })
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
      // test/long/run.ts records the durations of the gate.
      ...(isLongRun || isAsRoot ? [] : [new DurationReporter('ci')]),
      new CountReporter()
    ],
    sequence: { sequencer: DurationSequencer },
    globalSetup: 'test/support/run-folder.ts',
    experimental: {
      fsModuleCache: !isAsRoot,
      fsModuleCachePath: moduleCachePath()
    },
    // Many tests wait for timers or other processes.
    maxWorkers: isLongRun ? processWorkers : Math.min(availableParallelism() + 1, 8),
    projects: [
      nodeOnlyProject(),
      project('integration', {
        ...ofProcesses,
        maxWorkers: processWorkers,
        include: ['test/integration/**/*.test.ts', featureIntegration],
        exclude: [...soloDrills, ...(isLongRun ? [] : slowIntegration)],
        sequence: { groupOrder: 1 }
      }),
      project('integration-alone', {
        ...ofProcesses,
        include: soloDrills,
        sequence: { groupOrder: 2 }
      }),
      // test/long/media.test.ts runs it in a network namespace.
      ...(process.env.RINGSET_MEDIA ? [project('media', ofProcesses)] : []),
      ...(isLongRun ? longProjects() : [])
    ]
  }
})
