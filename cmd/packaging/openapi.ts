/** Derives the OpenAPI description of the server API from api.proto and its comments. */

import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import {
  createFileRegistry,
  type DescField,
  type DescMessage,
  type DescMethod,
  fromBinary,
  getOption,
  ScalarType
} from '@bufbuild/protobuf'
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import { nodeFeatures } from '@ringset/features/node'
import { max_items, required, scope, values } from '@ringset/net/proto/api'
import { isStruct, isValue } from '@ringset/net/rpc'
import {
  actorFieldOf,
  eventsPath,
  hasEffects,
  loadMethods,
  pathOf,
  statusCodes
} from '@ringset/services/api'

const implemented = await loadMethods(nodeFeatures)

function ownFieldOf(method: DescMethod): string {
  const names = implemented.find(method)?.names ?? {}
  return (principalsOf(method).length > 0 && actorFieldOf(names)) || ''
}

const principalsOf = (method: DescMethod): string[] =>
  (implemented.find(method)?.callers ?? []).filter(one => one === 'user' || one === 'bot')

/** The access level of the method's route at an entry point: see `serveMethods`. */
function entryAccessOf(method: DescMethod): string | undefined {
  const callers = implemented.find(method)?.callers ?? []
  if (callers.includes('page')) return callers.includes('guest') ? 'guest' : 'user'
  return callers.find(one => one === 'administrator')
}

const root = join(import.meta.dirname, '../..')

const scalars: Partial<Record<ScalarType, object>> = {
  [ScalarType.STRING]: { type: 'string' },
  [ScalarType.BOOL]: { type: 'boolean' },
  [ScalarType.BYTES]: { type: 'string', contentEncoding: 'base64' },
  [ScalarType.UINT32]: { type: 'integer', minimum: 0 },
  [ScalarType.UINT64]: { type: 'integer', format: 'int64', minimum: 0 },
  [ScalarType.DOUBLE]: { type: 'number' }
}

const statusTexts: Readonly<Record<number, string>> = {
  400: 'The request is malformed',
  401: 'The key or the token is missing, unknown, revoked or expired',
  403: 'The key or the user may not do this',
  404: 'The requested resource does not exist',
  409: 'The request conflicts with the current state',
  413: 'The request or a message is too large',
  422: 'The Idempotency-Key was used for another request',
  429: 'Too many calls',
  500: 'An unexpected error',
  503: 'A part of the cluster is not available'
}

const ref = (kind: string, name: string) => ({ $ref: `#/components/${kind}/${name}` })
const problems = Object.fromEntries(
  Object.keys(statusCodes).map(code => [code, ref('responses', `Problem${code}`)])
)
const json = (message: DescMessage) => ({
  'application/json': { schema: ref('schemas', message.name) }
})

/** The comment above the element with this path in the file's descriptor. */
type Comments = (...path: number[]) => string

/** The text of docs/openapi.json. */
export function openApiText(): string {
  const buf = join(root, 'node_modules/.bin/buf')
  const image = execFileSync(buf, ['build', '--path', 'proto/ringset/api', '-o', '-'], {
    cwd: root
  })
  const registry = createFileRegistry(fromBinary(FileDescriptorSetSchema, image))
  const file = registry.getFile('ringset/api/v1/api.proto')!
  const found = new Map(
    file.proto.sourceCodeInfo!.location.map(({ path, leadingComments }) => {
      const lines = leadingComments.replaceAll(/^ /gm, '').trim()
      return [path.join(), lines.replaceAll(/(?<!\n)\n(?!\n)/g, ' ')]
    })
  )
  const comments: Comments = (...path) => found.get(path.join()) ?? ''
  const { methods } = file.services[0]!
  const inputs = reachable(methods.map(({ input }) => input))
  const ownFields = new Map(
    methods.flatMap(method => (ownFieldOf(method) ? [[method.input, ownFieldOf(method)]] : []))
  )
  const paths = methods.map((method, i) => [
    pathOf(method),
    { post: operationOf(method, comments(6, 0, 2, i)) }
  ])
  const schemas = file.messages.map((message, i) => [
    message.name,
    schemaOf(message, inputs.has(message), ownFields.get(message), (...path) =>
      comments(4, i, ...path)
    )
  ])
  const description = {
    openapi: '3.1.0',
    info: {
      title: 'ringset server API',
      version: '1',
      description: comments(6, 0),
      license: { name: 'Apache-2.0', identifier: 'Apache-2.0' }
    },
    servers: [{ url: '.', description: 'The folder from which this description is served.' }],
    security: [{ key: [] }],
    paths: { ...Object.fromEntries(paths), [eventsPath]: { get: eventsOperation() } },
    components: { ...commonComponents(), schemas: Object.fromEntries(schemas) }
  }
  return `${JSON.stringify(description, undefined, 2)}\n`
}

function reachable(messages: readonly DescMessage[]): Set<DescMessage> {
  const all = new Set(messages)
  for (const { fields } of all) for (const { message } of fields) if (message) all.add(message)
  return all
}

function operationOf(method: DescMethod, comment: string): object {
  const needed = getOption(method, scope)
  const principals = principalsOf(method)
  const field = ownFieldOf(method)
  const notes = [
    needed && `Needs the scope \`${needed}\`.`,
    principals.length > 0 && `A ${principals.join(' or a ')} can call it.`,
    field && `Only a key with the scope has to give \`${field}\`.`
  ]
  return {
    operationId: method.localName,
    tags: [needed.split(':')[0] || 'keys'],
    summary: comment.split(/(?<=\.) /)[0],
    description: `${comment}\n\n${notes.filter(Boolean).join(' ')}`.trim(),
    security: [{ key: needed === '' ? [] : [needed] }, ...principals.map(name => ({ [name]: [] }))],
    ...(hasEffects(method) && { parameters: [ref('parameters', 'IdempotencyKey')] }),
    'x-entry-access': entryAccessOf(method),
    requestBody: { required: true, content: json(method.input) },
    responses: {
      200: { description: 'The call succeeded.', content: json(method.output) },
      ...problems
    }
  }
}

function eventsOperation(): object {
  const parameter = (name: string, place: string, description: string) => {
    return { name, in: place, description, required: name === 'device', schema: { type: 'string' } }
  }
  return {
    operationId: 'events',
    tags: ['tokens'],
    summary: 'The events of `Sync` as Server-Sent Events.',
    description:
      'Each has an `Event` as its data, and a position as its id. When the stream ends, connect ' +
      'again with the last id. An event named `problem` has the error that ends a stream.',
    security: [{ key: ['tokens'] }, { user: [] }, { bot: [] }],
    parameters: [
      parameter('device', 'query', 'As in `Sync`.'),
      parameter('since', 'query', 'As in `Sync`.'),
      parameter('uid', 'query', 'The user. Only a key with the scope has to give it.'),
      parameter('Last-Event-ID', 'header', 'Replaces `since`.')
    ],
    responses: {
      200: {
        description: 'The stream has begun.',
        content: { 'text/event-stream': { schema: ref('schemas', 'Event') } }
      },
      ...problems
    }
  }
}

/** Responses always have the fields that are not `optional`, and may gain more later. */
function schemaOf(
  message: DescMessage,
  isInput: boolean,
  ownField: string | undefined,
  comments: Comments
): object {
  const isRequired = (field: DescField): boolean =>
    isInput
      ? getOption(field, required) && field.localName !== ownField
      : !field.proto.proto3Optional
  const names = message.fields.filter(isRequired).map(({ jsonName }) => jsonName)
  const properties = message.fields.map((field, i) => {
    const item = typeOf(field)
    const maxItems = getOption(field, max_items)
    const limit = maxItems > 0 && { maxItems }
    const type = field.fieldKind === 'list' ? { type: 'array', items: item, ...limit } : item
    return [field.jsonName, { ...type, description: comments(2, i) }]
  })
  return {
    type: 'object',
    description: comments(),
    properties: Object.fromEntries(properties),
    ...(names.length > 0 && { required: names }),
    ...(isInput && { additionalProperties: false })
  }
}

function typeOf(field: DescField): object {
  if (isValue(field)) return {}
  if (isStruct(field)) return { type: 'object', additionalProperties: true }
  if (field.message !== undefined) return ref('schemas', field.message.name)
  const scalar = field.fieldKind === 'map' ? undefined : field.scalar && scalars[field.scalar]
  if (!scalar) throw new Error(`${field} has a type that the OpenAPI generator does not support`)
  const words = getOption(field, values)
  return words === '' ? scalar : { ...scalar, enum: words.split(' ') }
}

function commonComponents(): object {
  const retryAfter = {
    description: 'Seconds to wait before the next attempt.',
    schema: { type: 'integer' }
  }
  const responses = Object.entries(statusCodes).map(([status, codes]) => [
    `Problem${status}`,
    {
      description: `${statusTexts[+status]}. Codes include ${codes.join(', ')}.`,
      ...(['429', '503'].includes(status) && { headers: { 'Retry-After': retryAfter } }),
      content: { 'application/problem+json': { schema: ref('schemas', 'Problem') } }
    }
  ])
  return {
    securitySchemes: {
      key: { type: 'http', scheme: 'bearer', description: 'A key from `ringset app key create`.' },
      user: { type: 'http', scheme: 'bearer', description: 'The connect token of a user.' },
      bot: { type: 'http', scheme: 'bearer', description: 'A key from `ringset app bot create`.' }
    },
    parameters: {
      IdempotencyKey: {
        name: 'Idempotency-Key',
        in: 'header',
        description:
          'A value such as a UUID that is unique to the change and is reused in every retry. If it is only for the retries of one call, begin it with `ringset-retry-`.',
        schema: { type: 'string', minLength: 1, maxLength: 255 }
      }
    },
    responses: Object.fromEntries(responses)
  }
}
