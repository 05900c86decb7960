import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { readText, root, writtenFiles } from './files.ts'

interface Manifest {
  readonly name: string
  readonly exports?: Readonly<Record<string, unknown>>
  readonly dependencies?: Readonly<Record<string, string>>
  readonly devDependencies?: Readonly<Record<string, string>>
}

const files = writtenFiles()
const manifestOf = (folder: string): Manifest => JSON.parse(readText(join(folder, 'package.json')))
const folders = files.filter(path => path.endsWith('/package.json')).map(dirname)
const shipped = folders.filter(folder => folder !== 'test')

/** The imports of each source file of a package. */
const imports = folders.flatMap(folder =>
  files
    .filter(path => path.startsWith(`${folder}/`) && /\.tsx?$/.test(path))
    .flatMap(path =>
      [
        ...readText(path).matchAll(
          /(?:^(?:import|export|\}).* from |^import |\bimport\(\s*)'(.+?)'/gm
        )
      ].map(([, specifier = '']) => ({ folder, path, specifier }))
    )
)
const isShipped = ({ path }: { path: string }): boolean =>
  !/\.(test|fixture)\.ts$|^test\/|^cmd\/packaging\/|^src\/raft\/example\//.test(path)
const packageOf = (specifier: string): string | undefined =>
  /^(?:@[\w-]+\/)?\w[\w.-]*(?=\/|$)/.exec(specifier)?.[0]

describe('the workspace packages', () => {
  it('import each other by name, and no import climbs three levels', () => {
    const wrong = imports.filter(({ folder, path, specifier }) => {
      if (!specifier.startsWith('.')) return false
      const staysInside = join(dirname(path), specifier).startsWith(`${folder}/`)
      // The tests in test/ may reach a module that its package does not export.
      return staysInside ? specifier.startsWith('../../../') : folder !== 'test'
    })
    expect(imports).not.toEqual([])
    expect(wrong.map(({ path, specifier }) => `${path}: ${specifier}`)).toEqual([])
  })

  it.each(shipped)('%s has what its shipped code imports as `dependencies`', folder => {
    const { dependencies = {} } = manifestOf(folder)
    const missing = imports
      .filter(found => found.folder === folder && isShipped(found))
      .flatMap(({ specifier }) => packageOf(specifier) ?? [])
      .filter(name => !(name in dependencies))
    expect([...new Set(missing)]).toEqual([])
  })

  it.each(shipped)('%s must export no wildcard', folder => {
    const { exports } = manifestOf(folder)
    // Without `exports`, every file could be imported.
    expect(exports).toBeDefined()
    expect(JSON.stringify(exports)).not.toContain('*')
  })

  it('have only entry points that another package imports', () => {
    const used = new Set(imports.map(({ specifier }) => specifier))
    const exported = shipped
      .map(manifestOf)
      .flatMap(({ name, exports = {} }) =>
        Object.keys(exports).map(entry => `${name}${entry.slice(1)}`)
      )
    expect(exported.filter(entry => !used.has(entry))).toEqual([])
  })

  it.each(shipped)('%s does not import its own entry points', folder => {
    const own = imports.filter(found => found.folder === folder)
    expect(
      own.filter(({ specifier }) => /^[.#](.*\/index|(.*\/)?exports\/.*)\.ts$/.test(specifier))
    ).toEqual([])
  })

  it('have entry points that only re-export, by name', () => {
    const entries = files.filter(path =>
      /^src\/(.*\/index|.*\/exports\/.*|router\/rows)\.ts$/.test(path)
    )
    const allowed = /\/\*\*[\s\S]*?\*\/|export (type )?\{[\w\s,]*\} from '\.\S+'|\s+/g
    expect(entries).not.toEqual([])
    expect(entries.filter(path => readText(path).replace(allowed, '') !== '')).toEqual([])
  })

  it.each(shipped)('%s has a README that names each of its entry points', folder => {
    const { name, exports = {} } = manifestOf(folder)
    const readme = readText(join(folder, 'README.md'))
    const subpaths = Object.keys(exports).filter(entry => /^\.\/[\w/-]+$/.test(entry))
    expect(subpaths.filter(entry => !readme.includes(`${name}${entry.slice(1)}`))).toEqual([])
  })

  it('agree on the version of each library', () => {
    const versions = new Map<string, Set<string>>()
    for (const { dependencies, devDependencies } of ['.', ...folders].map(manifestOf)) {
      for (const [name, version] of Object.entries({ ...dependencies, ...devDependencies })) {
        versions.set(name, (versions.get(name) ?? new Set<string>()).add(version))
      }
    }
    expect([...versions].filter(([, found]) => found.size > 1)).toEqual([])
  })

  it('the root names the libraries that the README explains', () => {
    const { dependencies, devDependencies } = manifestOf('.')
    const section = readText('README.md')
      .split(/^## /m)
      .find(text => text.startsWith('What it is'))!
    const named = [...section.matchAll(/`(.+?)`/g)].map(([, name]) => name)
    expect(named).toHaveLength(7)
    expect(['net', ...Object.keys({ ...dependencies, ...devDependencies })]).toEqual(
      expect.arrayContaining(named)
    )
  })

  it.each(folders)('%s has a README that names each of its folders', folder => {
    expect(existsSync(join(root, folder, 'README.md'))).toBe(true)
    const readme = readText(join(folder, 'README.md'))
    const inner = files
      .filter(path => path.startsWith(`${folder}/`))
      .flatMap(path => /^[\w-]+\//.exec(path.slice(folder.length + 1))?.[0] ?? [])
    expect([...new Set(inner)].filter(name => !readme.includes(`\`${name}`))).toEqual([])
  })
})
