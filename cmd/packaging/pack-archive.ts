/**
 * Makes the archive of the program for this platform, with the Node.js that runs this script:
 * `npm run pack:archive [FOLDER]` (ADR 216). Needs the output of `npm run build`. Prints its path.
 */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync
} from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join, resolve } from 'node:path'
import { version } from '@ringset/core/base/version.ts'

const root = join(import.meta.dirname, '../..')
const readJson = (path: string) => JSON.parse(readFileSync(join(root, path), 'utf8'))

const launcher = `#!/bin/sh
folder=$(dirname "$(readlink -f "$0")")
[ "$(command -v ringset)" = "$0" ] || export RINGSET_PROGRAM="$0"
exec "$folder/node" "$folder/dist/bin/ringset.js" "$@"
`

function copyProgram(folder: string): void {
  const built: string[] = readJson('dist/build.json').files
  const packages = Object.entries<{ dev?: true; devOptional?: true }>(
    readJson('package-lock.json').packages
  )
  const paths = [
    ...['package.json', 'LICENSE', 'cluster-configs', 'docs/openapi.json'],
    ...built.filter(path => !path.startsWith('src/')).map(path => `dist/${path}`),
    // Optional packages for other platforms are not installed.
    ...packages.flatMap(([path, { dev, devOptional }]) =>
      path && !dev && !devOptional && existsSync(join(root, path)) ? path : []
    )
  ]
  for (const path of paths) {
    const filter = (source: string) => basename(source) !== 'node_modules'
    cpSync(join(root, path), join(folder, path), { recursive: true, filter })
  }
}

function copyNode(folder: string): void {
  const node = realpathSync(process.execPath)
  const license = ['../../LICENSE', '../../share/doc/nodejs/LICENSE']
    .map(path => join(node, path))
    .find(existsSync)
  cpSync(node, join(folder, 'node'))
  writeFileSync(join(folder, 'ringset'), launcher, { mode: 0o755 })
  const { variables } = process.config
  const isShared = Object.entries(variables).some(
    ([name, value]) => name.startsWith('node_shared') && `${value}` === 'true'
  )
  if (isShared || license === undefined) {
    throw new Error(
      `${node} needs libraries of this computer, or has no license beside it: use a build of nodejs.org`
    )
  }
  cpSync(license, join(folder, 'LICENSE-node'))
}

function hashOf(folder: string): string {
  const hash = createHash('sha256')
  for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' }).sort()) {
    const path = join(folder, name)
    if (statSync(path).isFile()) hash.update(`${name}\0`).update(readFileSync(path))
  }
  return hash.digest('hex').slice(0, 8)
}

const name = `ringset-${version}-${process.platform}-${process.arch}`
const target = resolve(process.argv[2] ?? '.')
const staging = mkdtempSync(join(tmpdir(), 'ringset-archive-'))
try {
  const folder = join(staging, name)
  copyProgram(folder)
  copyNode(folder)
  const platform = execFileSync('uname', ['-sm'], { encoding: 'utf8' }).trim()
  const manifest = { version, platform, id: `${version}-${hashOf(folder)}` }
  writeFileSync(join(folder, 'archive.json'), JSON.stringify(manifest))
  mkdirSync(target, { recursive: true })
  const file = join(target, `${name}.tar.gz`)
  execFileSync('tar', ['-c', '-z', '-f', file, '-C', staging, name], {
    env: { ...process.env, COPYFILE_DISABLE: '1' }
  })
  console.log(file)
} finally {
  rmSync(staging, { recursive: true, force: true })
}
