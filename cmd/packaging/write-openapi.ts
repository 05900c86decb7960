/** The last step of `npm run gen`. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { openApiText } from './openapi.ts'
import { dartFiles } from './sdk-types/dart-types.ts'
import { pythonMethods } from './sdk-types/python-methods.ts'
import { typeScriptFiles } from './sdk-types/typescript-types.ts'

const root = join(import.meta.dirname, '../..')
const description = openApiText()
writeFileSync(join(root, 'docs/openapi.json'), description)
for (const [path, text] of Object.entries(dartFiles(description))) {
  writeFileSync(join(root, 'src/sdk/dart', path), text)
}
for (const [path, text] of Object.entries(typeScriptFiles(description))) {
  writeFileSync(join(root, 'src/sdk', path), text)
}
writeFileSync(join(root, 'src/sdk/python/ringset/api_methods.py'), pythonMethods(description))
