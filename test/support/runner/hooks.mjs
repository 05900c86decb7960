/* Module hooks that compile TypeScript. */

import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { transformSync } from 'rolldown/utils'

const target = 'esnext'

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
  return result
}
