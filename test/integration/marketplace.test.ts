import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { blocks, readText, root } from '../tidy/files.ts'

it.each([
  ['marketplace', 0],
  ['help-desk', 1]
])(
  'the %s example prints what its page shows, although it kills a leader',
  { timeout: 420_000 },
  async (name, block) => {
    const env = { ...process.env, RINGSET_PROGRAM: root }
    const example = `docs/examples/${name}.mjs`
    const { stdout } = await promisify(execFile)(process.execPath, [example], { cwd: root, env })
    expect(stdout.trim()).toBe(blocks(readText('docs/build/marketplace.md'), 'text')[block]!.trim())
  }
)
