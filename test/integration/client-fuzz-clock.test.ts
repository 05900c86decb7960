import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { bundledScript } from '../support/bundled-script.ts'

it("the fuzzer's clock also slows down the timeouts inside Node's fetch", async () => {
  const script = await bundledScript('test/fuzz/clients/stalled-handshake.ts')
  const { stdout } = await promisify(execFile)(process.execPath, [script])
  // This is the caller's timeout. That of `fetch` itself is UND_ERR_CONNECT_TIMEOUT.
  expect(stdout.trim()).toBe('TimeoutError')
})
