import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { compacted } from '../../cmd/packaging/proto/compacted.ts'
import { openApiProblems } from '../support/openapi-lint.ts'
import { readText, root } from '../tidy/files.ts'

it('src/net/rpc/gen is what proto/ generates', () => {
  const out = mkdtempSync(join(tmpdir(), 'ringset-gen-'))
  onTestFinished(() => rmSync(out, { recursive: true, force: true }))
  const env = { ...process.env, PATH: `${join(root, 'node_modules/.bin')}:${process.env.PATH}` }
  execFileSync('buf', ['lint'], { cwd: root, env })
  execFileSync('buf', ['generate', '--output', out], { cwd: root, env })
  for (const name of ['api', 'control']) {
    const file = `src/net/rpc/gen/ringset/${name}/v1/${name}_pb.ts`
    expect(compacted(readFileSync(join(out, file), 'utf8'))).toBe(readText(file))
  }
})

// principals.slow.test.ts checks the entry point's description, which depends on the configuration.
it('the OpenAPI description of the server API passes the linter', async () => {
  expect(await openApiProblems(readText('docs/openapi.json'))).toEqual([])
})
