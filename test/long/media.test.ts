import { execFile } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { promisify } from 'node:util'
import { it } from 'vitest'
import { isBenchmarkRun } from '../support/benchmark.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'

const timeout = hangTimeoutMs(900_000)

/** This file mostly waits for the limits of calls, so it runs beside the others. */
const waiting = 'phone-conferences.test.ts'
const parts = {
  'conferences of telephones': [waiting],
  'the other calls': readdirSync('test/media').filter(file => file !== waiting)
}

// Needs Linux, and root or `sudo` without a password.
it.concurrent.for(Object.entries(parts))(
  '%s pass in a network of their own',
  { timeout },
  async ([, files], { expect }) => {
    const passed = Object.entries(process.env).filter(([name]) =>
      /^(PATH|RINGSET_(?!TEST_).*)$/.test(name)
    )
    const [command, ...words] = [
      ...(process.getuid?.() === 0 ? [] : ['sudo', '--non-interactive']),
      ...['env', '-i', 'NO_COLOR=1', ...passed.map(pair => pair.join('='))],
      ...['sh', 'test/support/calls/in-namespace.sh', ...files]
    ]
    const { stdout } = await promisify(execFile)(command!, words, {
      timeout,
      killSignal: 'SIGKILL'
    })
    if (isBenchmarkRun) console.log(stdout)
    expect(stdout).toMatch(/^[1-9]\d* passed, 0 failed$/m)
  }
)
