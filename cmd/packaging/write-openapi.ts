/** The last step of `npm run gen`. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { dartFiles } from './dart-types.ts'
import { openApiText } from './openapi.ts'

const root = join(import.meta.dirname, '../..')
const description = openApiText()
writeFileSync(join(root, 'docs/openapi.json'), description)
for (const [path, text] of Object.entries(dartFiles(description))) {
  writeFileSync(join(root, 'src/sdk/dart', path), text)
}
