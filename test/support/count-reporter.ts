import { appendFileSync, writeFileSync } from 'node:fs'
import type { Reporter, TestCase, TestModule } from 'vitest/node'

const reasonCharactersMax = 400

/**
 * Prints a last line `N passed, N failed` that any tool can parse. `.ci/run` sums up several runs
 * at its end. For that, it names a file for the two numbers in RINGSET_TEST_COUNTS, and a file to
 * which a line is added for each failure in RINGSET_TEST_FAILURES.
 */
export class CountReporter implements Reporter {
  /** CI runs are long, so print each failure's reason immediately. */
  onTestCaseResult(test: TestCase): void {
    const [error] = test.result().errors ?? []
    if (error === undefined || process.env.RINGSET_TEST_COUNTS === undefined) return
    const place = error.stacks?.slice(0, 3).map(({ file, line }) => `${file}:${line}`)
    console.log(`${failureLine(test.fullName, error)}${place?.join('\n')}\n${error.diff ?? ''}`)
  }

  onTestRunEnd(modules: readonly TestModule[], errors: readonly { message?: string }[]): void {
    let passed = 0
    let skipped = 0
    const failures = errors.map(error => failureLine('outside of a test', error))
    for (const module of modules) {
      const [error] = module.errors()
      if (error !== undefined) failures.push(failureLine(module.relativeModuleId, error))
      for (const test of module.children.allTests()) {
        const { state, errors: [first] = [] } = test.result()
        if (state === 'passed') passed += 1
        else if (state === 'skipped') skipped += 1
        else failures.push(failureLine(`${module.relativeModuleId} > ${test.fullName}`, first))
      }
    }
    const failed = failures.length
    const { RINGSET_TEST_COUNTS: countsFile, RINGSET_TEST_FAILURES: failuresFile } = process.env
    if (failuresFile !== undefined) appendFileSync(failuresFile, failures.join(''))
    if (countsFile !== undefined) {
      writeFileSync(countsFile, `${passed} ${failed}\n`)
      return
    }
    process.on('exit', () => {
      console.log(`${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`)
    })
  }
}

interface Failure {
  readonly message?: string
  readonly cause?: Failure
}

const reasonOf = ({ message = 'did not end', cause }: Failure): string =>
  cause?.message === undefined ? message : `${message}: ${reasonOf(cause)}`

function failureLine(where: string, error: Failure = {}): string {
  const reason = reasonOf(error).replaceAll(/\s+/g, ' ')
  return `FAILED ${where}: ${reason.slice(0, reasonCharactersMax)}\n`
}
