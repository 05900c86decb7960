/*
 * Tells the commands that only read a cluster from those that change it. A command that is not
 * listed counts as a change, so a new one can never be applied to the wrong cluster by omission.
 */

import type { Command } from 'commander'

/** The commands that only read, apart from all that are named `list` or `show`. */
export const readingCommands: readonly string[] = [
  'app audit',
  'app events attempts',
  'app events refused',
  'app events sinks',
  'backup archive status',
  'backup verify',
  'chat download',
  'chat history',
  'chat search',
  'config get',
  'config history',
  'console',
  'doctor',
  'group find',
  'group members',
  'group read-by',
  'group room listen',
  'listen',
  'node logs',
  'node top',
  'route gateways',
  'route table',
  'route user',
  'status',
  'user devices',
  'user export',
  'user guests'
]

/** The options without which a command that has them leaves the cluster alone. */
const changingOptions = ['--apply', '--attach', '--end']

function nameOf(command: Command): string {
  return command.parent?.parent ? `${nameOf(command.parent)} ${command.name()}` : command.name()
}

/** Whether a command, with its parsed options, leaves the cluster unchanged. */
export function onlyReads(command: Command): boolean {
  const { dryRun, describe } = command.opts()
  if (dryRun || describe || ['list', 'show'].includes(command.name())) return true
  const changing = command.options.find(({ long = '' }) => changingOptions.includes(long))
  if (changing) return command.getOptionValue(changing.attributeName()) === undefined
  return readingCommands.includes(nameOf(command))
}
