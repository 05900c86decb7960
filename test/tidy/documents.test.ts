import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { errorCodes, version } from '@ringset/base'
import { configurationPage, loadConfig } from '@ringset/control/config'
import { withProgram } from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { describe, expect, it } from 'vitest'
import { errorPage } from '../../cmd/output/error-page.ts'
import { createProgram, leavesOf } from '../../cmd/program.ts'
import { withJsonOutput } from './command-page.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))
const read = (...path: string[]) => readFileSync(join(root, ...path), 'utf8')

describe('what is listed twice agrees', () => {
  it('docs/reference/configuration.md is what `ringset config explain --markdown` prints', () => {
    expect(read('docs/reference/configuration.md')).toBe(configurationPage())
  })

  it('docs/reference/errors.md is what `ringset explain --markdown` prints', () => {
    expect(read('docs/reference/errors.md')).toBe(errorPage())
  })

  it('error numbers are used once and sentences end', () => {
    const entries = Object.values(errorCodes)
    expect(new Set(entries.map(({ number }) => number)).size).toBe(entries.length)
    for (const { summary, remedy } of entries) {
      expect(summary).toMatch(/\.$/)
      expect(remedy).toMatch(/[.)]$/)
    }
  })

  it('every example configuration is valid and in the README beside it', () => {
    const folder = join(root, 'cluster-configs')
    const readme = read('cluster-configs', 'README.md')
    const files = readdirSync(folder).filter(name => name.endsWith('.yaml'))
    expect(files).not.toEqual([])
    for (const file of files) {
      expect(loadConfig(join(folder, file)).nodes.length, file).toBeGreaterThan(0)
      expect(readme).toContain(`| \`${file}\` |`)
    }
    const named = [...readme.matchAll(/^\| `([\w-]+\.yaml)` \|/gm)].map(match => match[1])
    expect(named.toSorted()).toEqual(files.toSorted())
  })

  it('the program says the version of package.json', () => {
    expect(JSON.parse(read('package.json')).version).toBe(version)
  })
})

function fullName(command: Command): string {
  return command.parent === null ? command.name() : `${fullName(command.parent)} ${command.name()}`
}

/** Loaded once: this is most of the program. */
const commands = leavesOf(await createProgram()).flatMap(([name, command]) =>
  name === 'help' ? [] : command
)

describe('docs/reference/cli.md', () => {
  it('has the `@json` tags of the commands: run `npm run docs`', () => {
    const page = read('docs/reference/cli.md')
    expect(page).toBe(withJsonOutput(page))
  })

  it('lists every command once, and no other', () => {
    const cells = read('docs/reference/cli.md').match(/^\| `ringset .*? \|/gm)!
    const listed = cells.join().match(/(?<=`)ringset( [a-z][a-z-]*)+/g)!
    expect(listed.toSorted()).toEqual(commands.map(fullName).toSorted())
  })

  it('every command has an example in its help', () => {
    for (const command of commands) {
      let help = ''
      command.configureOutput({ writeOut: text => (help += text) })
      command.outputHelp()
      expect(help, fullName(command)).toContain(`  $ ${withProgram(fullName(command))}`)
    }
  })
})
