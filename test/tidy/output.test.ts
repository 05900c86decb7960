/* Checks the source of every command, and of everything that words a remedy or a next step. */

import { parseAst } from 'vite'
import { expect, it } from 'vitest'
import { commandTable } from '../../cmd/command-table.ts'
import { readText, writtenFiles } from './files.ts'

const sources = writtenFiles().filter(
  file =>
    /^(cmd\/(?!packaging)|src\/(?!web|sdk))/.test(file) && /(?<!\.test|\.d|\.gen)\.ts$/.test(file)
)

it('commands write to a terminal only through `emit`', () => {
  const ofCommands = sources.filter(file => /^cmd\/|^src\/operations\/|\/tools\//.test(file))
  const direct = /(std(out|err)|#stream)\.write\((?!'')|console\.(log|error|warn|info)\(/
  // The warning of a failed cleanup lies below the command line's layer, and is written as JSON.
  expect(ofCommands.filter(file => direct.test(readText(file)))).toEqual([
    'src/operations/launch/at-exit.ts'
  ])
})

// biome-ignore lint/suspicious/noExplicitAny: a node of the syntax tree.
type Node = any

/** A concatenation as its literal texts and the expressions between them. */
function partsOf(node: Node): (string | Node)[] {
  if (node.type === 'Literal') return [`${node.value}`]
  if (node.type === 'BinaryExpression' && node.operator === '+')
    return [...partsOf(node.left), ...partsOf(node.right)]
  if (node.type !== 'TemplateLiteral') return [node]
  return node.quasis.flatMap(({ value }: Node, i: number) =>
    [value.cooked, node.expressions[i]].filter(Boolean)
  )
}

function* nodesIn(node: Node): Generator<Node> {
  if (typeof node !== 'object' || node === null) return
  yield node
  for (const inner of Object.values(node)) yield* nodesIn(inner)
}

const programs = [
  ...commandTable.map(({ name }) => `ringset ${name}`),
  ...['chmod', 'chown', 'sudo', 'journalctl', 'docker compose', 'helm', 'kubectl']
]
/** A command that has not ended: at a backtick, at punctuation, or with the line. */
const openCommand = new RegExp(
  `(?:^|[\`\\n]|: +|run |with |&& | {2})(?:${programs.join('|')})(?: [^\\s\`;()]*[^\\s\`;,.()])* (?:[\\w-]+=)?$`
)
/** An option that takes a path or a name, in a part of a command. */
const openOption = /(^| )--(data|config|secrets|repository|credential|certificate|key|site|label) $/
/** Values whose form the product fixes: ids, numbers, and the names of its own subcommands. */
const plainValue = new RegExp(
  [
    /(^|\.)(id|\w+Id|node|set|slot|seed|epoch|version|port|replica|count|layout)!?$/,
    /^(installed\.|keyIdOf\(|nextStep\(|set \|\| |\w+Ms \/ )/,
    /^(verb|change|key|example|command\.name\(\))$/
  ]
    .map(({ source }) => source)
    .join('|')
)
/** Places that interpolate several words, which are quoted already, or that print nothing. */
const exceptions = [
  'cmd/commands/backups/restore.ts: command',
  'cmd/commands/backups/restore.ts: journal.command',
  'cmd/commands/nodes/logs.ts: start',
  'cmd/commands/routing/tenant.ts: command',
  'src/features/push/tools/push-command.ts: name',
  'src/operations/launch/node-process.ts: atStart.path',
  'src/operations/launch/node-process.ts: folder.root',
  'src/operations/restore/restore.ts: last.command'
]

function isQuoted(node: Node, text: string): boolean {
  if (node.type === 'ConditionalExpression')
    return [node.consequent, node.alternate].every(branch => isQuoted(branch, text))
  if (node.type === 'Literal') return true
  if (node.type === 'TemplateLiteral')
    return node.expressions.every((inner: Node) => isQuoted(inner, text))
  const source = text.slice(node.start, node.end)
  // By convention, `…Words` holds several words that are quoted already.
  return /shellWord|^quoted\(|[wW]ords\b/.test(source) || plainValue.test(source)
}

it('each value in a printed command is quoted for the shell', () => {
  const unquoted = new Set<string>()
  for (const file of sources) {
    const text = readText(file)
    if (!text.includes('${')) continue
    for (const node of nodesIn(parseAst(text, { lang: 'ts' }))) {
      if (!['TemplateLiteral', 'BinaryExpression'].includes(node.type)) continue
      let before = ''
      for (const part of partsOf(node)) {
        const isWord =
          typeof part !== 'string' && (openCommand.test(before) || openOption.test(before))
        if (isWord && !isQuoted(part, text))
          unquoted.add(`${file}: ${text.slice(part.start, part.end)}`)
        before += typeof part === 'string' ? part : 'X'
      }
    }
  }
  expect(
    [...unquoted].filter(place => !exceptions.includes(place)),
    'wrap these in shellWord()'
  ).toEqual([])
})
