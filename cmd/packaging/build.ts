/**
 * `npm run build`: builds the program, the SDK and the web pages into `dist/`. A cluster may be
 * running from there and loads chunks on demand, so files are replaced one by one, by renaming.
 */

import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { buildConsole, buildPage } from './build-page.ts'
import { buildProgram } from './build-program.ts'
import { buildSdk } from './build-sdk.ts'
import { writeContents } from './contents/contents.ts'
import { installedLibraries } from './contents/libraries.ts'
import { updateDist } from './update-dist.ts'

const root = join(import.meta.dirname, '../..')

/** Whether a process may be running from this build. Assumes so if processes cannot be listed. */
function mayBeRunning(): boolean {
  const { status, stdout } = spawnSync('ps', ['-A', '-ww', '-o', 'command='], { encoding: 'utf8' })
  return status !== 0 || /\/ringset(\.js)?\s/.test(stdout)
}

await updateDist({
  root,
  inputs: [
    'src',
    'cmd',
    'package.json',
    'package-lock.json',
    'tsconfig.json',
    'tsconfig.build.json'
  ],
  mayBeRunning,
  build: async folder => {
    const { requireGeneratedTables } = await import('./features/generated-tables.ts')
    requireGeneratedTables((await import('@ringset/features/node')).nodeFeatures)
    const parts = [
      buildSdk(join(folder, 'sdk')),
      buildProgram(join(folder, 'bin')),
      buildPage(join(folder, 'page')),
      buildConsole(join(folder, 'console'))
    ]
    // Wait for all parts, so that the folder is not deleted after a failure while one is writing.
    await Promise.allSettled(parts)
    const libraries = (await Promise.all(parts)).flat()
    writeContents(folder, { name: 'ringset', libraries, installed: installedLibraries(root) })
  }
})
