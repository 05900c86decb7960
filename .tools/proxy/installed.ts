import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const toolsFolder = join(import.meta.dirname, '..')

/** The folder of the installed tools. */
export const toolModules: string = join(toolsFolder, 'node_modules')

/** The version of each package in a lock file, by its path. */
function versionsIn(lockFile: string): Map<string, string | undefined> {
  const { packages } = JSON.parse(readFileSync(lockFile, 'utf8')) as {
    packages: Record<string, { version?: string }>
  }
  return new Map(Object.entries(packages).map(([path, { version }]) => [path, version]))
}

/** Throws, with the remedy, unless the tools in `folder` are installed as its lock file says. */
export function requireTools(folder: string = toolsFolder): void {
  const remedy = 'Run `npm run tools`.'
  // npm writes this record last, so an interrupted installation has none.
  const record = join(folder, 'node_modules/.package-lock.json')
  if (!existsSync(record)) throw new Error(`The development tools are not installed. ${remedy}`)
  const installed = versionsIn(record)
  const locked = versionsIn(join(folder, 'package-lock.json'))
  const { dependencies } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
  const isCurrent =
    Object.keys(dependencies).every(name => installed.has(`node_modules/${name}`)) &&
    [...installed].every(([path, version]) => locked.get(path) === version)
  if (!isCurrent) throw new Error(`The development tools are outdated. ${remedy}`)
}

/** Vitest's global setup of the projects that use the tools. */
export const setup = (): void => requireTools()
