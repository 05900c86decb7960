/**
 * Replaces each import of a package's entry point with imports of the files that declare the names.
 *
 * An entry point re-exports a whole subject. Rolldown assigns modules to chunks by what can be
 * reached, so every command would load all that any command uses from the entry point, and a node
 * would load its optional services at startup. The SDK's declarations would include the types of
 * the server in the same way.
 */

import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import type { Plugin } from 'rolldown'

const { resolve } = createRequire(import.meta.url)

const reexport = /^export (?:type )?\{([^}]*)\} from '(.+)'/gm
const staticImport = /^((?:import|export)(?: type)?) \{([^}]*)\} from ["'](@ringset\/.+)["']/gm
/** Matches `const { a } = await import(…)`, `(await import(…)).a`, and the type `import(…).A`. */
const dynamicImport =
  /(?:\{([\w\s,:]*)\} =\s+await )?import\(\s*["'](@ringset\/.+?)["'](?=\s*\)(?:\s*\)?\s*\.(\w+))?)/g

const itemsOf = (list: string): string[] => list.match(/\w[^,]*(?<!\s)/g) ?? []
/** The imported name in an item such as `type A as B`. */
const nameOf = (item: string): string => /^(?:type )?(\w+)/.exec(item)![1]!

/** Maps the names of an entry point to their files. Empty for a module that declares its own. */
function readEntryPoint(specifier: string): ReadonlyMap<string, string> {
  // In declarations, the compiler refers to inferred types by their files.
  if (specifier.endsWith('.ts')) return new Map()
  const path = resolve(specifier)
  if (!/\/(index|exports\/[\w-]+)\.ts$/.test(path)) return new Map()
  const lists = [...readFileSync(path, 'utf8').matchAll(reexport)]
  return new Map(
    lists.flatMap(([, list, file]) =>
      itemsOf(list!)
        .filter(item => !item.includes(' as '))
        .map(item => [nameOf(item), join(dirname(path), file!)] as const)
    )
  )
}

/**
 * Returns a function that rewrites the imports in TypeScript code to absolute paths. An import that
 * it does not understand stays as it is, and still works.
 */
export function importRewriter(): (code: string) => string {
  const entryPoints = new Map<string, ReadonlyMap<string, string>>()
  const byFile = (specifier: string, list: string): Map<string, string[]> => {
    const files = entryPoints.getOrInsertComputed(specifier, readEntryPoint)
    return Map.groupBy(itemsOf(list), item => files.get(nameOf(item)) ?? specifier)
  }
  return code =>
    code
      .replace(staticImport, (_, keyword, list, specifier) =>
        [...byFile(specifier, list)]
          .map(([file, items]) => {
            // Unlike `import type { A }`, `import { type A }` loads the file.
            const isType = items.every(item => item.startsWith('type '))
            const names = isType ? `type { ${items.map(item => item.slice(5))} }` : `{ ${items} }`
            return `${keyword} ${names} from ${JSON.stringify(file)}`
          })
          .join('\n')
      )
      .replace(dynamicImport, (all, list, specifier, member) => {
        const [file, ...others] = byFile(specifier, list ?? member ?? '').keys()
        if (file === undefined || others.length > 0) return all
        return all.replace(/["'].+["']/, () => JSON.stringify(file))
      })
}

/** The plugin for Rolldown and Vite. */
export function directImports(): Plugin {
  const rewrite = importRewriter()
  return {
    name: 'direct-imports',
    transform: {
      order: 'pre',
      filter: { id: /\.tsx?$/, code: '@ringset/' },
      handler: code => ({ code: rewrite(code), map: null })
    }
  }
}
