import { fileURLToPath } from 'node:url'
import { gzipSync } from 'node:zlib'
import { build } from 'esbuild'
import { expect, it } from 'vitest'
import { serverErrors } from '../../base/error-codes/server-errors.ts'

const maxBytes = 88 * 1024

function bundle(external: string[]) {
  return build({
    entryPoints: [fileURLToPath(new URL('browser/browser.ts', import.meta.url))],
    bundle: true,
    minify: true,
    format: 'esm',
    platform: 'browser',
    external,
    write: false,
    metafile: true,
    logLevel: 'silent'
  })
}

it('the client is small, and needs no Node modules in a browser', async () => {
  const { outputFiles, metafile } = await bundle([])
  expect(gzipSync(outputFiles[0]!.contents).length).toBeLessThan(maxBytes)
  expect(Object.values(metafile.outputs).flatMap(({ imports }) => imports)).toEqual([])
  const packages = Object.keys(metafile.inputs).filter(path => path.includes('node_modules'))
  expect(packages.filter(path => !/\/(msgpackr|@noble)\//.test(path))).toEqual([])
})

it('the client uses nothing that a bundle for browsers lacks', async () => {
  const { text } = (await bundle(['msgpackr'])).outputFiles[0]!
  expect(Object.keys(serverErrors).filter(code => text.includes(`"${code}"`))).toEqual([])
  // msgpackr uses `Buffer` only where it exists.
  expect(text).not.toMatch(/(?<![.\w])Buffer\./)
})
