import type { ToolFeature } from '@ringset/operations/cli'
import { botTools } from './bots/tools.ts'
import { callTools } from './calls/tools.ts'
import { importTools } from './import/tools.ts'
import { pushTools } from './push/tools.ts'
import { statisticsTools } from './statistics/tools.ts'

/** The features that add to the command line and the console. */
export const toolFeatures: readonly ToolFeature[] = [
  botTools,
  callTools,
  importTools,
  pushTools,
  statisticsTools
]
