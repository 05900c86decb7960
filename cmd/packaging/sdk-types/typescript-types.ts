/** Derives the types and the method table of `createApiClient` from the OpenAPI description. */

import { type Description, nameOf, type Schema, schemaOf } from './description.ts'

const header = '// `npm run gen` writes this file. Do not edit it.\n'

function comment(text = '', indent = ''): string {
  const line = text.replaceAll(/\s+/g, ' ').replaceAll('*/', '* /')
  return line === '' ? '' : `${indent}/** ${line} */\n`
}

function typeOf(schema: Schema): string {
  if (schema.$ref !== undefined) return nameOf(schema)
  if (schema.enum !== undefined) return schema.enum.map(word => `'${word}'`).join(' | ')
  if (schema.type === 'array') return `ReadonlyArray<${typeOf(schema.items!)}>`
  if (schema.type === 'object') return 'Readonly<Record<string, unknown>>'
  return schema.type === 'integer' ? 'number' : (schema.type ?? 'unknown')
}

function interfaceOf(
  name: string,
  { description, properties = {}, required = [] }: Schema
): string {
  const fields = Object.entries(properties).map(([field, schema]) => {
    const about = `${schema.description}${schema.contentEncoding ? ' In base64.' : ''}`
    const type = required.includes(field)
      ? `: ${typeOf(schema)}`
      : `?: ${typeOf(schema)} | undefined`
    return `${comment(about, '  ')}  readonly ${field}${type}\n`
  })
  if (fields.length === 0)
    return `${comment(description)}export type ${name} = Record<string, never>\n`
  return `${comment(description)}export interface ${name} {\n${fields.join('')}}\n`
}

/** The generated files, by their paths in src/sdk. @param openApi the text of openapi.json. */
export function typeScriptFiles(openApi: string): Record<string, string> {
  const { paths, components } = JSON.parse(openApi) as Description
  const calls = Object.entries(paths).flatMap(([path, { post }]) => (post ? { path, post } : []))
  const types = Object.entries(components.schemas).map(([name, schema]) =>
    interfaceOf(name, schema)
  )
  const methods = calls.map(({ post }) => {
    const request = schemaOf(post.requestBody)
    const mark = components.schemas[request]!.required === undefined ? '?' : ''
    const parameters = `request${mark}: ${request}, options?: Options`
    return `${comment(post.description, '  ')}  readonly ${post.operationId}: (${parameters}) => Promise<${schemaOf(post.responses[200])}>\n`
  })
  const rows = calls.map(
    ({ path, post }) =>
      `  ${post.operationId}: { path: '${path}', hasKey: ${post.parameters !== undefined} }`
  )
  return {
    'backend/api/api-types.gen.ts': `${header}\n${types.join('\n')}\n/** The methods of the server API. */\nexport interface Methods<Options> {\n${methods.join('')}}\n`,
    'backend/api/api-methods.gen.ts': `${header}\nexport const apiMethods = {\n${rows.join(',\n')}\n} as const\n`
  }
}
