import { createRequire } from 'node:module'
import { fileURLToPath, pathToFileURL } from 'node:url'

/**
 * The arguments after `process.execPath` that run this program again: the built file if this file
 * is built, otherwise the sources through tsx.
 */
export function programArguments(): string[] {
  if (!import.meta.url.endsWith('.ts')) return [process.argv[1]!]
  const loader = createRequire(import.meta.url).resolve('tsx')
  const entry = fileURLToPath(new URL('../../../cmd/ringset.ts', import.meta.url))
  return ['--import', pathToFileURL(loader).href, entry]
}
