import { fileURLToPath } from 'node:url'
import { gzipSync } from 'node:zlib'
import { build } from 'esbuild'
import { expect, it } from 'vitest'

const maxBytes = 134 * 1024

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
})

it('the client does not use Buffer, which browsers lack', async () => {
  const { text } = (await bundle(['msgpackr'])).outputFiles[0]!
  // msgpackr uses `Buffer` only where it exists.
  expect(text).not.toMatch(/(?<![.\w])Buffer\./)
})
