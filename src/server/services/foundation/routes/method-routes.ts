/*
 * Serves methods of the server API at the entry point. The entry point authenticates and limits the
 * caller as for any route, and the dispatcher validates, executes and audits the call. This port is
 * public, so it serves only the methods and request fields that a service lists.
 */

import { readFileSync } from 'node:fs'
import { RingsetError } from '@ringset/core/base/errors.ts'
import { idempotencyHeader, type MethodName } from '@ringset/net/rpc/api-calls.ts'
import { z } from 'zod'
import { packagePath } from '#config/package-path.ts'
import type { Caller } from '../callers/callers.ts'
import type { EntryContext } from './service.ts'

export type Json = Record<string, unknown>

export interface ServedMethod {
  /** The request fields that callers may set. Others are refused. */
  readonly fields: readonly string[]
  /** Adds the fields that depend on the caller. */
  complete?(request: Json, caller: Caller): Json
  /** The route that clients of version 3.0 call. */
  readonly alias: `${'GET' | 'POST'} /${string}`
  /** Converts the request and the answer of `alias`, if they differ from the method's. */
  viaAlias?(call: <Answer = Json>(request: Json) => Promise<Answer>, body: Json): Promise<unknown>
}

export type ServedMethods = Partial<Record<MethodName, ServedMethod>>

/** The methods for administrators are below `/admin`, so that a proxy can restrict them. */
export function serveMethods(
  { routes, callMethod }: EntryContext,
  shared: { access: 'guest' | 'administrator'; options?: { bodyLimit: number } },
  methods: ServedMethods
): void {
  const asAdministrator = shared.access === 'administrator'
  for (const { name, path, summary, input, output } of describe(methods)) {
    const { fields, complete, alias, viaAlias } = methods[name]!
    const run = (caller: Caller, given: Json, idempotencyKey?: string) => {
      const refused = Object.keys(given).find(field => !fields.includes(field))
      if (refused !== undefined)
        throw new RingsetError(
          'BAD_REQUEST',
          `the only fields at this port are: ${fields.join(', ')}`
        )
      const request = complete?.(given, caller) ?? given
      return callMethod({ ...caller, asAdministrator, idempotencyKey }, name, request)
    }
    const properties = Object.fromEntries(fields.map(field => [field, input.properties[field]]))
    const required = input.required?.filter(field => fields.includes(field)) ?? []
    const body = z.looseObject({}).meta({ ...input, properties, required })
    const route = { ...shared, summary, body, answer: z.unknown().meta(output) }
    routes.add(
      { ...route, method: 'POST', path: path.replace('/v1', asAdministrator ? '/admin' : '') },
      ({ caller, body, request }) =>
        run(caller, body, request.headers[idempotencyHeader]?.toString())
    )
    const [method, aliasPath] = alias.split(' ') as ['GET' | 'POST', string]
    const former = { method, path: aliasPath, body: method === 'POST' ? body : undefined }
    routes.add(
      { ...route, ...former, answer: z.unknown(), isHidden: true },
      ({ caller, body = {} }) =>
        viaAlias?.(request => run(caller, request) as never, body) ?? run(caller, body)
    )
  }
}

/** The paths and schemas of these methods, from the OpenAPI description of the server API. */
function* describe(methods: ServedMethods) {
  const { paths, components } = JSON.parse(
    readFileSync(packagePath('docs', 'openapi.json'), 'utf8')
  )
  const resolve = (_: string, value: { $ref?: string }) =>
    value.$ref ? components.schemas[value.$ref.split('/').at(-1)!] : value
  const schemaOf = ({ content }: { content: Json }): { properties: Json; required?: string[] } =>
    JSON.parse(JSON.stringify(content['application/json'], resolve)).schema
  for (const path of Object.keys(paths)) {
    const { operationId, summary, requestBody, responses } = paths[path].post ?? {}
    const name: MethodName = operationId
    if (name in methods)
      yield { name, path, summary, input: schemaOf(requestBody), output: schemaOf(responses[200]) }
  }
}
