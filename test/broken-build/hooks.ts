import type { LoadHook, ResolveHook } from 'node:module'
import { edits } from './edits.ts'

/** Modules that are replaced, with the importing module. */
const replacements = [
  { importer: '/src/node/roles.js', asked: '../raft/replica/replica.js', given: './replica.js' },
  {
    importer: '/src/node/roles.js',
    asked: '../roles/transfer/transfer.js',
    given: './transfer.js'
  },
  {
    importer: '/src/node/node.js',
    asked: '../protocol/table/create-table-keeper.js',
    given: './create-table-keeper.js'
  }
]
const edit = edits.find(({ name }) => name === process.env.RINGSET_BROKEN_BUILD)

export const resolve: ResolveHook = (specifier, context, nextResolve) => {
  const found = replacements.find(
    ({ importer, asked }) => asked === specifier && context.parentURL?.endsWith(importer)
  )
  if (found === undefined) return nextResolve(specifier, context)
  return nextResolve(new URL(found.given, import.meta.url).href, context)
}

/** Plants the defect of an `Edit` in the program text. */
export const load: LoadHook = async (url, context, nextLoad) => {
  const loaded = await nextLoad(url, context)
  const changes = edit?.changes.filter(({ module }) => url.endsWith(`/src/${module}.js`)) ?? []
  if (changes.length === 0) return loaded
  let source = String(loaded.source)
  for (const { find, put } of changes) {
    const parts = source.split(find)
    if (parts.length !== 2) throw new Error(`${url} does not have this text once: ${find}`)
    source = parts.join(put)
  }
  return { ...loaded, source }
}
