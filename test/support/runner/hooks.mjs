/* Module hooks that compile TypeScript. They work with both `register` and `registerHooks`. */

import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { fileURLToPath } from 'node:url'
import { transformSync } from 'rolldown/utils'

const target = 'es2024'

/** Compiles `.ts` files, with source maps. Oxc takes a millisecond per file, and needs no cache. */
export function load(url, context, nextLoad) {
  if (!/^file:[^?]*\.ts(\?|$)/.test(url)) return nextLoad(url, context)
  const path = fileURLToPath(url)
  const { code, map } = compile(path, readFileSync(path, 'utf8'))
  const json = JSON.stringify({ version: 3, sources: [path], names: [], mappings: map.mappings })
  const mapUrl = `data:application/json;base64,${Buffer.from(json).toString('base64')}`
  return { format: 'module', source: `${code}\n//# sourceMappingURL=${mapUrl}`, shortCircuit: true }
}

function compile(path, source) {
  const result = transformSync(path, source, {
    target,
    sourcemap: true,
    tsconfig: false,
    typescript: { onlyRemoveTypeImports: true }
  })
  if (result.errors.length > 0) throw new SyntaxError(result.errors[0].message)
  if (Object.keys(result.helpersUsed).length === 0) return result
  // For `using`, Oxc imports a helper from another package. esbuild is slower, but inlines it.
  const { code, map } = createRequire(import.meta.url)('esbuild').transformSync(source, {
    target,
    sourcemap: true,
    loader: 'ts',
    tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } }
  })
  return { code, map: JSON.parse(map) }
}
