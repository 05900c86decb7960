import { RingsetError, version } from '@ringset/base'
import {
  columnsOf,
  emit,
  print,
  program as programName,
  refusePastedSecrets,
  registerCommandNames,
  tableLines
} from '@ringset/operations/terminal'
import { Command, Help } from 'commander'
import { commandTable } from './command-table.ts'
import { beginsWith, refuseGuessedCommand } from './command-words.ts'
import { resolveUsers } from './named-users.ts'

/**
 * Builds the command tree.
 * @param words a command line. To keep startup fast, only the command that it invokes is loaded,
 * and the others get just a name and a summary. If omitted, all commands are loaded.
 */
export async function createProgram(words?: readonly string[]): Promise<Command> {
  registerCommandNames(commandTable.map(({ name }) => name))
  const wanted = words && commandTable.findLast(({ name }) => beginsWith(words, name))?.name
  if (words === undefined || wanted !== undefined) await registerFeatureSettings()
  const program = rootCommand()
  const commands = new Map([['', program]])
  for (const { name, summary, heading, isDefault = false, load } of commandTable) {
    const path = name.split(' ')
    const parent = path.slice(0, -1).join(' ')
    if (heading !== undefined) program.commandsGroup(`${heading}:`)
    const command = commands.get(parent)!.command(path.at(-1)!, { isDefault })
    commands.set(name, command.summary(summary).description(summary))
    const isWanted = words === undefined || wanted === name || (isDefault && wanted === parent)
    if (isWanted && load) await (await load())(command)
  }
  const help = program
    .command('help')
    .description('show the subcommands, options and examples of a command')
    .argument('[command...]', 'a command, possibly with its subcommand')
    .option('--all', 'list all commands and subcommands')
  help.action((names: string[], { all }: { all?: true }) => (all ? listAll() : showHelp(names)))
  return program
}

function rootCommand(): Command {
  return new Command('ringset')
    .description(
      `A self-hosted instant-messaging cluster. Get started with \`${programName()} up\`.`
    )
    .version(version)
    .showSuggestionAfterError()
    .exitOverride()
    .configureOutput({
      writeOut: text => emit(process.stdout, text),
      writeErr: text => emit(process.stderr, text),
      outputError: () => {},
      getOutHelpWidth: () => columnsOf()
    })
    .configureHelp({
      minWidthToWrap: 20,
      // Omit "[options]", because nearly every command has options.
      subcommandTerm: command =>
        command.parent?.parent
          ? Help.prototype.subcommandTerm(command).replace(' [options]', '')
          : command.name()
    })
    .helpCommand(false)
    .hook('preAction', (_, command) => {
      refusePastedSecrets(command)
      return resolveUsers(command)
    })
}

/** The commands below `command` that have no subcommands, by their names, such as `set add`. */
export function leavesOf(command: Command, prefix = ''): [name: string, command: Command][] {
  return command.commands.flatMap((inner): [string, Command][] => {
    const name = prefix + inner.name()
    return inner.commands.length > 0 ? leavesOf(inner, `${name} `) : [[name, inner]]
  })
}

async function listAll(): Promise<void> {
  const rows = leavesOf(await createProgram()).map(([name, command]) => [
    name,
    command.summary() || command.description()
  ])
  tableLines(['command', 'summary'], rows).forEach(print)
}

/**
 * Registers the features' settings. They are loaded on demand, because printing the command list or
 * the version needs no schemas.
 */
async function registerFeatureSettings(): Promise<void> {
  const { nodeFeatures } = await import('@ringset/features/node')
  const { registerSettings } = await import('@ringset/control/config')
  registerSettings(nodeFeatures)
}

/** Throws USAGE for an unknown command. */
async function showHelp(names: readonly string[]): Promise<void> {
  refuseGuessedCommand(names)
  let command = await createProgram(names)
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
