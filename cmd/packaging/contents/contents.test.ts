import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { componentsOf } from './components.ts'
import { listedLibraries, writeContents } from './contents.ts'
import { neededGlibc } from './glibc.ts'
import { installedLibraries, librariesOf } from './libraries.ts'

let root: string
beforeEach(() => {
  root = realpathSync(mkdtempSync(join(tmpdir(), 'ringset-contents-')))
})
afterEach(() => rmSync(root, { recursive: true }))

function library(path: string, fields: object = {}, files: Record<string, string> = {}): string {
  const folder = join(root, path)
  mkdirSync(folder, { recursive: true })
  const manifest = { name: path.split('node_modules/').at(-1), version: '1.0.0', license: 'MIT' }
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ ...manifest, ...fields }))
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
  return folder
}

it('a file belongs to the innermost library, and the workspace has no libraries', () => {
  const paths = [
    '/r/node_modules/a/node_modules/@s/b/data.json?url',
    '/r/node_modules/a/index.js',
    '/r/node_modules/a/other.js',
    '/r/node_modules/@ringset/base/bytes.ts',
    '/r/src/base/bytes.ts'
  ]
  expect(librariesOf(paths)).toEqual(['/r/node_modules/a', '/r/node_modules/a/node_modules/@s/b'])
})

it('installed libraries are those that the dependencies of the package need', () => {
  library('', { dependencies: { a: '*', '@ringset/base': '*' }, devDependencies: { tool: '*' } })
  library('node_modules/a', {
    dependencies: { b: '*' },
    optionalDependencies: { 'for-windows': '*' },
    peerDependencies: { peer: '*', tool: '*' },
    peerDependenciesMeta: { tool: { optional: true } }
  })
  library('node_modules/a/node_modules/b', { dependencies: { a: '*' } })
  for (const name of ['b', 'peer', 'tool', 'bundled']) library(`node_modules/${name}`)
  mkdirSync(join(root, 'node_modules/@ringset'))
  const own = library('src/base', { dependencies: { bundled: '*' } })
  symlinkSync(own, join(root, 'node_modules/@ringset/base'))
  const found = installedLibraries(root).map(path => relative(join(root, 'node_modules'), path))
  expect(found).toEqual(['a', 'a/node_modules/b', 'peer'])
})

it('a notice comes from the licence files, else from the README, else from SPDX', () => {
  const noticeOf = (folder: string) => componentsOf(folder)[0]!.notice
  const files = { 'LICENSE-MIT': 'terms', NOTICE: 'credits', 'license.js': 'code' }
  expect(noticeOf(library('a', {}, files))).toBe('terms\n\ncredits')
  const section = '## License\n\nCopyright Ann. Permission is hereby granted'
  expect(noticeOf(library('b', {}, { 'README.md': `# b\n\n${section}` }))).toBe(section)
  const bare = library('c', { author: 'Ann <a@example.com>' }, { 'README.md': '## License\nMIT' })
  expect(noticeOf(bare)).toMatch(/Its author is Ann\..*Permission is hereby granted/s)
})

it.each(['GPL-3.0-only', '(MIT AND SSPL-1.0)', undefined])('the licence %s is refused', license => {
  expect(() => componentsOf(library('a', { license }))).toThrow('not accepted')
})

it('the list has each version once, and does not depend on the order', () => {
  const libraries = [library('node_modules/@s/a'), library('node_modules/b')]
  const write = (libraries: string[]) => {
    writeContents(root, { name: 'test', libraries })
    return readFileSync(join(root, 'sbom.cdx.json'), 'utf8')
  }
  expect(write([...libraries, ...libraries])).toBe(write(libraries.toReversed()))
  expect(write(libraries)).toContain('"purl": "pkg:npm/%40s/a@1.0.0"')
  expect(listedLibraries(root)).toEqual(libraries)
})

it('the needed glibc is the highest version in the binaries for the CPU architecture of Node.js', () => {
  const binary = (name: string, machine: string, ...versions: string[]) => {
    const names = versions.map(version => `GLIBC_${version}\0`).join('')
    writeFileSync(join(root, name), `${'\x7fELF'.padEnd(18, '\0')}${machine}\0${names}`)
  }
  binary('node', 'a', '2.9', '2.28', 'PRIVATE')
  binary('other.node', 'b', '2.40')
  expect(neededGlibc(root)).toBe('2.28')
  binary('own.node', 'a', '2.3.4', '2.34')
  expect(neededGlibc(root)).toBe('2.34')
})
