import { program } from '@ringset/operations/cli/invocation.ts'
import { Command, Help } from 'commander'
import { commandTable } from './command-table.ts'

/** What `ringset --help` lists, by heading. `ringset help --all` lists the whole table. */
const commonCommands: Readonly<Record<string, readonly string[]>> = {
  'Try it on this computer': ['up', 'down', 'console', 'chaos'],
  'Send and read messages': ['send', 'listen', 'history', 'group'],
  'Run it in production': ['deploy', 'user', 'status', 'doctor', 'backup', 'upgrade', 'set']
}

/**
 * The help of the root command with only the common commands. The others are not hidden in the
 * tree, because completion and the suggestions for a typo need them.
 */
export function commonHelp(root: Command, helper: Help): string {
  const common = new Command(root.name()).description(root.description()).helpCommand(false)
  for (const option of root.options) common.addOption(option)
  for (const [heading, names] of Object.entries(commonCommands)) {
    common.commandsGroup(`${heading}:`)
    for (const name of names) {
      common.command(name).description(commandTable.find(entry => entry.name === name)!.summary)
    }
  }
  return `${Help.prototype.formatHelp.call(helper, common, helper)}
Begin with \`${program()} up\`. \`${program()} help --all\` lists all ${commandTable.length} commands,
and \`${program()} help COMMAND\` shows the options and examples of one.
`
}

/** The help of the root command with all commands. */
export function fullHelp(root: Command): string {
  const helper = root.createHelp()
  helper.prepareContext({ helpWidth: root.configureOutput().getOutHelpWidth!() })
  return Help.prototype.formatHelp.call(helper, root, helper)
}
