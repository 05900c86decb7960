import { RingsetError } from '@ringset/base'
import { afterEffect, prices, workOfValue } from '@ringset/protocol/packets'
import type { FastifyInstance, FastifyReply, FastifyRequest, RouteShorthandOptions } from 'fastify'
import type { z } from 'zod'
import type { CallWork } from '../budgets/call-work.ts'
import type { Caller, Callers } from '../callers/callers.ts'
import { jsonSizeOf } from './json-bodies.ts'
import { answers, jsonSchema } from './route-schemas.ts'

/**
 * Who may call a route. `user`, `viewer`, `administrator`: the owner of a connect token with at
 * least this role, limited per user. `guest`: like `user`, and also a guest. The conversations in
 * `sessionFields` must then be within the guest's scope, and the handler must show no other names.
 * `public`: anyone, limited per address. `custom`: the handler authenticates and limits its
 * requests, for example by a signed URL.
 */
export type Access = 'guest' | 'user' | 'viewer' | 'administrator' | 'public' | 'custom'

/** The fields of a body or a query that name a conversation. */
const sessionFields = ['session', 'to', 'place']

type Schema = z.ZodType | undefined
type Parsed<S> = S extends z.ZodType ? z.output<S> : undefined

export interface Route<A, Body, Query, Params, Answer> {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  /** Relative to `/v1`, such as `/files/:id`. */
  readonly path: string
  /** The route's summary in the OpenAPI description. */
  readonly summary: string
  /** Further fields of the OpenAPI operation, or `hide` to omit the route from the description. */
  readonly description?: { readonly hide?: boolean; readonly [field: string]: unknown }
  readonly access: A
  /** Marks a route needed to evict an intruder, so other devices cannot exhaust its rate limit. */
  readonly isRecovery?: boolean
  readonly body?: Body
  /** The query schema. As with `params`, values are strings, so use `z.coerce.number()`. */
  readonly query?: Query
  readonly params?: Params
  /** The response schema. Unlisted fields are dropped. If omitted, the result is sent as is. */
  readonly answer?: Answer
  /** For non-JSON routes: the success statuses and their meanings. */
  readonly statuses?: Readonly<Record<number, string>>
  /** Additional Fastify options. */
  readonly options?: Pick<RouteShorthandOptions, 'bodyLimit' | 'exposeHeadRoute'>
}

export interface Call<A, Body, Query, Params> {
  readonly caller: A extends 'public' | 'custom' ? undefined : Caller
  readonly body: Parsed<Body>
  readonly query: Parsed<Query>
  readonly params: Parsed<Params>
  readonly request: FastifyRequest
  readonly reply: FastifyReply
}

/** A request whose headers were accepted. Without `work`, it is not charged to a user. */
interface Admitted {
  readonly caller?: Caller
  readonly work?: CallWork
}

const admitted = new WeakMap<FastifyRequest, Admitted>()

/** The user who has made a request, once it is admitted. */
export const uidOfRequest = (request: FastifyRequest): string | undefined =>
  admitted.get(request)?.caller?.uid

/** The HTTP routes of one service. */
export class ServiceRoutes {
  /** This service's own Fastify scope, for content type parsers and `onClose`. */
  readonly app: FastifyInstance
  readonly #callers: Callers

  constructor(app: FastifyInstance, callers: Callers) {
    this.app = app
    this.#callers = callers
  }

  /**
   * Adds a route. The caller is checked before and after the body is read. A `RingsetError` thrown
   * by the handler becomes the response, with the status that http-errors.ts lists for its code.
   */
  add<
    A extends Access,
    Body extends Schema = undefined,
    Query extends Schema = undefined,
    Params extends Schema = undefined,
    Answer extends Schema = undefined
  >(
    route: Route<A, Body, Query, Params, Answer>,
    handle: (
      call: Call<A, Body, Query, Params>
    ) => Promise<Answer extends z.ZodType ? z.input<Answer> : unknown>
  ): void {
    const { method, path, summary, access, body, query, params, answer } = route
    const isOpen = access === 'public' || access === 'custom'
    this.app.route({
      ...route.options,
      method,
      url: path,
      schema: {
        summary,
        ...route.description,
        ...(body && { body: jsonSchema(body) }),
        ...(query && { querystring: jsonSchema(query) }),
        ...(params && { params: jsonSchema(params) }),
        ...(!isOpen && { security: [{ token: [] }] }),
        response: answers(answer, route.statuses)
      },
      // Disable Fastify's validation. The schemas above are only documentation; zod validates,
      // because it also applies refinements and conversions.
      validatorCompiler: () => () => true,
      onRequest: async request => {
        admitted.set(request, await this.#admit(request, access, route.isRecovery))
      },
      handler: async (request, reply) => {
        const { caller, work } = admitted.get(request)!
        // Check again, because a client could delay the body until after it is signed out.
        if (caller !== undefined && request.body !== undefined) {
          await this.#callers.check(caller)
          await this.#requireAccess(caller, access)
        }
        const run = async () => {
          const call = {
            caller,
            request,
            reply,
            params: parse(params, request.params, 'params'),
            query: parse(query, request.query, 'querystring'),
            body: parse(body, request.body, 'body')
          }
          if (caller !== undefined && access === 'guest') {
            await this.#callers.requireScope(caller, sessionsIn([call.query, call.body]))
          }
          return await handle(call as unknown as Call<A, Body, Query, Params>)
        }
        if (caller === undefined || work === undefined) return await run()
        return await this.#charged({ caller, work }, reply, run, answer !== undefined)
      }
    })
  }

  async #admit(request: FastifyRequest, access: Access, isRecovery?: boolean): Promise<Admitted> {
    if (access === 'public') this.#callers.limitAddress(request)
    if (access === 'public' || access === 'custom') return {}
    const caller = await this.#callers.authenticate(request, isRecovery)
    await this.#requireAccess(caller, access)
    // Recovery routes are not charged, because an intruder could use up the user's budget.
    if (isRecovery) return { caller }
    const { budgets } = this.#callers
    return { caller, work: await budgets.limited(caller.uid, () => budgets.admit(caller.uid)) }
  }

  /** Charges for the request body, the handler's work, and any JSON response. */
  async #charged(
    { caller, work }: Required<Admitted>,
    { request, raw }: FastifyReply,
    run: () => Promise<unknown>,
    isJson: boolean
  ): Promise<unknown> {
    const { bytes, values } = jsonSizeOf(request)
    await this.#callers.budgets.receive(caller.uid, false, async meter => meter(bytes))
    work.debit(bytes + values * prices.requestValue)
    try {
      return await work.run(async () => {
        await work.pace()
        if (request.method !== 'GET') work.accept()
        const result = await run()
        if (isJson) work.hold(workOfValue(result))
        return result
      })
    } catch (error) {
      throw afterEffect(error, work.effect)
    } finally {
      if (raw.destroyed || raw.writableFinished) work.release()
      else raw.once('close', () => work.release())
    }
  }

  async #requireAccess(caller: Caller, access: Access): Promise<void> {
    if (access === 'viewer' || access === 'administrator') {
      await this.#callers.requireRole(caller, access)
    } else if (access === 'user' && (await this.#callers.isGuest(caller))) {
      throw new RingsetError('FORBIDDEN', 'a guest cannot make this request')
    }
  }
}

function sessionsIn(parts: readonly unknown[]): string[] {
  return parts
    .flatMap(part => sessionFields.map(field => Reflect.get(Object(part), field)))
    .filter(value => typeof value === 'string')
}

/** Throws BAD_REQUEST, with the path of the invalid value below `part`. */
export function parse<S extends Schema>(schema: S, value: unknown, part: string): Parsed<S> {
  const result = schema?.safeParse(value)
  if (result?.error === undefined) return result?.data as Parsed<S>
  const { path, message } = result.error.issues[0]!
  throw new RingsetError('BAD_REQUEST', `${[part, ...path].join('/')}: ${message}`.slice(0, 300))
}
