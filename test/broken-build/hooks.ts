import type { ResolveHook } from 'node:module'

/** The end of a compiled module's path → the file of this folder that replaces it. */
const replacements = Object.entries({
  '/raft/index.js': 'replica',
  '/roles/transfer/index.js': 'transfer',
  '/create-table-keeper.js': 'create-table-keeper'
})

/** Only `src/server/node` gets the replacements, because they import the originals. */
export const resolve: ResolveHook = (specifier, context, nextResolve) => {
  const name = context.parentURL?.includes('/src/server/node/')
    ? replacements.find(([end]) => specifier.endsWith(end))?.[1]
    : undefined
  const target = name === undefined ? specifier : new URL(`./${name}.js`, import.meta.url).href
  return nextResolve(target, context)
}
