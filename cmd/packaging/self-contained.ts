/**
 * Keeps the built program independent of the clone. The clone has all libraries, so a module
 * missing from the bundle would go unnoticed until installation.
 */
import { isBuiltin } from 'node:module'
import type { Plugin } from 'rolldown'

/** A source file declares this to load a library lazily and synchronously. */
const ownRequire = /^const require = createRequire\(import\.meta\.url\)$/m
/**
 * Matches a load of a module by a literal name. A backtick before the load marks code that a
 * library generates as text.
 */
const literalLoad = /(?<![`\w$.])(?:(?:__)?require(?:\$\d+)?|import)\(\s*"([^".][^"]*)"/g
/** Matches the expressions with which a module finds files in ways that a bundler cannot follow. */
const ownSearch = /\bcreateRequire\b|\b__dirname\b|\brequire\.resolve\b/

export interface Outside {
  /** The packages that are installed with the program. */
  readonly installed: readonly string[]
  /** The packages that libraries import only for features that the program does not use. */
  readonly unused: readonly string[]
  /** Path fragments of the modules that may search for files themselves. */
  readonly searching: readonly string[]
}

/** Fails the build if the bundle may load something that an installation lacks. */
export function selfContained({ installed, unused, searching }: Outside): Plugin {
  const isPresent = (id: string): boolean =>
    isBuiltin(id) || [...installed, ...unused].some(name => `${id}/`.startsWith(`${name}/`))
  const problemsOf = (path: string, code: string): string[] => {
    const ids = [...code.matchAll(literalLoad)].map(match => match[1]!)
    const problems = ids.filter(id => !isPresent(id)).map(id => `${path} loads ${id}`)
    const search = ownSearch.exec(code)?.[0]
    const mayHaveSearch = searching.some(part => path.includes(part))
    return search && !mayHaveSearch ? [...problems, `${path} uses ${search}`] : problems
  }
  return {
    name: 'self-contained',
    // Remove the declaration, because the bundler follows `require` calls only if the file does not
    // declare its own.
    transform: { filter: { code: ownRequire }, handler: code => code.replace(ownRequire, '') },
    generateBundle(_, bundle) {
      const problems = Object.values(bundle).flatMap(chunk => {
        if (chunk.type !== 'chunk') return []
        const modules = Object.entries(chunk.modules)
        const imported = chunk.imports.filter(id => !(id in bundle || isPresent(id)))
        return [
          ...imported.map(id => `${chunk.name} imports ${id}`),
          ...modules.flatMap(([path, { code }]) => problemsOf(path, code ?? ''))
        ]
      })
      if (problems.length > 0) this.error(`outside the bundle: ${problems.join('; ')}`)
    }
  }
}
