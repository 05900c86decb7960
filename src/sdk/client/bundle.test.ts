import { fileURLToPath } from 'node:url'
import { gzipSync } from 'node:zlib'
import { build } from 'esbuild'
import { expect, it } from 'vitest'

const maxBytes = 48 * 1024

it('the client is small, and needs no Node modules in a browser', async () => {
  const { outputFiles, metafile } = await build({
    entryPoints: [fileURLToPath(new URL('browser/browser.ts', import.meta.url))],
    bundle: true,
    minify: true,
    format: 'esm',
    platform: 'browser',
    write: false,
    metafile: true,
    logLevel: 'silent'
  })
  const [bundle] = outputFiles
  expect(gzipSync(bundle!.contents).length).toBeLessThan(maxBytes)
  expect(Object.values(metafile.outputs).flatMap(({ imports }) => imports)).toEqual([])
  expect(Object.keys(metafile.inputs).filter(path => path.includes('node_modules'))).toEqual([])
  // Bundlers replace the free variable `Buffer` by a large package.
  expect(bundle!.text).not.toMatch(/(?<![.\w])Buffer\./)
})
