import { isFailure, isNeededForSafety } from './checks/verdicts.ts'
import { html, type Markup } from './page/report-html.ts'
import type { ChaosReport } from './report.ts'
import type { SuiteRow } from './suite-rows.ts'

export const junitFile = 'junit.xml'

interface TestCase {
  readonly name: string
  /**
   * The result of the test case. An undecided check is an `error`, because CI systems show a
   * skipped test as a success.
   */
  readonly result: 'pass' | 'failure' | 'error' | 'skipped'
  readonly message: string
  readonly lines: readonly string[]
}

/**
 * Renders JUnit XML with one test case per check.
 * @param isSafetyOnly if true, timing checks that did not pass are reported as skipped, matching
 *   the exit code.
 */
export function junitOfDrill(report: ChaosReport, isSafetyOnly = false): string {
  const cases = report.checks.map((check): TestCase => {
    const { name, ok, detail, examples } = check
    const isIgnored = isSafetyOnly && !isNeededForSafety(check)
    const notPassed = isIgnored ? 'skipped' : isFailure(check, report) ? 'failure' : 'error'
    const isExcused = ok === false && !isFailure(check, report)
    const message = isExcused ? `too slow on a busy machine: ${detail}` : detail
    return { name, result: ok === true ? 'pass' : notPassed, message, lines: examples }
  })
  return documentOf([suiteOf(report.scenario, report.durationSeconds, cases)])
}

/** Renders JUnit XML for a drill or suite that has no verdict. */
export function junitOfError(name: string, reason: string): string {
  const drill: TestCase = { name: 'drill', result: 'error', message: reason, lines: [] }
  return documentOf([suiteOf(name, 0, [drill])])
}

/** JUnit XML with a test case for each run. Runs that the time budget left out are skipped. */
export function junitOfSuite(
  rows: readonly SuiteRow[],
  notRun: readonly string[],
  isStopped: boolean
): string {
  const done = rows.map(({ scenario, seconds, runs }) => {
    const cases = runs.map(({ seed, verdict, failures }): TestCase => {
      const result = verdict === 'pass' ? 'pass' : verdict === 'fail' ? 'failure' : 'error'
      return { name: `seed ${seed}`, result, message: verdict, lines: failures }
    })
    return suiteOf(scenario, seconds, cases)
  })
  const result = isStopped ? 'error' : 'skipped'
  const missing: TestCase = { name: 'all runs', result, message: 'not run', lines: [] }
  return documentOf([...done, ...notRun.map(name => suiteOf(name, 0, [missing]))])
}

function suiteOf(scenario: string, seconds: number, cases: readonly TestCase[]): Markup {
  const count = (wanted: string): number => cases.filter(({ result }) => result === wanted).length
  const elements = cases.map(({ name, result, message, lines }) => {
    const content =
      result === 'pass'
        ? html`<system-out>${message}</system-out>`
        : html`<${result} message="${message}">${lines.join('\n')}</${result}>`
    return html`<testcase classname="${scenario}" name="${name}">${content}</testcase>\n`
  })
  return html`<testsuite name="${scenario}" tests="${cases.length}" failures="${count('failure')}" errors="${count('error')}" skipped="${count('skipped')}" time="${seconds}">\n${elements}</testsuite>\n`
}

function documentOf(suites: readonly Markup[]): string {
  const { text } =
    html`<?xml version="1.0" encoding="UTF-8"?>\n<testsuites>\n${suites}</testsuites>\n`
  // Replace the characters that XML cannot escape, which corrupted messages may contain.
  return text.replaceAll(/(?!\n)[\p{Cc}\p{Cs}\ufffe\uffff]/gu, '\ufffd')
}
