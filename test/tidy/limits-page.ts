/**
 * Generates docs/reference/limits.md from limits.txt, which is Markdown with one addition: a line
 * `* WHAT | SOURCE | WHEN REACHED` becomes a row with the value of its source. A source is a field
 * of the configuration, `FILE#CONSTANT` below `src/`, or `–` for a limit without a number. If a
 * file gives one name several values, name the enclosing object too: `FILE#OBJECT.CONSTANT`.
 */

import { fieldDocs } from '@ringset/server/config/explain.ts'
import ts from 'typescript'
import { readText } from './files.ts'

const tableHead = '| limit | default | set by | when reached |\n|---|---|---|---|\n'

/** The value of a number, or of a product of numbers. */
function evaluate(node: ts.Expression): number | undefined {
  if (ts.isNumericLiteral(node)) return Number(node.text)
  if (!ts.isBinaryExpression(node) || node.operatorToken.kind !== ts.SyntaxKind.AsteriskToken)
    return undefined
  const left = evaluate(node.left)
  const right = evaluate(node.right)
  return left === undefined || right === undefined ? undefined : left * right
}

/** The numbers that a module declares, by paths such as `.defaults.pushBytes`. */
export function constantsOf(code: string): [path: string, value: number][] {
  const found: [string, number][] = []
  const visit = (node: ts.Node, outerPath: string): void => {
    let path = outerPath
    if (ts.hasOnlyExpressionInitializer(node) && node.initializer && ts.isIdentifier(node.name)) {
      path += `.${node.name.text}`
      const value = evaluate(node.initializer)
      if (value !== undefined) found.push([path, value])
    }
    node.forEachChild(child => visit(child, path))
  }
  // Most limits are private to their module, so an import cannot read them.
  visit(ts.createSourceFile('module.ts', code, ts.ScriptTarget.Latest), '')
  return found
}

/** @throws unless the name has exactly one value */
export function valueIn(constants: [string, number][], name: string, file: string): number {
  const matches = constants.filter(([path]) => path.endsWith(`.${name}`))
  const topLevel = matches.find(([path]) => path === `.${name}`)
  if (topLevel !== undefined) return topLevel[1]
  if (new Set(matches.map(([, value]) => value)).size === 1) return matches[0]![1]
  throw new Error(`${file}#${name} needs exactly one value, and has: ${matches.join('; ')}`)
}

export function limitsPage(): string {
  const defaults = new Map(fieldDocs().map(({ field, initial }) => [field, initial]))
  const modules = new Map<string, [string, number][]>()
  const format = (value: number) => value.toLocaleString('en-US')

  const cellsOf = (source: string): string => {
    if (source === '–') return '– | –'
    const [file = '', list] = source.split('#')
    if (list === undefined) {
      const value = defaults.get(source)
      if (typeof value !== 'number') throw new Error(`${source} is no field with a number`)
      return `${format(value)} | \`${source}\``
    }
    if (!modules.has(file)) modules.set(file, constantsOf(readText(`src/${file}`)))
    const names = list.split(',')
    const values = names.map(name => format(valueIn(modules.get(file)!, name, file)))
    return `${values.join('; ')} | \`${names.join('`, `')}\` in [${file}](../../src/${file})`
  }
  const rowOf = (line: string): string => {
    const [what, source = '', effect] = line.slice('* '.length).split(' | ')
    if (effect === undefined) throw new Error(`a limit needs three parts: ${line}`)
    return `| ${what} | ${cellsOf(source)} | ${effect} |`
  }

  return readText('test/tidy/limits.txt').replaceAll(
    /^(?:\* .*\n)+/gm,
    lines => `${tableHead}${lines.trimEnd().split('\n').map(rowOf).join('\n')}\n`
  )
}
