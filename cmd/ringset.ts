#!/usr/bin/env node
import { Command } from 'commander'
import { version } from '../src/base/version.ts'
import { commandTable } from './command-table.ts'
import { reportFailure } from './failure.ts'
import { withProgram } from './invocation.ts'
import { outliveTerminal } from './output/terminal.ts'

/** Loads only the requested command, to keep the start-up time short. */
async function main(words: readonly string[]): Promise<void> {
  const program = new Command('ringset')
    .description('A self-hosted instant-messaging cluster.')
    .version(version)
    .showSuggestionAfterError()
    .exitOverride()
    .configureOutput({ writeErr: () => {} })
    .helpCommand(false)
    .addHelpText(
      'after',
      withProgram('\nExample:\n  $ ringset up        and in another terminal: ringset status')
    )
  const wanted = words.find(word => !word.startsWith('-'))
  for (const { name, summary, load } of commandTable) {
    const command = program.command(name).description(summary)
    command.copyInheritedSettings(program)
    if (name === wanted) (await load())(command)
  }
  if (words.length === 0) program.outputHelp()
  else await program.parseAsync(words, { from: 'user' })
}

outliveTerminal()

const words = process.argv.slice(2)
try {
  await main(words)
} catch (error) {
  process.exitCode = reportFailure(error, words.includes('--json'))
}
