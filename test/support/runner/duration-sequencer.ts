import { relative } from 'node:path'
import { BaseSequencer, type TestSpecification } from 'vitest/node'
import { root } from '../../tidy/files.ts'
import { committedPath, longestFirst, readTable, shards } from './durations.ts'

const fileOf = ({ moduleId }: TestSpecification): string => relative(root, moduleId)

/** Orders and shards the test files by the durations in test/durations.json. */
export class DurationSequencer extends BaseSequencer {
  readonly #durations = readTable(committedPath)[process.env.RINGSET_RUN ? 'gate' : 'ci']

  override async shard(files: TestSpecification[]): Promise<TestSpecification[]> {
    const { index, count } = this.ctx.config.shard!
    const own = new Set(shards(files.map(fileOf), this.#durations, count)[index - 1])
    return files.filter(file => own.has(fileOf(file)))
  }

  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const order = longestFirst(files.map(fileOf), this.#durations)
    const positions = new Map(order.map((file, position) => [file, position]))
    return files.toSorted((a, b) => positions.get(fileOf(a))! - positions.get(fileOf(b))!)
  }
}
