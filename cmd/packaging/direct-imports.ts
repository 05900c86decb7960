import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join, relative, sep } from 'node:path'
import type { Plugin } from 'rolldown'

const sources = join(import.meta.dirname, '../../src')
const { resolve } = createRequire(import.meta.url)

/** An import or a re-export of names from an entry point, which has no file extension. */
const statement = /\b((?:import|export)(?: type)?) \{([^}]*)\} from (["'])(@ringset\/[\w/-]+)\3;?/g
/** A type that the compiler has inferred, as it appears in a declaration file. */
const inferredType = /\bimport\((["'])(@ringset\/[\w/-]+)\1\)\.(\w+)/g
/** An import on demand of one name: `{ name } = await import(…)`, or `(await import(…)).name`. */
const onDemand = /(\{ (\w+) \} = )?await import\('(@ringset\/[\w/-]+)'\)(\)\.(\w+))?/g
const reExport = /^export (?:type )?\{([^}]*)\} from '(.+)'$/gm

/** For each entry point that was read: the specifier of the defining module, by exported name. */
const modulesByEntry = new Map<string, Map<string, string>>()

const itemsOf = (list: string): string[] => list.split(',').flatMap(item => item.trim() || [])
const nameOf = (item: string): string => item.replace(/^type /, '').split(' ')[0]!

function readEntry(entry: string): Map<string, string> {
  const path = resolve(entry)
  const modules = new Map<string, string>()
  if (!path.endsWith(`${sep}index.ts`)) return modules
  for (const [, list = '', module = ''] of readFileSync(path, 'utf8').matchAll(reExport)) {
    const specifier = `@ringset/${relative(sources, join(dirname(path), module))}`
    for (const item of itemsOf(list)) modules.set(nameOf(item), specifier.replaceAll(sep, '/'))
  }
  return modules
}

function moduleOf(entry: string, name: string): string {
  if (!modulesByEntry.has(entry)) modulesByEntry.set(entry, readEntry(entry))
  return modulesByEntry.get(entry)!.get(name) ?? entry
}

/** Unlike `import type { A }`, the form `import { type A }` would load the module. */
function statementOf(keyword: string, item: string, module: string): string {
  const names = item.startsWith('type ') ? `type { ${item.slice('type '.length)} }` : `{ ${item} }`
  return `${keyword} ${names} from '${module}';`
}

/**
 * Replaces the imports from entry points by imports from the modules that define the names, so that
 * compiled code loads only what it uses (ADR 400). Each statement of the compiler has one line, so
 * the lines of source maps stay valid.
 */
export function withDirectImports(code: string): string {
  return code
    .replace(inferredType, (_, _quote, entry, name) => `import("${moduleOf(entry, name)}").${name}`)
    .replace(onDemand, (all, _before, bound, entry: string, _after, member) =>
      all.replace(entry, moduleOf(entry, bound ?? member))
    )
    .replace(statement, (_, keyword: string, list: string, _quote, entry: string) =>
      itemsOf(list)
        .map(item => statementOf(keyword, item, moduleOf(entry, nameOf(item))))
        .join(' ')
    )
}

/** Without it, Rolldown divides the program into files by the entry points that use a module. */
export const directImports: Plugin = {
  name: 'direct-imports',
  resolveId: {
    filter: { id: /^@ringset\/.*\.ts$/ },
    handler: specifier => join(sources, specifier.slice('@ringset/'.length))
  },
  transform: { filter: { id: /\.ts$/, code: '@ringset/' }, handler: withDirectImports }
}
