import { fileURLToPath } from 'node:url'

/**
 * Returns the arguments to `process.execPath` that run this program again: the built file in a
 * build, and otherwise the entry of the sources.
 */
export function programArguments(): string[] {
  if (!import.meta.url.endsWith('.ts')) return [process.argv[1]!]
  return [fileURLToPath(new URL('../../../cmd/ringset.ts', import.meta.url))]
}
