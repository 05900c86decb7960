/*
 * Measures every operation through every interface, at a usual size and at ten times that. A cost
 * that follows the size of the account instead of the job shows as growth.
 *
 * The tables of methods are typed by the declarations of the API and the SDKs, so a new method
 * needs a line in api-methods.ts or client-methods.ts. Longer work is an `Operation`.
 */

import { resolve } from 'node:path'
import { within } from '@ringset/base/async'
import { wholeNumber, withExample, withJson } from '@ringset/operations/cli'
import { note, print, printJson } from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { describeEnvironment } from '../../../src/verify/bench/bench.ts'
import { calmDown, measure } from './meter.ts'
import type { Operation } from './operation.ts'
import { labelOf, operations } from './operations.ts'
import { describe, printReport, type Result } from './report.ts'
import { team } from './shapes.ts'
import { World, type WorldOptions } from './world.ts'

interface WidthOptions extends Pick<WorldOptions, 'seed' | 'calls' | 'memory'> {
  readonly sizes: readonly number[]
  readonly only: RegExp
  readonly against?: string
  readonly json?: boolean
}

/** @param program the `ringset.js` of this build. */
export function configureWidth(command: Command, program: string): void {
  const sizeList = (text: string): number[] => text.split(',').map(wholeNumber(1_000, 10_000_000))
  withJson(command)
    .description('Measures each operation through each interface, at two sizes. Needs Linux.')
    .option('--sizes <list>', "messages in the team's history", sizeList, [100_000, 1_000_000])
    .option(
      '--only <pattern>',
      'a regular expression for `name (interface)`',
      text => new RegExp(text),
      /./
    )
    .option('--seed <number>', 'varies the data', wholeNumber(0, 2 ** 32), 1)
    .option('--calls <count>', 'how often a single call is made', wholeNumber(1, 100), 20)
    .option('--memory <MiB>', 'memory limit of the node, set by prlimit', wholeNumber(512, 65_536))
    .option('--against <file>', 'ringset.js of another build: measure it alternately, with ratios')
    .action((options: WidthOptions) => benchWidth(options, program))
  withExample(
    command,
    'npm run bench -- width --sizes 2000,20000 --calls 8',
    "npm run bench -- width --only 'erase|export' --memory 1024"
  )
}

async function benchWidth(options: WidthOptions, program: string): Promise<void> {
  const { sizes, only, against, seed } = options
  const chosen = operations.filter(operation => only.test(labelOf(operation)))
  if (chosen.length === 0) throw new Error(`No operation matches ${only}.`)
  const results: Result[] = []
  for (const size of sizes) {
    for (const hasArchive of [false, true]) {
      const some = chosen.filter(({ needsArchive = false }) => needsArchive === hasArchive)
      if (some.length === 0) continue
      const world = { ...options, size, hasArchive }
      if (against) results.push(...(await run(some, { ...world, program: resolve(against) }, true)))
      results.push(...(await run(some, { ...world, program }, false)))
    }
  }
  const environment = describeEnvironment()
  if (options.json) printJson({ seed, environment, results })
  else {
    print(
      `seed ${seed}, sizes ${sizes.join(' and ')}, Node ${environment.node}, ${environment.cores} × ${environment.cpu}`
    )
    printReport(results)
  }
  if (results.some(({ error, isOtherBuild }) => error && !isOtherBuild)) process.exitCode = 1
}

async function run(
  chosen: readonly Operation[],
  options: WorldOptions,
  isOtherBuild: boolean
): Promise<Result[]> {
  const { size, program } = options
  note(`${program}, size ${size}`)
  const end = chosen.findIndex(({ isDestructive }) => isDestructive) + 1 || chosen.length
  const world = new World(options)
  const results: Result[] = []
  try {
    await world.start()
    if (!chosen.every(({ needsNoTeam }) => needsNoTeam)) await world.once(team)
    await calmDown(world)
    for (const operation of chosen.slice(0, end)) {
      const { name, via, unit } = operation
      results.push({ name, via, unit, size, isOtherBuild, ...(await attempt(world, operation)) })
      note(`  ${describe(results.at(-1)!)}`)
    }
  } finally {
    await world.close()
  }
  if (end < chosen.length) results.push(...(await run(chosen.slice(end), options, isOtherBuild)))
  return results
}

async function attempt(
  world: World,
  operation: Operation
): Promise<Pick<Result, 'cost' | 'sizeBytes' | 'error'>> {
  try {
    const startMs = performance.now()
    const job = await inTime(world, operation.prepare(world))
    if (performance.now() - startMs > 500) await calmDown(world)
    const cost = await measure(world, () => inTime(world, job()), operation.bystander)
    return { cost, sizeBytes: await operation.sizeBytes?.(world) }
  } catch (error) {
    return { error: String(error).replace(/\s+/g, ' ').slice(0, 300) }
  }
}

async function inTime<T>({ patienceMs }: World, work: Promise<T>): Promise<T> {
  const result = await within(patienceMs, work)
  if (result === undefined) throw new Error(`not finished after ${patienceMs} ms`)
  return result
}
