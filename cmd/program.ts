import { version } from '@ringset/core/base/version.ts'
import { Command, Help } from 'commander'
import { commandTable } from './command-table.ts'
import { resolveHandles } from './handles.ts'
import { withProgram } from './invocation.ts'
import { columnsOf } from './output/wrap.ts'

/**
 * The tree of commands.
 * @param isWanted only these commands are loaded, which keeps the start-up time short. The others
 * have a name and a summary.
 */
export async function createProgram(isWanted: (name: string) => boolean): Promise<Command> {
  const program = new Command('ringset')
    .description('A self-hosted instant-messaging cluster.')
    .version(version)
    .showSuggestionAfterError()
    .exitOverride()
    .configureOutput({ writeErr: () => {}, getOutHelpWidth: () => columnsOf() })
    .configureHelp({
      minWidthToWrap: 20,
      // Nearly every command has options.
      subcommandTerm: command => Help.prototype.subcommandTerm(command).replace(' [options]', '')
    })
    .helpCommand(false)
    .hook('preAction', (_, command) => resolveHandles(command))
    .addHelpText(
      'after',
      withProgram('\nExample:\n  $ ringset up        and in another terminal: ringset status')
    )
  for (const { name, summary, heading, load } of commandTable) {
    if (heading !== undefined) program.commandsGroup(`${heading}:`)
    const command = program.command(name).description(summary)
    if (isWanted(name)) (await load())(command)
  }
  return program
}
