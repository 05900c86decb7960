import { createRequire } from 'node:module'
import { fileURLToPath, pathToFileURL } from 'node:url'

/**
 * Returns the arguments to `process.execPath` that run this program again. They run the built file
 * in a build, and otherwise the sources through tsx.
 */
export function programArguments(): string[] {
  if (!import.meta.url.endsWith('.ts')) return [process.argv[1]!]
  const loader = createRequire(import.meta.url).resolve('tsx')
  const entry = fileURLToPath(new URL('../../../cmd/ringset.ts', import.meta.url))
  return ['--import', pathToFileURL(loader).href, entry]
}
