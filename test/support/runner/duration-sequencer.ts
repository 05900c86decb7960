import { relative } from 'node:path'
import { BaseSequencer, type TestSpecification } from 'vitest/node'
import { root } from '../../tidy/files.ts'
import { importsOf } from '../long-runs.ts'
import { isLongRun } from '../sample.ts'
import { committedPath, readTable, shards, spreadOut } from './durations.ts'

const fileOf = ({ moduleId }: TestSpecification): string => relative(root, moduleId)

/**
 * Its nodes, stores and traffic use half a core for as long as it runs. Several such files would
 * leave little CPU time for their steps, and so prolong each other.
 */
const simulatesMachines = (file: string): boolean => importsOf(file).has('test/support/machines.ts')

/** Orders and shards the test files by the durations in test/durations.json. */
export class DurationSequencer extends BaseSequencer {
  readonly #durations = readTable(committedPath)[isLongRun ? 'gate' : 'ci']

  override async shard(files: TestSpecification[]): Promise<TestSpecification[]> {
    const { index, count } = this.ctx.config.shard!
    const own = new Set(shards(files.map(fileOf), this.#durations, count)[index - 1])
    return files.filter(file => own.has(fileOf(file)))
  }

  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const names = files.map(fileOf)
    const large = new Set(isLongRun ? names.filter(simulatesMachines) : [])
    const order = spreadOut(names, this.#durations, this.ctx.config.maxWorkers, large)
    const positions = new Map(order.map((file, position) => [file, position]))
    return files.toSorted((a, b) => positions.get(fileOf(a))! - positions.get(fileOf(b))!)
  }
}
