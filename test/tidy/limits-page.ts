/**
 * Generates docs/reference/limits.md from the constants that a user can reach. Each has a comment
 * with the tag `@limit SECTION: WHAT → WHEN REACHED`. `WHAT` names its unit as `(ms)` or `(bytes)`.
 */

import { exactDuration, grouped } from '@ringset/base'
import { readText, writtenFiles } from './files.ts'

const head = `# Limits

These limits are fixed. Those that you can set are in the [configuration](configuration.md#limits), and the length of
each list in a request to the server API is its \`maxItems\` in [openapi.json](../openapi.json). Internal queues are
bounded too, and cause backpressure or \`OVERLOADED\`. \`npm run docs\` generates this page from the code.
`

interface Limit {
  readonly section: string
  readonly what: string
  readonly value: number
  readonly effect: string
}

/** @throws if a tag is malformed, or is not followed by a number or a product of numbers. */
export function limitsIn(code: string): Limit[] {
  // A comment can have several tags.
  const tags = code.matchAll(/@limit ([\s\S]*?)(?=\* @limit|\*\/)(?=[\s\S]*?\*\/\s*(.*))/g)
  return [...tags].map(([, tag = '', line = '']) => {
    const text = tag.replaceAll(/\s*\n\s*\*?\s*/g, ' ').trim()
    const [, section, what, effect = '–'] = /^([^:]+): (.+?)(?: → (.+))?$/.exec(text) ?? []
    const factors = /[=:] (\d[\w.]*(?: \* \d[\w.]*)*),?$/.exec(line)?.[1]?.split(' * ')
    if (!section || !what || !factors) throw new Error(`cannot read the limit "${text}": ${line}`)
    const value = factors.reduce((product, one) => product * Number(one.replaceAll('_', '')), 1)
    return { section, what, value, effect }
  })
}

function rowOf({ what, value, effect }: Limit): string {
  const unit = / \((ms|bytes)\)/.exec(what)
  const size = value % 1024 === 0 ? `${grouped(value / 1024)} KiB` : `${grouped(value)} bytes`
  const number = Number.isInteger(value) ? grouped(value) : `${value}`
  const shown = unit === null ? number : unit[1] === 'ms' ? exactDuration(value) : size
  return `| ${what.replace(unit?.[0] ?? '', '')} | ${shown} | ${effect} |`
}

export function limitsPage(): string {
  const limits = writtenFiles()
    .filter(path => /^src\/.*(?<!\.test)\.tsx?$/.test(path))
    .sort()
    .flatMap(path => limitsIn(readText(path)))
  const sections = [...new Set(limits.map(({ section }) => section))].sort()
  const tables = sections.map(name => {
    const rows = limits.filter(({ section }) => section === name).map(rowOf)
    return `## ${name}\n\n| limit | value | when reached |\n|---|---|---|\n${rows.join('\n')}\n`
  })
  return [head, ...tables].join('\n')
}
