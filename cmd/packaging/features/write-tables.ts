/** A step of `npm run gen`. It has its own process, because later steps import its results. */

import { writeFileSync } from 'node:fs'
import { nodeFeatures } from '@ringset/features/node-features.ts'
import { packagePath } from '@ringset/server/config/package-path.ts'
import { generatedTables } from './generated-tables.ts'

for (const [path, text] of Object.entries(generatedTables(nodeFeatures))) {
  writeFileSync(packagePath(path), text)
}
