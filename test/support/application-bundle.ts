import { basename } from 'node:path'
import { type BuildOptions, build } from 'esbuild'
import { root } from '../tidy/files.ts'

const optionsFor = (contents: string) =>
  ({
    stdin: { contents, resolveDir: root, loader: 'jsx' },
    bundle: true,
    minify: true,
    format: 'esm',
    jsx: 'automatic',
    write: false
  }) satisfies BuildOptions

/** Bundles an application for browsers with the built SDK, as for production, into one script. */
export async function applicationScript(contents: string): Promise<string> {
  return (await build(optionsFor(contents))).outputFiles[0]!.text
}

/** Like `applicationScript`, with code splitting. The entry's name is `app.js`. */
export async function applicationChunks(contents: string): Promise<Map<string, string>> {
  const splitting = { splitting: true, outdir: 'chunks', entryNames: 'app' }
  const { outputFiles } = await build({ ...optionsFor(contents), ...splitting })
  return new Map(outputFiles.map(({ path, text }) => [basename(path), text]))
}

/** The names of `app.js` and of the chunks that it imports statically. */
export function firstDownload(chunks: ReadonlyMap<string, string>): string[] {
  const names = new Set(['app.js'])
  for (const name of names) {
    for (const [, imported] of chunks.get(name)!.matchAll(/(?:from|import)\s*"\.\/(.+?)"/g))
      names.add(imported!)
  }
  return [...names]
}

/** The first download may not exceed this size with gzip. */
export const firstDownloadBytes = 84_500
