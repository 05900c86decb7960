import { BaseSequencer, type TestSpecification } from 'vitest/node'

/**
 * Starts the long files first, so that the workers finish together. Cluster and contract tests
 * often wait, so they alternate with scenarios, which only compute.
 */
export class MixingSequencer extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files)
    const positions = new Map<TestSpecification, number>()
    for (const folder of ['/test/cluster/', '/test/scenario/', '/test/contract/']) {
      const inFolder = sorted.filter(({ moduleId }) => moduleId.includes(folder))
      for (const [i, file] of inFolder.entries()) positions.set(file, i / inFolder.length)
    }
    return sorted.sort((a, b) => (positions.get(a) ?? 1) - (positions.get(b) ?? 1))
  }
}
