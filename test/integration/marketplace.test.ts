import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { blocks, readText, root } from '../tidy/files.ts'

const example = 'docs/examples/marketplace.mjs'

it('the marketplace example prints what its page shows, although it kills a leader', async () => {
  const env = { ...process.env, RINGSET_PROGRAM: root }
  const { stdout } = await promisify(execFile)(process.execPath, [example], { cwd: root, env })
  expect(stdout.trim()).toBe(blocks(readText('docs/build/marketplace.md'), 'text')[0]!.trim())
}, 240_000)
