/* The operations of all ports, as their declarations describe them. */

import type { DescMethod } from '@bufbuild/protobuf'
import { ServerApi } from '@ringset/net/proto/api'
import type { KindName } from '@ringset/protocol/packets'
import { consoleCalls, kindsOfUsers } from '../access-probes.ts'
import {
  type JsonSchema,
  type Shape,
  shapeOfMessage,
  shapeOfPacket,
  shapeOfSchema
} from '../costs/shapes.ts'
import { packetSamples } from '../packet-samples.ts'

export type Operation = { readonly name: string; readonly shape: Shape } & (
  | { readonly family: 'api'; readonly method: DescMethod }
  | { readonly family: 'packet'; readonly kind: KindName }
  /** `inQuery` and the names in `path` are taken from the request, and the rest is its body. */
  | {
      readonly family: 'route'
      readonly verb: string
      readonly path: string
      readonly inQuery: readonly string[]
    }
)

interface Route {
  readonly parameters?: readonly { name: string; in: string; required?: true; schema: JsonSchema }[]
  readonly requestBody?: { content: Record<string, { schema: JsonSchema }> }
}

export async function declaredOperations(entry: string): Promise<Operation[]> {
  const ofApi = ServerApi.methods.map(
    (method): Operation => ({
      family: 'api',
      name: method.name,
      method,
      shape: shapeOfMessage(method.input)
    })
  )
  const ofGateway = kindsOfUsers().map(
    (kind): Operation => ({
      family: 'packet',
      name: kind,
      kind,
      shape: shapeOfPacket(kind, packetSamples[kind])
    })
  )
  const ofConsole = Object.entries(consoleCalls).map(([name, verb]) =>
    routeOf(verb, `/console/api/${name}`, {
      parameters: [{ name: 'name', in: 'query', required: true, schema: { type: 'string' } }]
    })
  )
  const { paths } = (await (await fetch(`${entry}/v1/openapi.json`)).json()) as {
    paths: Record<string, Record<string, Route>>
  }
  const ofEntry = Object.entries(paths).flatMap(([path, routes]) =>
    Object.entries(routes).map(([verb, route]) => routeOf(verb.toUpperCase(), path, route))
  )
  return [...ofGateway, ...ofEntry, ...ofConsole, ...ofApi]
}

function routeOf(verb: string, path: string, { parameters = [], requestBody }: Route): Operation {
  const schema = requestBody?.content['application/json']?.schema
  const body = schema && shapeOfSchema(schema)
  const { fields = {}, required = [] } = body?.type === 'object' ? body : {}
  const named = Object.fromEntries(parameters.map(one => [one.name, shapeOfSchema(one.schema)]))
  const shape: Shape = {
    type: 'object',
    fields: { ...fields, ...named },
    required: [...required, ...parameters.flatMap(one => (one.required ? one.name : []))]
  }
  const inQuery = parameters.flatMap(one => (one.in === 'query' ? one.name : []))
  return { family: 'route', name: `${verb} ${path}`, verb, path, inQuery, shape }
}
