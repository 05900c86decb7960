import { readFileSync } from 'node:fs'
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import { RingsetError } from '@ringset/base'
import { packagePath } from '@ringset/control/machine'
import { ServerApi } from '@ringset/net/proto/api'
import { type AllowedPages, type HttpServer, isAllowedPage, stopPacing } from '@ringset/net/server'
import type { InputMeter } from '../foundation/budgets/budgets.ts'
import { jsonAnswers } from './answers/answer-pieces.ts'
import { compressed } from './answers/compression.ts'
import { requestBytes } from './callers.ts'
import { type Dispatcher, type Outcome, pathOf } from './dispatcher.ts'
import { problemOf, retryAfterOf } from './problem.ts'
import { EventStream } from './sync/event-stream.ts'
import { jsonRequests } from './wire.ts'

const methodsByPath = new Map(ServerApi.methods.map(method => [pathOf(method), method]))
const descriptionPath = '/openapi.json'
/** The path that serves `Sync` as Server-Sent Events. */
export const eventsPath = '/v1/events'

const preflightHeaders = {
  'access-control-allow-headers': 'authorization, content-type, idempotency-key, last-event-id',
  'access-control-max-age': '600'
}

/** Serves the methods as `POST /v1/NAME` with JSON. The API description needs no key. */
export function httpTransport(
  dispatcher: Dispatcher,
  server: () => HttpServer,
  pages?: AllowedPages
): RequestListener {
  const description = readFileSync(packagePath('docs', 'openapi.json'))
  return async (request, response) => {
    if (pages && allowPage(request, response, pages) && request.method === 'OPTIONS') {
      return void response.writeHead(204, preflightHeaders).end()
    }
    const path = request.url?.split('?')[0] ?? ''
    const method = methodsByPath.get(path)
    const header = (name: string) => request.headers[name]?.toString()
    const connection = {
      hold: (forMs: number) => server().hold(request.socket, forMs),
      onClose(listener: () => void): void {
        if (request.socket.destroyed) listener()
        else response.once('close', listener)
      }
    }
    if (request.method === 'GET' && path === eventsPath) {
      const stream = new EventStream(response)
      const outcome = await dispatcher.dispatch({
        method: ServerApi.method.sync,
        header,
        connection: { ...connection, stream },
        requests: jsonRequests(),
        answers: jsonAnswers,
        receive: async () => Buffer.from(queryOf(request))
      })
      const problem = 'problem' in outcome ? outcome.problem : undefined
      // An EventSource never reconnects after any status but 200.
      const isEventSource = header('accept')?.includes('text/event-stream') === true
      const mayPass = problem?.retry === true || problem?.status === 500
      if (response.headersSent || (isEventSource && mayPass)) stream.end(problem)
      else respond(response, outcome)
    } else if (request.method === 'GET' && path === descriptionPath) {
      sendDescription(server(), response, description)
    } else if (method === undefined) {
      const text = `no method has this path; GET ${descriptionPath} lists the methods`
      respond(response, { problem: problemOf(new RingsetError('METHOD_UNKNOWN', text)) })
    } else if (request.method !== 'POST') {
      const problem = problemOf(new RingsetError('BAD_REQUEST', 'all methods require POST'))
      respond(response.setHeader('allow', 'POST'), { problem: { ...problem, status: 405 } })
    } else {
      const outcome = await dispatcher.dispatch({
        method,
        header,
        connection,
        requests: jsonRequests(header('content-type')),
        answers: jsonAnswers,
        receive(_, meter, caller) {
          if (meter === undefined) stopPacing(request.socket, caller.isUnpaced)
          return readBody(request, meter)
        }
      })
      respond(response, await compressed(method, request, response, outcome))
      // The rest of a refused body is discarded.
      request.resume()
    }
  }
}

/**
 * Lets the pages of `cluster.origins` read the response (CORS). Returns whether the request is from
 * such a page.
 */
function allowPage(
  { headers }: IncomingMessage,
  response: ServerResponse,
  pages: AllowedPages
): boolean {
  if (headers.origin === undefined || !isAllowedPage(headers.origin, headers.host, pages))
    return false
  // The wildcard is safe, because no response depends on cookies and only an allowed page gets this
  // header.
  response.setHeader('access-control-allow-origin', '*')
  response.setHeader('access-control-expose-headers', 'date, retry-after')
  return true
}

function sendDescription(server: HttpServer, response: ServerResponse, description: Buffer): void {
  try {
    server.chargeDocument(response)
    response.writeHead(200, { 'content-type': 'application/json' }).end(description)
  } catch (error) {
    respond(response, { problem: problemOf(error) })
  }
}

/**
 * Returns the query as JSON. A reconnecting client reuses its URL, so the position in the header
 * takes precedence.
 */
function queryOf({ url = '', headers }: IncomingMessage): string {
  const fields = Object.fromEntries(new URLSearchParams(url.slice(eventsPath.length)))
  return JSON.stringify({ ...fields, since: headers['last-event-id'] || fields.since })
}

/**
 * Reads the request body. Accepting any content type is safe, because a browser cannot send the key
 * without a preflight request.
 */
function readBody(request: IncomingMessage, meter: InputMeter | undefined): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = []
    let bytes = 0
    const take = (chunk: Buffer): void => {
      bytes += chunk.length
      try {
        if (bytes > requestBytes) throw new RingsetError('REQUEST_TOO_LARGE')
        meter?.(bytes)
        chunks.push(chunk)
      } catch (error) {
        request.off('data', take).pause()
        chunks.length = 0
        reject(error)
      }
    }
    request.on('data', take)
    request.once('end', () => resolve(Buffer.concat(chunks)))
    request.once('close', () => {
      if (!request.complete) reject(new RingsetError('BAD_REQUEST', 'the request is incomplete'))
    })
  })
}

function respond(response: ServerResponse, outcome: Outcome): void {
  response.setHeader('cache-control', 'no-store').setHeader('x-content-type-options', 'nosniff')
  if ('pieces' in outcome) {
    if (outcome.isReplayed) response.setHeader('idempotent-replayed', 'true')
    response.setHeader('content-type', 'application/json')
    const { pieces } = outcome
    response.setHeader(
      'content-length',
      pieces.reduce((sum, { length }) => sum + length, 0)
    )
    for (const piece of pieces.slice(0, -1)) response.write(piece)
    response.end(pieces.at(-1))
    return
  }
  const { problem } = outcome
  const retryAfter = retryAfterOf(problem)
  if (retryAfter !== undefined) response.setHeader('retry-after', retryAfter)
  if (problem.status === 401) response.setHeader('www-authenticate', 'Bearer')
  response.statusCode = problem.status
  response.setHeader('content-type', 'application/problem+json')
  response.end(`${JSON.stringify(problem)}\n`)
}
