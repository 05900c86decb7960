import { basename, join } from 'node:path'
import { build } from 'esbuild'
import { root } from '../tidy/files.ts'

export interface Chunk {
  readonly text: string
  /** The files that are loaded together with this one, and not on demand. */
  readonly imports: readonly string[]
}

/** Bundles an application with the built SDK, as for production. Its first file is `main.js`. */
export async function applicationChunks(contents: string): Promise<Map<string, Chunk>> {
  const { outputFiles, metafile } = await build({
    stdin: { contents, resolveDir: root, loader: 'jsx' },
    absWorkingDir: root,
    outdir: 'out',
    entryNames: 'main',
    bundle: true,
    splitting: true,
    minify: true,
    format: 'esm',
    jsx: 'automatic',
    write: false,
    metafile: true
  })
  return new Map(
    Object.entries(metafile.outputs).map(([path, { imports }]) => [
      basename(path),
      {
        text: outputFiles.find(file => file.path === join(root, path))!.text,
        imports: imports
          .filter(({ kind }) => kind !== 'dynamic-import')
          .map(one => basename(one.path))
      }
    ])
  )
}
