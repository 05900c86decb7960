import { relative } from 'node:path'
import { DefaultReporter, type TestModule, type TestSpecification } from 'vitest/node'
import { secondsOf } from './duration-reporter.ts'
import { committedPath, durationText, estimator, readTable, sum } from './durations.ts'

const progressEveryMs = 10_000

/** What a newcomer cannot guess from the name of the folder. */
const subjects: Record<string, string> = {
  cmd: 'the command line',
  'test/cluster': 'real processes and failover',
  'test/compare': 'the comparison with other systems',
  'test/contract': 'real sockets, disks and stored formats',
  'test/integration': 'browsers and other servers',
  'test/mutants': 'the checkers',
  'test/scenario': 'the simulation',
  'test/support': 'the test runner',
  'test/tidy': 'docs agree with the code'
}

/** The package of a file, or its folder in `test/`. */
const areaOf = ({ relativeModuleId }: TestModule): string =>
  /^(?:src\/|test\/)?[^/]+/.exec(relativeModuleId)![0]

const countOf = (modules: readonly TestModule[], state: 'passed' | 'failed'): number =>
  sum(modules.map(module => [...module.children.allTests(state)].length))

/**
 * Prints the progress, the failed tests with their output, and a summary by area. In a terminal,
 * Vitest's own display shows the progress.
 */
export class SummaryReporter extends DefaultReporter {
  readonly #ended: TestModule[] = []
  #timer: NodeJS.Timeout | undefined

  constructor() {
    super({ silent: 'passed-only' })
  }

  override onTestRunStart(files: readonly TestSpecification[]): void {
    super.onTestRunStart(files)
    if (this.isTTY) return
    const startMs = performance.now()
    const expectedSeconds = estimator(readTable(committedPath).ci)
    const paths = files.map(({ moduleId }) => relative(this.ctx.config.root, moduleId))
    const totalSeconds = sum(paths.map(expectedSeconds)) || 1
    this.log(`Running ${files.length} test files, the slowest first`)
    this.#timer = setInterval(() => {
      const elapsed = durationText((performance.now() - startMs) / 1_000).padStart(6)
      const [passed, failed] = [countOf(this.#ended, 'passed'), countOf(this.#ended, 'failed')]
      const tests = `${passed} tests passed${failed > 0 ? `, ${failed} failed` : ''}`
      const doneSeconds = sum(this.#ended.map(module => expectedSeconds(module.relativeModuleId)))
      const percent = `${Math.floor((100 * doneSeconds) / totalSeconds)} %`.padStart(5)
      this.log(`${elapsed} ${percent}  ${this.#ended.length} of ${files.length} files, ${tests}`)
    }, progressEveryMs).unref()
  }

  protected override printTestModule(module: TestModule): void {
    if (module.state() === 'failed') super.printTestModule(module)
  }

  override onTestModuleEnd(module: TestModule): void {
    this.#ended.push(module)
    super.onTestModuleEnd(module)
  }

  override onTestRunEnd(...end: Parameters<DefaultReporter['onTestRunEnd']>): void {
    clearInterval(this.#timer)
    super.onTestRunEnd(...end)
    const [modules] = end
    for (const area of new Set(modules.map(areaOf).sort())) {
      const own = modules.filter(module => areaOf(module) === area)
      const failed = own.filter(module => !module.ok()).length
      const cells = [
        (failed > 0 ? 'FAILED' : 'ok').padEnd(6),
        area.padEnd(18),
        `${countOf(own, 'passed')} passed`.padStart(11),
        durationText(sum(own.map(secondsOf))).padStart(7),
        failed > 0 ? `${failed} of ${own.length} files failed` : (subjects[area] ?? '')
      ]
      this.log(cells.join('  ').trimEnd())
    }
  }
}
