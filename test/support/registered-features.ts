/** Import this first in a process that reads configurations. It does what `createProgram` does. */

import { registerSettings } from '@ringset/control/config/feature-settings.ts'
import { nodeFeatures } from '@ringset/features/node-features.ts'
import { registerCommandNames } from '@ringset/operations/cli/invocation.ts'
import { commandTable } from '../../cmd/command-table.ts'

registerSettings(nodeFeatures)
registerCommandNames(commandTable.map(({ name }) => name))
