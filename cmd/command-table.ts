import { toolFeatures } from '@ringset/features/tools'
import type { CommandEntry } from '@ringset/operations/cli'
import { commands as coreCommands } from './commands.gen.ts'

/** Every command that is loaded separately, in the order of the help text; parents come first. */
export const commandTable: readonly CommandEntry[] = [
  ...coreCommands,
  ...toolFeatures.flatMap(({ commands = [] }) => commands)
]
