/** Import this first in a process that reads configurations. It does what `createProgram` does. */

import { registerSettings } from '@ringset/control/config'
import { nodeFeatures } from '@ringset/features/node'
import { registerCommandNames } from '@ringset/operations/terminal'
import { commandTable } from '../../cmd/command-table.ts'

registerSettings(nodeFeatures)
registerCommandNames(commandTable.map(({ name }) => name))
