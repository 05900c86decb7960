import { renameSync } from 'node:fs'
import { basename, join } from 'node:path'
import { build } from 'esbuild'

const root = join(import.meta.dirname, '../..')

/**
 * Compiles a script that a test starts many times. With `tsx`, each start takes a second longer.
 * @param path below the root of the repository.
 */
export async function bundledScript(path: string): Promise<string> {
  const file = join(root, 'node_modules/.cache/ringset-scripts', `${basename(path)}.mjs`)
  // Another test may be running the same script.
  const outfile = `${file}.${process.pid}`
  await build({
    entryPoints: [join(root, path)],
    outfile,
    bundle: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    target: 'node20.19'
  })
  renameSync(outfile, file)
  return file
}
