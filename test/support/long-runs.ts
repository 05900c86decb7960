/* Selects the test files of the long runs that docs/internals/testing.md describes. */

import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { readText, root, writtenFiles } from '../tidy/files.ts'

/**
 * Each takes long, and combines mechanisms that have faster tests of their own. The gate runs them
 * instead of `npm run test:integration`, which keeps `.ci/run` short.
 */
export const slowIntegration = [
  ...[
    'archive',
    'blocked-web-socket',
    'chat-page-app',
    'chat-page-catching-up',
    'chat-page-environments',
    'chat-page-groups',
    'chat-page-guests',
    'chat-page-installed',
    'chat-page-later',
    'chat-page-lived-in',
    'chat-page-offline',
    'chat-page-outbox',
    'chat-page-people',
    'chat-page-restore',
    'chat-page-roles',
    'chat-page-sign-in',
    'chat-page-team',
    'chat-page-threads',
    'client-fuzz',
    'cluster/chaos',
    'cluster/copied-folders',
    'cluster/examples',
    'cluster/files',
    'cluster/key-rotation',
    'cluster/machines',
    'cluster/pins',
    'cluster/recover',
    'cluster/replaced-machine',
    'cluster/restore-command',
    'cluster/reused-set-name',
    'cluster/revocations',
    'cluster/stale-machine',
    'console',
    'dart',
    'data-life',
    'files',
    'fuzz',
    'load-balancers',
    'lost-server',
    'models',
    'perimeter',
    'program-archive',
    'proxies',
    'retention',
    'sdk-package',
    'three-machines'
  ].map(name => `test/integration/${name}.test.ts`),
  'src/features/bots/bots.integration.test.ts',
  'src/features/mqtt/other-clients.integration.test.ts'
]

/**
 * These files only measure. The work counts depend on batch sizes, and so on the machine's load.
 */
const measurements = ['compare', 'large-slot', 'level-snapshot-stall', 'work-counts'].map(
  name => `test/long/${name}.test.ts`
)

/** It varies only the moment of a fault that the gate injects in each phase. */
const variations = ['test/long/interruptions.test.ts']

/** They test the checkers, not the product. Like the mutants, they have a job of their own. */
const checkerTests = [
  'client-mutants',
  'confidentiality-mutants',
  'drill-topology',
  'model-mutants',
  'soak'
].map(name => `test/long/${name}.test.ts`)

/** The modules that a file imports, directly or through the helpers in test/. */
export function importsOf(file: string, found = new Set<string>()): Set<string> {
  for (const [, name = ''] of readText(file).matchAll(
    /^(?:import (?!type ).*|\}) from '(.+)'$/gm
  )) {
    const path = name.startsWith('.') ? join(dirname(file), name) : name.replace('@ringset/', '')
    if (found.has(path)) continue
    found.add(path)
    // An import may also be part of a program that a test writes.
    if (path.startsWith('test/') && existsSync(join(root, path))) importsOf(path, found)
  }
  return found
}

const selections: Record<string, (file: string, imports: Set<string>) => boolean> = {
  // `.ci/run` has already run all cases of the other files.
  gate: (file, imports) =>
    file.startsWith('test/long/')
      ? ![...measurements, ...variations, ...checkerTests].includes(file)
      : slowIntegration.includes(file) || imports.has('test/support/sample.ts'),
  checkers: file => checkerTests.includes(file),
  explore: (_, imports) => imports.has('test/support/seed.ts') || imports.has('fast-check'),
  bench: (file, imports) => measurements.includes(file) || imports.has('test/support/benchmark.ts')
}

/** The test files of a long run. test/long/media.test.ts runs test/media. */
export function filesOfRun(kind: string): string[] {
  const isSelected = selections[kind]
  if (isSelected === undefined)
    throw new Error(`expected gate, checkers, explore or bench, not "${kind}"`)
  return writtenFiles()
    .filter(file => file.endsWith('.test.ts') && !file.startsWith('test/media/'))
    .filter(file => isSelected(file, importsOf(file)))
}
