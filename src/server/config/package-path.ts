import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

/** A path below the root of the clone or of the installed program. */
export function packagePath(...names: readonly string[]): string {
  let folder = dirname(fileURLToPath(import.meta.url))
  // The workspace packages also have a package.json.
  while (!existsSync(join(folder, 'cluster-configs')) && dirname(folder) !== folder)
    folder = dirname(folder)
  return join(folder, ...names)
}
