import { build } from 'esbuild'
import { root } from '../tidy/files.ts'

/** Bundles an application for browsers with the built SDK, as for production. */
export async function applicationScript(contents: string): Promise<string> {
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: root, loader: 'jsx' },
    bundle: true,
    minify: true,
    format: 'esm',
    jsx: 'automatic',
    write: false
  })
  return outputFiles[0]!.text
}
