/*
 * Leaves out of the browser build what the client shares with the servers, but does not use.
 * Bundlers cannot do that, because the error codes and the packet kinds are each one table.
 * It also moves the client's extras into a chunk that is fetched on first use.
 */

import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { errorCodes, toolErrors } from '@ringset/base'
import { clientErrorCodes } from '@ringset/protocol/packets'
import type { Plugin } from 'esbuild'
import { parseAst } from 'rolldown/parseAst'
import type { ESTree } from 'rolldown/utils'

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

/** The name of the kind that a property declares: `NAME: kind(…)` or `...request('NAME', …)`. */
const declaredKind = /^(?:([A-Z_]+): kind\(|\.\.\.request\(\s*'([A-Z_]+)')/

/**
 * Removes the kinds that the client neither names nor gets as a response. Each remaining constant
 * is marked as pure, so that bundlers drop the layouts that only the removed kinds have used.
 */
function withClientKinds(source: string, named: ReadonlySet<string>): string {
  const textOf = ({ start, end }: ESTree.Span): string => source.slice(start, end)
  const isUsed = (property: string): boolean => {
    const [, single, name = single] = declaredKind.exec(property) ?? []
    return name === undefined || named.has(name) || named.has(name.replace(/_OK$/, ''))
  }
  const values = parseAst(source, { lang: 'ts' })
    .body.map(node => (node.type === 'ExportNamedDeclaration' ? node.declaration : node))
    .flatMap(node => (node?.type === 'VariableDeclaration' ? node.declarations : []))
    .flatMap(({ init }) => (init && init.type !== 'Literal' ? [init] : []))
  let kept = source
  for (const value of values.toReversed()) {
    let bare: ESTree.Expression = value
    while (bare.type === 'TSAsExpression' || bare.type === 'TSSatisfiesExpression')
      bare = bare.expression
    const text =
      bare.type === 'ObjectExpression'
        ? `{ ${bare.properties.map(textOf).filter(isUsed)} }`
        : textOf(bare)
    const pure = `/* @__PURE__ */ (() => (${text}))()`
    kept = kept.slice(0, value.start) + pure + kept.slice(value.end)
  }
  return kept
}

const clientNames = namesIn('src/{sdk/client/**/*,sdk/calls/**/*,net/clients/client-connection}.ts')

const rewrites: [RegExp, (source: string) => string][] = [
  [/error-codes[/\\]error-codes\.ts$/, withBriefErrors],
  [
    /src[/\\]protocol[/\\].*(kinds|layouts|set-marks)\.ts$/,
    source => withClientKinds(source, clientNames)
  ],
  // As a plain value, the whole table is in only the applications that import it.
  [
    /client[/\\]error-table\.ts$/,
    () => `export const errorCodes = ${JSON.stringify(Object.fromEntries(deviceErrors))}`
  ]
]

export const browserSubset: Plugin = {
  name: 'browser-subset',
  setup({ onLoad, onResolve }) {
    onResolve({ filter: /\/extras-source\.ts$/ }, () => ({
      path: join(root, 'src/sdk/client/browser/extras-source.ts')
    }))
    for (const [filter, rewrite] of rewrites) {
      onLoad({ filter }, ({ path }) => ({
        contents: rewrite(readFileSync(path, 'utf8')),
        loader: 'ts'
      }))
    }
  }
}
