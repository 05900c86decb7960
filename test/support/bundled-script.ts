import { renameSync } from 'node:fs'
import { basename, join } from 'node:path'
import { build, type Plugin } from 'esbuild'

const root = join(import.meta.dirname, '../..')

/** Like `packages: 'external'`, but the workspace packages are bundled: they are TypeScript. */
const externalLibraries: Plugin = {
  name: 'external-libraries',
  setup: bundler =>
    bundler.onResolve({ filter: /^[@\w]/ }, ({ path }) =>
      path.startsWith('@ringset/') ? undefined : { external: true }
    )
}

/**
 * Compiles a script that a test starts many times. A bundle starts faster than the sources.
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
    plugins: [externalLibraries],
    platform: 'node',
    format: 'esm',
    target: 'node26'
  })
  renameSync(outfile, file)
  return file
}
