import { execFile } from 'node:child_process'
import { expect, it } from 'vitest'
import { leakMutants } from '../support/confidentiality/mutants.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'

const timeout = hangTimeoutMs(900_000)
const vitest = ['node_modules/vitest/vitest.mjs', 'run', 'test/integration/confidentiality']

it.each(Object.entries(leakMutants))(
  'the short confidentiality test fails if %s',
  { timeout },
  async (name, { tests, report }) => {
    const env = { PATH: process.env.PATH, NO_COLOR: '1', RINGSET_LEAK: name }
    const options = { env, timeout, maxBuffer: 2 ** 26 }
    const failure = await new Promise(resolve =>
      execFile(process.execPath, [...vitest, '-t', tests], options, (error, _, stderr) =>
        resolve(error ? stderr : 'the test has passed')
      )
    )
    expect(failure).toMatch(report)
  }
)
