/** The parts of docs/openapi.json from which the SDKs' types are generated. */

export interface Schema {
  readonly type?: string
  readonly $ref?: string
  readonly description?: string
  readonly contentEncoding?: string
  readonly enum?: readonly string[]
  readonly items?: Schema
  readonly properties?: Readonly<Record<string, Schema>>
  readonly required?: readonly string[]
}

interface Body {
  readonly content: { readonly 'application/json': { readonly schema: Schema } }
}

export interface Operation {
  readonly operationId: string
  readonly description: string
  readonly security: readonly object[]
  readonly parameters?: readonly object[]
  readonly requestBody: Body
  readonly responses: { readonly 200: Body }
}

export interface Description {
  readonly paths: Readonly<Record<string, { readonly post?: Operation }>>
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> }
}

export const nameOf = ({ $ref = '' }: Schema): string => $ref.split('/').at(-1)!
export const schemaOf = (body: Body): string => nameOf(body.content['application/json'].schema)
