/*
 * An older Node must reach the version check. These tests imitate one at run time, and inspect the
 * built files for what a real one would refuse earlier, while it parses and links them.
 */
import { spawnSync } from 'node:child_process'
import { build, transform } from 'esbuild'
import { expect, it } from 'vitest'
import { shippedNode } from '../../cmd/packaging/shipped-node.ts'
import { readText, root } from '../tidy/files.ts'

const program = 'dist/bin/ringset.js'
const entries = ['ringset', 'ringset/client', 'ringset/testing']
const message = `ringset needs Node.js ${shippedNode} or newer, but this is v18.20.5.`

const olderVersion = `
  Object.defineProperty(process, 'version', { value: 'v18.20.5' })
  Object.defineProperty(process.versions, 'node', { value: '18.20.5' })`
const olderNode = `${olderVersion}\ndelete process.getBuiltinModule`

function run(preload: string, ...words: string[]) {
  const imitation = `--import=data:text/javascript,${encodeURIComponent(preload)}`
  const options = { cwd: root, encoding: 'utf8' } as const
  const { status, stdout, stderr } = spawnSync(process.execPath, [imitation, ...words], options)
  return { status, stdout, stderr }
}

it('the program prints one line, and fails', () => {
  expect(run(olderNode, program, 'status')).toEqual({
    status: 1,
    stdout: '',
    stderr: `${message}\n`
  })
})

it.each([
  ['import', 'await import', []],
  ['require', 'require', []],
  ['a require that cannot load ES modules', 'require', ['--no-require-module']]
])('each entry point of the SDK for Node throws from %s', (_, load, flags) => {
  for (const entry of entries) {
    const script = `try { ${load}('${entry}') } catch (error) { console.log(error.message) }`
    expect(run(olderNode, ...flags, '-e', script).stdout, entry).toBe(`${message}\n`)
  }
})

it.each(['bun', 'deno'])('%s may report an older Node', runtime => {
  const script = "console.log(typeof (await import('ringset/client')).connect)"
  const preload = `${olderVersion}\nprocess.versions.${runtime} = '1.0.0'`
  expect(run(preload, '-e', script).stdout).toBe('function\n')
})

it('the ES modules have no syntax and no imports that Node 18 lacks', async () => {
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: [`./${program}`, ...entries],
    bundle: true,
    platform: 'node',
    format: 'esm',
    outdir: 'unused',
    metafile: true,
    write: false
  })
  expect(Object.keys(metafile.inputs)).toContain('dist/sdk/client.js')
  // Node 18 has `\p{...}`. esbuild rewrites it anyway, because later versions know more scripts.
  const supported = { 'regexp-unicode-property-escapes': true }
  for (const [path, { imports }] of Object.entries(metafile.inputs)) {
    const builtins = imports.filter(({ path }) => /^(node:)?[\w/]+$/.test(path))
    expect(builtins, path).toEqual([])
    // The compiler changes nothing for Node 18 if that can parse the file.
    const [older, newest] = await Promise.all(
      ['node18', 'esnext'].map(target => transform(readText(path), { target, supported }))
    )
    expect(older!.code === newest!.code, path).toBe(true)
  }
})
