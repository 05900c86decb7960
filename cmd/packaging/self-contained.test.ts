import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { build } from 'rolldown'
import { afterAll, expect, it } from 'vitest'
import { selfContained } from './self-contained.ts'

const folder = mkdtempSync(join(tmpdir(), 'ringset-bundle-'))
mkdirSync(join(folder, 'node_modules/library'), { recursive: true })
writeFileSync(join(folder, 'node_modules/library/index.js'), 'module.exports = "its content"')
afterAll(() => rmSync(folder, { recursive: true, force: true }))

async function bundled(source: string): Promise<string> {
  const input = join(folder, 'main.js')
  writeFileSync(input, `import { createRequire } from 'node:module'\n${source}`)
  const { output } = await build({
    input,
    platform: 'node',
    logLevel: 'silent',
    write: false,
    external: ['native', 'forgotten'],
    plugins: [selfContained({ installed: ['native'], unused: [], searching: [] })],
    output: { format: 'cjs', dynamicImportInCjs: false }
  })
  return output[0].code
}

it('bundles a library that a file loads late', async () => {
  const source = `const require = createRequire(import.meta.url)
    export const load = () => [require('library'), require('native'), require('node:fs')]`
  expect(await bundled(source)).toContain('its content')
})

it.each([
  ['const load = createRequire(import.meta.url); load("library")', 'uses createRequire'],
  ['try { require("absent") } catch {}', 'loads absent'],
  ['import("forgotten").then(console.log)', 'loads forgotten'],
  ['import value from "forgotten"; console.log(value)', 'imports forgotten'],
  ['console.log(require.resolve("library"))', 'uses require.resolve'],
  ['console.log(__dirname + "/worker.js")', 'uses __dirname']
])('refuses %s', async (source, problem) => {
  await expect(bundled(source)).rejects.toThrow(problem)
})
