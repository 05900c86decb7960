import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync
} from 'node:fs'
import { join } from 'node:path'
import { lock } from '../../cmd/packaging/process-lock.ts'

const toolsFolder = join(import.meta.dirname, '..')
const stagingPrefix = '.ringset-staging-'
const stampName = 'node_modules/.installed'

/** The folder of the installed tools. */
export const toolModules = join(toolsFolder, 'node_modules')

/**
 * Installs the packages in the lock file of `folder`, unless they are current. Concurrent calls
 * share one installation, and an interrupted one is repeated by the next call. It prints only to
 * stderr, because stdout may be an editor's connection to the formatter.
 * @param variables the environment of npm.
 * @throws if npm fails.
 */
export async function installTools({
  folder = toolsFolder,
  variables = process.env
} = {}): Promise<void> {
  // Some packages contain programs for one platform.
  const wanted = createHash('sha256')
    .update(readFileSync(join(folder, 'package.json')))
    .update(readFileSync(join(folder, 'package-lock.json')))
    .update(`${process.platform} ${process.arch}`)
    .digest('hex')
  const stamp = join(folder, stampName)
  const isCurrent = () => existsSync(stamp) && readFileSync(stamp, 'utf8') === wanted
  if (isCurrent()) return
  await using _lock = await lock(join(folder, '.ringset-install-lock'), () =>
    console.error('Waiting for another command that installs the development tools')
  )
  if (isCurrent()) return

  console.error('Installing the development tools from .tools/package-lock.json (once, 650 MB)')
  // npm can outlive an interrupted command, and then deletes what it has installed. So each attempt
  // has its own folder, and only a complete installation is moved into place.
  for (const name of readdirSync(folder)) if (name.startsWith(stagingPrefix)) discard(folder, name)
  const staging = mkdtempSync(join(folder, stagingPrefix))
  try {
    for (const name of ['package.json', 'package-lock.json', '.npmrc']) {
      cpSync(join(folder, name), join(staging, name))
    }
    runNpmCi(staging, variables)
    writeFileSync(join(staging, stampName), wanted)
    const installed = join(folder, 'node_modules')
    if (existsSync(installed)) renameSync(installed, join(staging, 'previous'))
    renameSync(join(staging, 'node_modules'), installed)
  } finally {
    discard(staging)
  }
}

function runNpmCi(folder: string, variables: NodeJS.ProcessEnv): void {
  // These options override what an enclosing `npm run` passes down, such as its workspace.
  const options = ['--prefix', folder, '--workspaces=false', '--ignore-scripts', '--no-progress']
  const { npm_config_workspace: _, ...env } = variables
  const { status, error } = spawnSync('npm', ['ci', ...options], { env, stdio: ['ignore', 2, 2] })
  if (status === 0) return
  const remedy = 'It needs access to the npm registry. Run the command again to retry.'
  throw new Error(`The development tools could not be installed. ${remedy}`, { cause: error })
}

function discard(...path: string[]): void {
  try {
    rmSync(join(...path), { recursive: true, force: true })
  } catch {
    // An earlier npm is still writing there. The next installation tries again.
  }
}
