import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { toolModules } from '@ringset/tools/installed.ts'

/**
 * Checks the entry points and types of a packed npm package with publint and attw. Returns the
 * reports of those that found a problem.
 */
export async function packageProblems(tarball: string): Promise<string[]> {
  const commands = [
    ['publint', 'run', tarball, '--strict'],
    ['attw', tarball, '--no-definitely-typed', '--format=ascii']
  ] as const
  const reports = commands.map(([tool, ...words]) =>
    promisify(execFile)(process.execPath, [join(toolModules, '.bin', tool), ...words]).then(
      () => [],
      error => [`${error.message}${error.stdout}`]
    )
  )
  return (await Promise.all(reports)).flat()
}
