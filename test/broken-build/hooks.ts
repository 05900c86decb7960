import type { ResolveHook } from 'node:module'

/** Modules that are replaced by the file of the same name in this folder. */
const replaced = /\/(replica|transfer|create-table-keeper)\.js$/

/** Only `src/server/node` gets the replacements, because they import the originals. */
export const resolve: ResolveHook = (specifier, context, nextResolve) => {
  const name = context.parentURL?.includes('/src/server/node/')
    ? replaced.exec(specifier)?.[1]
    : undefined
  const target = name === undefined ? specifier : new URL(`./${name}.js`, import.meta.url).href
  return nextResolve(target, context)
}
