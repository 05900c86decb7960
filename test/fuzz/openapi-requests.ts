import type { Mutator } from './mutator.ts'

interface Schema {
  readonly $ref?: string
  readonly type?: string | readonly string[]
  readonly const?: unknown
  readonly enum?: readonly unknown[]
  readonly anyOf?: readonly Schema[]
  readonly oneOf?: readonly Schema[]
  readonly properties?: Readonly<Record<string, Schema>>
  readonly required?: readonly string[]
  readonly items?: Schema
  readonly minimum?: number
  readonly minLength?: number
}

interface Described {
  readonly parameters?: readonly { name?: string; in?: string; schema?: Schema }[]
  readonly requestBody?: { content: Record<string, { schema?: Schema }> }
  readonly responses?: Record<string, { content?: Record<string, { schema?: Schema }> }>
}

export interface OpenApi {
  readonly paths: Record<string, Record<string, Described>>
  readonly components?: { readonly schemas?: Record<string, Schema> }
}

/** Makes requests for one route. */
export interface Operation {
  readonly method: string
  readonly path: string
  /** The path with its parameters and its query. */
  target(mutator: Mutator, uid: string): string
  /** A JSON value; undefined if the route has no such body. */
  body(mutator: Mutator, uid: string): unknown
  /** Like `body`, for a successful response. */
  response(mutator: Mutator, uid: string): unknown
}

/** Values for fields whose names match. Only `.invalid` hosts, which never resolve. */
const texts: readonly (readonly [RegExp, readonly string[]])[] = [
  [/^(uids?|users?|to|from|members?|owner|peer|with|bot|mentions)$/i, ['bob', 'cat', 'dan']],
  [/group/i, ['team']],
  [/room/i, ['lobby']],
  [/session|conversation/i, ['group/team', 'room/lobby', 'p2p/UID/bob']],
  [/url|endpoint/i, ['https://a.invalid/path']],
  [/mail/i, ['bob@a.invalid']],
  [/password/i, ['correct horse battery']],
  [/type$/i, ['text/plain', 'image/png']],
  [/./, ['team', 'hello', 'AAAA', '1']]
]

/** All routes of an OpenAPI description, so that a new route is fuzzed without a new case. */
export function operationsOf({ paths, components }: OpenApi): Operation[] {
  function make(mutator: Mutator, uid: string, given: Schema, name: string, depth = 0): unknown {
    const schema = given.$ref ? components!.schemas![given.$ref.split('/').at(-1)!]! : given
    const inner = (of: Schema, as = name) => make(mutator, uid, of, as, depth + 1)
    const { properties = {}, required = [], minimum = 0 } = schema
    const variants = schema.anyOf ?? schema.oneOf
    if ('const' in schema) return schema.const
    if (schema.enum) return mutator.pick(schema.enum)
    if (variants) return inner(mutator.pick(variants))
    switch ([schema.type].flat()[0]) {
      case 'boolean':
        return mutator.chance(0.5)
      case 'integer':
      case 'number':
        return Math.max(minimum, 1) + mutator.below(3)
      case 'array':
        return depth > 4 ? [] : mutator.some(2, () => inner(schema.items ?? {}))
      case 'object': {
        const isUsed = (field: string) =>
          required.includes(field) || (depth < 4 && mutator.chance(0.3))
        const used = Object.entries(properties).filter(([field]) => isUsed(field))
        return Object.fromEntries(used.map(([field, of]) => [field, inner(of, field)]))
      }
      default: {
        const text = mutator.pick(texts.find(([pattern]) => pattern.test(name))![1])
        return text.replace('UID', uid).padEnd(schema.minLength ?? 0, 'A')
      }
    }
  }

  const operationOf = (path: string, method: string, described: Described): Operation => ({
    method: method.toUpperCase(),
    path,
    target(mutator, uid) {
      let target = path
      const query: string[] = []
      for (const { name = '', in: place, schema = {} } of described.parameters ?? []) {
        if (place !== 'path' && place !== 'query') continue
        const text = mutator.text(String(make(mutator, uid, schema, name)))
        const value = mutator.or(encodeURIComponent(text.toWellFormed()), [text])
        if (place === 'path') target = target.replace(`{${name}}`, () => value)
        else if (mutator.chance(0.8)) query.push(`${name}=${value}`)
      }
      return query.length === 0 ? target : `${target}?${query.join('&')}`
    },
    body(mutator, uid) {
      const schema = described.requestBody?.content['application/json']?.schema
      return schema && make(mutator, uid, schema, 'body')
    },
    response(mutator, uid) {
      const schema = described.responses?.[200]?.content?.['application/json']?.schema
      return schema && make(mutator, uid, schema, 'body')
    }
  })
  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, described]) => operationOf(path, method, described))
  )
}
