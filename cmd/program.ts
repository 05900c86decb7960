import { RingsetError } from '@ringset/core/base/errors.ts'
import { version } from '@ringset/core/base/version.ts'
import { program as programName, registerCommandNames } from '@ringset/operations/cli/invocation.ts'
import { columnsOf } from '@ringset/operations/cli/wrap.ts'
import { Command, Help } from 'commander'
import { commandTable } from './command-table.ts'
import { resolveHandles } from './handles.ts'
import { commonHelp, fullHelp } from './help.ts'

/**
 * The tree of commands.
 * @param isWanted only these commands are loaded, which keeps the start-up time short. The others
 * have a name and a summary.
 */
export async function createProgram(isWanted: (name: string) => boolean): Promise<Command> {
  registerCommandNames(commandTable.map(({ name }) => name))
  if (commandTable.some(({ name }) => isWanted(name))) await registerFeatureSettings()
  const program = new Command('ringset')
    .description('A self-hosted instant-messaging cluster.')
    .version(version)
    .showSuggestionAfterError()
    .exitOverride()
    .configureOutput({ writeErr: () => {}, getOutHelpWidth: () => columnsOf() })
    .configureHelp({
      minWidthToWrap: 20,
      // Nearly every command has options.
      subcommandTerm: command => Help.prototype.subcommandTerm(command).replace(' [options]', ''),
      formatHelp: (command, helper) =>
        command.parent === null
          ? commonHelp(command, helper)
          : Help.prototype.formatHelp.call(helper, command, helper)
    })
    .helpCommand(false)
    .hook('preAction', (_, command) => resolveHandles(command))
  for (const { name, summary, heading, load } of commandTable) {
    if (heading !== undefined) program.commandsGroup(`${heading}:`)
    const command = program.command(name).description(summary)
    if (isWanted(name)) (await load())(command)
  }
  program
    .command('help')
    .description('show the options of a command, or list the commands')
    .argument('[command...]', 'a command, possibly with its subcommand')
    .option('--all', 'list all commands')
    .action(async (names: string[], { all }: { all?: true }) => {
      if (all && names.length === 0) program.configureOutput().writeOut!(fullHelp(program))
      else await showHelp(names)
    })
  return program
}

/** On demand, because the list of commands and the version need no schemas. */
async function registerFeatureSettings(): Promise<void> {
  const { nodeFeatures } = await import('@ringset/features/node-features.ts')
  const { registerSettings } = await import('@ringset/server/config/feature-settings.ts')
  registerSettings(nodeFeatures)
}

/** Throws USAGE for an unknown command. */
async function showHelp(names: readonly string[]): Promise<void> {
  let command = await createProgram(name => name === names[0])
  for (const name of names) {
    const next = command.commands.find(each => each.name() === name)
    if (next === undefined) {
      const text = `there is no command \`${names.join(' ')}\`; \`${programName()} help --all\` lists them`
      throw new RingsetError('USAGE', text)
    }
    command = next
  }
  command.outputHelp()
}
