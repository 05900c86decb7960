import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

/** A path below the root of the clone or of the installed program. */
export function packagePath(...names: readonly string[]): string {
  let folder = dirname(fileURLToPath(import.meta.url))
  // Do not look for package.json, because the workspace packages have one too.
  while (!existsSync(join(folder, 'cluster-configs')) && dirname(folder) !== folder)
    folder = dirname(folder)
  return join(folder, ...names)
}
