import { checksOf, remedyText } from '@ringset/control/health'
import { nodeFeatures } from '@ringset/features/node'
import { describe, expect, it } from 'vitest'
import { createProgram, leavesOf } from '../../cmd/program.ts'
import { readingCommands } from '../../src/operations/cli/reading-commands.ts'
import { blocks, prose, readText, writtenFiles } from './files.ts'

const program = await createProgram()

const wordsOf = (line: string): string[] => line.trim().match(/"[^"]*"|'[^']*'|\S+/g) ?? []

/** The `ringset …` commands in the docs' shell blocks, without comments or shell syntax. */
const examples = writtenFiles()
  .filter(path => path.endsWith('.md'))
  .flatMap(page =>
    blocks(readText(page), 'sh').flatMap(block =>
      [...block.matchAll(/^(?:npx )?ringset ([^#\n]+)/gm)].map(match => ({ page, line: match[1]! }))
    )
  )

/** These files name the commands of earlier versions, or give a grammar. */
const exempt = /^(CHANGELOG|docs.adr|docs.reference.cli|test)|\.(test|fixture)\.ts$/

/** A token's signature covers this text. */
const notCurrent = /^token rs1/
const names = program.commands.map(command => command.name())

/** The commands that pages and messages mention. A value that a message fills in becomes ` $ `. */
const mentions = writtenFiles()
  .filter(path => /\.(md|tsx?|yaml|proto)$/.test(path) && !exempt.test(path))
  .flatMap(page => {
    const text = (
      page.endsWith('.md') ? prose(readText(page)).replaceAll('\n', ' ') : readText(page)
    ).replaceAll(/\$\{(?:[^{}]|\{[^{}]*\})*\}/g, ' $$ ')
    const quoted = /(\\?)`ringset +([a-z$][^`\n]*?)\\?`/g
    const bare = /(?<=\w: |run |with )ringset +([a-z$](?:[^`'"\n;,.]|\.\w)*)/g
    return [
      ...[...text.matchAll(quoted)].flatMap(([, backslash, line]) => {
        // A template such as a storage key may begin with the name of the program.
        const isTemplate = !backslash && line!.includes('$') && !names.includes(wordsOf(line!)[0]!)
        return isTemplate ? [] : line!
      }),
      ...(page.endsWith('.md') ? [] : [...text.matchAll(bare)].map(match => match[1]!))
    ].flatMap(line => (notCurrent.test(line) ? [] : { page, line: line.split('&&')[0]! }))
  })

/**
 * Says why a command line does not parse.
 * @param isWhole false for a mention, which may leave out subcommands, arguments and values.
 */
function faultOf(line: string, isWhole: boolean): string | undefined {
  const words = wordsOf(line)
  let command = program
  while (command.commands.length > 0) {
    if (words[0] === '--help' || (!isWhole && /^(\$|…|[A-Z]+$|$)/.test(words[0] ?? ''))) return
    const next = command.commands.find(one => one.name() === words[0])
    const { _defaultCommandName: usual } = command as { _defaultCommandName?: string }
    if (next) words.shift()
    else if (!usual) return `there is no command ${words[0]}`
    command = next ?? command.commands.find(one => one.name() === usual)!
  }
  if (!isWhole) {
    const flags = words.flatMap(word => /^--?[a-z][a-z0-9-]*/.exec(word) ?? [])
    const known = ['--help', ...command.options.flatMap(({ long, short }) => [long, short])]
    const unknown = flags.find(flag => !known.includes(flag))
    return unknown && `there is no option ${unknown}`
  }
  const { operands, unknown } = command.parseOptions(words)
  if (unknown.length > 0) return `there is no option ${unknown[0]}`
  const { registeredArguments: wanted } = command
  if (operands.length < wanted.filter(({ required }) => required).length) return 'too few arguments'
  return operands.length > wanted.length && !wanted.at(-1)?.variadic
    ? 'too many arguments'
    : undefined
}

const faultsIn = (all: typeof examples, isWhole: boolean): string[] =>
  all.flatMap(({ page, line }) => {
    const fault = faultOf(line, isWhole)
    return fault ? `${page}: ringset ${line}: ${fault}` : []
  })

/**
 * The source of a health check, with the top-level declarations of its file that it uses. A single
 * case may have a remedy of its own, which is known only when the case occurs.
 */
function sourceOfCheck(code: string, files: readonly string[]): string {
  const declaration = new RegExp(`^( +)${code}: \\{$[^]*?^\\1\\}`, 'm')
  const file = files.find(text => declaration.test(text))
  if (file === undefined) return ''
  const parts = new Set([declaration.exec(file)![0]])
  const helpers = [...file.matchAll(/^(?:export )?(?:const|function) (\w+).*(?:\n[ })\]].*)*/gm)]
  for (const part of parts) {
    const names = new Set(part.replaceAll(/'.*?'|\/\/.*/g, '').match(/(?<![^.]\.)\b\w+/g))
    for (const [text, name] of helpers) {
      if (names.has(name!) && !text.includes(' topic(')) parts.add(text)
    }
  }
  return [...parts].join('\n')
}

describe('commands that the pages and messages show', () => {
  it('are there, with these options and arguments', () => {
    expect(examples).not.toEqual([])
    expect(faultsIn(examples, true)).toEqual([])
  })

  it('within a sentence have their current names and options', () => {
    expect(faultOf('arbiter promote $', false)).toBe('there is no command arbiter')
    expect(mentions).not.toEqual([])
    expect(faultsIn(mentions, false)).toEqual([])
  })

  it('of critical findings are run by a test', () => {
    const tests = writtenFiles()
      .filter(path => /^test.*\.test\.ts$/.test(path))
      .map(readText)
    const followers = tests.filter(text => /^import .*support\/remedies/m.test(text)).join()
    const files = writtenFiles()
      .filter(path => /^src.*(check|feature).*(?<!\.test)\.ts$/.test(path))
      .map(readText)
    const withCommand = checksOf(nodeFeatures)
      .filter(({ severity }) => severity === 'critical')
      .filter(({ code, remedy }) =>
        `${remedyText(remedy)}${sourceOfCheck(code, files)}`.includes('ringset ')
      )
      .map(({ code }) => code)
    // Only some of its cases name a command.
    expect(withCommand).toContain('CertificateExpired')
    // guarantees.sh and outage.sh follow the remedies of this one.
    expect(withCommand.filter(code => !followers.includes(`'${code}'`))).toEqual(['PromiseBroken'])
  })

  it('of npm are scripts of package.json', () => {
    const { scripts } = JSON.parse(readText('package.json')) as { scripts: Record<string, string> }
    for (const page of ['README.md', ...writtenFiles().filter(path => /^docs.*\.md$/.test(path))]) {
      for (const [, name] of readText(page).matchAll(/\bnpm run ([\w:-]+)/g)) {
        expect(Object.keys(scripts), page).toContain(name)
      }
    }
  })
})

it('all commands that are listed as only reading exist', () => {
  const leaves = leavesOf(program).map(([name]) => name)
  expect(readingCommands.filter(name => !leaves.includes(name))).toEqual([])
})
