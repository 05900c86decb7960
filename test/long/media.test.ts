import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { isBenchmarkRun } from '../support/benchmark.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'

const timeout = hangTimeoutMs(900_000)

// Needs Linux, and root or `sudo` without a password.
it('the tests with sound and video pass in a network of their own', { timeout }, async () => {
  const passed = Object.entries(process.env).filter(([name]) =>
    /^(PATH|RINGSET_(?!TEST_).*)$/.test(name)
  )
  const [command, ...words] = [
    ...(process.getuid?.() === 0 ? [] : ['sudo', '--non-interactive']),
    ...['env', '-i', 'NO_COLOR=1', ...passed.map(pair => pair.join('='))],
    ...['sh', 'test/support/calls/in-namespace.sh']
  ]
  const { stdout } = await promisify(execFile)(command!, words, { timeout, killSignal: 'SIGKILL' })
  if (isBenchmarkRun) console.log(stdout)
  expect(stdout).toMatch(/^[1-9]\d* passed, 0 failed$/m)
})
