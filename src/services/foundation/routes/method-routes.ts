/*
 * Serves server API methods at the entry point. The entry point authenticates and limits the caller
 * as for any route, and the dispatcher validates, executes and audits the call. This port is
 * public, so it serves only the methods and request fields that a service lists.
 */

import { readFileSync } from 'node:fs'
import { assert, RingsetError } from '@ringset/base'
import { packagePath } from '@ringset/control/machine'
import { idempotencyHeader, type MethodName } from '@ringset/net/rpc'
import type { FastifyReply, FastifyRequest } from 'fastify'
import { z } from 'zod'
import type { Caller } from '../callers/callers.ts'
import type { EntryContext } from './service.ts'

export type Json = Record<string, unknown>

export interface ServedMethod {
  /** The request fields that callers may set. Others are refused. */
  readonly fields: readonly string[]
  /** Applies the rules of this port, and adds fields. The request has not been validated yet. */
  complete?(request: Json, caller: Caller, http: FastifyRequest): Json | Promise<Json>
}

export type ServedMethods = Partial<Record<MethodName, ServedMethod>>

/**
 * The `callers` of a method decide who may use its route. Administrators' methods are served under
 * `/admin`, so that a proxy can restrict them.
 */
export function serveMethods(
  { routes, callMethod }: EntryContext,
  methods: ServedMethods,
  options?: { bodyLimit: number }
): void {
  for (const { name, path, summary, access, input, output } of describe(methods)) {
    const asAdministrator = access === 'administrator'
    const { fields, complete } = methods[name]!
    const run = async (caller: Caller, given: Json, reply: FastifyReply) => {
      const http = reply.request
      if (Object.keys(given).some(field => !fields.includes(field)))
        throw new RingsetError(
          'BAD_REQUEST',
          `the only fields accepted on this port are: ${fields.join(', ')}`
        )
      const request = (await complete?.(given, caller, http)) ?? given
      const idempotencyKey = http.headers[idempotencyHeader]?.toString()
      const completed = Object.keys(request).filter(field => request[field] !== given[field])
      const asSent = Object.fromEntries(completed.map(field => [field, given[field]]))
      const call = { ...caller, asAdministrator, idempotencyKey, asSent }
      const { answer, isReplayed } = await callMethod(call, name, request)
      if (isReplayed) reply.header('idempotent-replayed', 'true')
      return answer
    }
    const properties = Object.fromEntries(fields.map(field => [field, input.properties[field]]))
    const required = input.required?.filter(field => fields.includes(field)) ?? []
    routes.add(
      {
        access,
        ...(options && { options }),
        method: 'POST',
        path: path.replace('/v1', asAdministrator ? '/admin' : ''),
        summary,
        body: z.looseObject({}).meta({ ...input, properties, required }),
        answer: z.unknown().meta(output)
      },
      ({ caller, body, reply }) => run(caller, body, reply)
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
    if (!(name in methods)) continue
    const access: 'guest' | 'user' | 'administrator' = paths[path].post['x-entry-access']
    assert(access !== undefined, `${name} has a caller at the entry point`)
    const [input, output] = [schemaOf(requestBody), schemaOf(responses[200])]
    yield { name, path, summary, access, input, output }
  }
}
