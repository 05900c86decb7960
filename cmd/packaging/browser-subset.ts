/*
 * Leaves out of the browser build what the client shares with the servers, but does not use.
 * Bundlers cannot do that, because the error codes and the packet kinds are each one table.
 */

import { globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { errorCodes, toolErrors } from '@ringset/base'
import { clientErrorCodes } from '@ringset/protocol/packets'
import type { Plugin } from 'esbuild'

const root = join(import.meta.dirname, '../..')
const deviceErrors = Object.entries(errorCodes).filter(([code]) => !(code in toolErrors))

/** The error codes and packet kinds that these sources name. */
function namesIn(pattern: string): ReadonlySet<string> {
  const files = globSync(pattern, { cwd: root, exclude: ['**/*.test.ts'] })
  const text = files.map(file => readFileSync(join(root, file), 'utf8')).join()
  return new Set(text.match(/(?<=')[A-Z_]+(?=')/g))
}

function replaced(source: string, pattern: RegExp, text: string): string {
  if (!pattern.test(source)) throw new Error(`the browser build expects a source with ${pattern}`)
  return source.replace(pattern, () => text)
}

/**
 * The table that `RingsetError` reads, without remedies. It has a summary for each code that a
 * gateway or the client may raise without a message. An entry point sends both texts.
 */
function withBriefErrors(source: string): string {
  const raised = namesIn('src/{sdk/client,sdk/calls,protocol,net/clients}/**/*.ts')
  const rows = deviceErrors.map(([code, { number, outcome, retry, summary }]) => {
    const isSeen = raised.has(code) || (clientErrorCodes as ReadonlySet<string>).has(code)
    return [code, number, +(outcome === 'unknown'), +retry, ...(isSeen ? [summary] : [])]
  })
  const table = `export const errorCodes = Object.fromEntries(${JSON.stringify(rows)}.map(
    ([code, number, isUnknown, retry, summary = code]) => [code, {
      number,
      outcome: isUnknown ? 'unknown' : 'not-done',
      retry: retry === 1,
      summary,
      remedy: \`See errorCodes.\${code}.remedy, or run: ringset explain \${code}\`
    }]))`
  return replaced(source, /export const errorCodes = \{[^}]*\} as const/, table)
}

/** Removes each group of kinds in which none is for users. */
async function withUserKinds(source: string, path: string): Promise<string> {
  const named = namesIn('src/sdk/{client,calls}/**/*.ts')
  let kept = source
  for (const [, group, file] of source.matchAll(/^import \{.*?(\w+Kinds)\b.*'(.+)'$/gm)) {
    const module = await import(pathToFileURL(join(dirname(path), file!)).href)
    const kinds = Object.entries<{ rules?: { users: boolean } }>(module[group!])
    if (!kinds.some(([name, { rules }]) => rules?.users || named.has(name)))
      kept = replaced(kept, new RegExp(`^ +\\.\\.\\.${group},?$`, 'm'), '')
  }
  return kept
}

const rewrites: [RegExp, (source: string, path: string) => string | Promise<string>][] = [
  [/error-codes[/\\]error-codes\.ts$/, withBriefErrors],
  [/packets[/\\]kinds\.ts$/, withUserKinds],
  // As a plain value, the whole table is in only the applications that import it.
  [
    /client[/\\]error-table\.ts$/,
    () => `export const errorCodes = ${JSON.stringify(Object.fromEntries(deviceErrors))}`
  ]
]

export const browserSubset: Plugin = {
  name: 'browser-subset',
  setup({ onLoad }) {
    for (const [filter, rewrite] of rewrites) {
      onLoad({ filter }, async ({ path }) => ({
        contents: await rewrite(readFileSync(path, 'utf8'), path),
        loader: 'ts'
      }))
    }
  }
}
