/**
 * Builds the release archive for this platform, with the Node.js that runs this script:
 * `npm run pack:archive [FOLDER]` (ADR 91). Needs the output of `npm run build`. Prints its path.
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
import { basename, join, relative, resolve } from 'node:path'
import { version } from '@ringset/base'
import { type Component, nodeComponent } from './contents/components.ts'
import { listedLibraries, writeContents } from './contents/contents.ts'
import { neededGlibc } from './contents/glibc.ts'
import { installedLibraries } from './contents/libraries.ts'
import { runsOnShippedNode, shippedNode } from './shipped-node.ts'

const root = join(import.meta.dirname, '../..')
const readJson = (path: string) => JSON.parse(readFileSync(join(root, path), 'utf8'))

const launcher = `#!/bin/sh
folder=$(dirname "$(readlink -f "$0")")
[ "$(command -v ringset)" = "$0" ] || export RINGSET_PROGRAM="$0"
exec "$folder/node" "$folder/dist/bin/ringset.js" "$@"
`

/** Returns the folders of the libraries that the copy contains. */
function copyProgram(folder: string): string[] {
  const built: string[] = readJson('dist/build.json').files
  const parts = ['bin', 'page', 'console']
  const installed = installedLibraries(root)
  const paths = [
    ...['package.json', 'LICENSE', 'README.md', 'CHANGELOG.md', 'cluster-configs', 'docs'],
    ...built.filter(path => parts.includes(path.split('/')[0]!)).map(path => `dist/${path}`),
    ...installed.map(library => relative(root, library))
  ]
  for (const path of paths) {
    const filter = (source: string) => basename(source) !== 'node_modules'
    cpSync(join(root, path), join(folder, path), { recursive: true, filter })
  }
  return [...parts.flatMap(part => listedLibraries(join(root, 'dist', part))), ...installed]
}

function copyNode(folder: string): Component {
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
      `${node} depends on shared libraries on this computer, or has no license beside it: use a build from nodejs.org`
    )
  }
  return nodeComponent(license)
}

/**
 * The tar options that make root the owner of all files. When root unpacks an archive, tar keeps
 * the owners, and a user with the id of the builder could then replace the program.
 */
function ownedByRoot(): string[] {
  const isGnu = execFileSync('tar', ['--version'], { encoding: 'utf8' }).includes('GNU tar')
  const owners = isGnu ? ['--owner=0', '--group=0'] : ['--uid', '0', '--gid', '0']
  return [...owners, '--numeric-owner']
}

function hashOf(folder: string): string {
  const hash = createHash('sha256')
  for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' }).sort()) {
    const path = join(folder, name)
    if (statSync(path).isFile()) hash.update(`${name}\0`).update(readFileSync(path))
  }
  return hash.digest('hex').slice(0, 8)
}

if (!runsOnShippedNode) {
  console.error(`warning: this archive gets Node ${process.version}; releases have ${shippedNode}`)
}
const name = `ringset-${version}-${process.platform}-${process.arch}`
const target = resolve(process.argv[2] ?? '.')
const staging = mkdtempSync(join(tmpdir(), 'ringset-archive-'))
try {
  const folder = join(staging, name)
  const libraries = copyProgram(folder)
  writeContents(folder, {
    name: `ringset-${process.platform}-${process.arch}`,
    libraries,
    others: [copyNode(folder)]
  })
  execFileSync('chmod', ['-R', 'u=rwX,go=rX', folder])
  const platform = execFileSync('uname', ['-sm'], { encoding: 'utf8' }).trim()
  const manifest = {
    version,
    platform,
    glibc: neededGlibc(folder),
    id: `${version}-${hashOf(folder)}`
  }
  writeFileSync(join(folder, 'archive.json'), JSON.stringify(manifest))
  mkdirSync(target, { recursive: true })
  const file = join(target, `${name}.tar.gz`)
  execFileSync('tar', ['-c', '-z', ...ownedByRoot(), '-f', file, '-C', staging, name], {
    env: { ...process.env, COPYFILE_DISABLE: '1' }
  })
  console.log(file)
} finally {
  rmSync(staging, { recursive: true, force: true })
}
