/** The step of `npm run gen` that follows `buf generate`. */

import { readFileSync, writeFileSync } from 'node:fs'
import { compacted } from './compacted.ts'

for (const name of ['api', 'control']) {
  const file = `src/net/rpc/gen/ringset/${name}/v1/${name}_pb.ts`
  writeFileSync(file, compacted(readFileSync(file, 'utf8')))
}
