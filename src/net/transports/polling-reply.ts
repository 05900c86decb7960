import type { IncomingMessage, ServerResponse } from 'node:http'
import { pollingContentType, pollingHeader } from './polling-protocol.ts'

/** The response channel of one long-polling request, possibly through another gateway. */
export interface PollingReply {
  /** Called if the client or a proxy aborts the request before the response. */
  onAborted: (() => void) | undefined
  /** Sends the response. Further calls have no effect. */
  send(status: number, body?: Buffer): void
}

/** Answers a request that has arrived at this gateway. */
export class HttpReply implements PollingReply {
  onAborted: (() => void) | undefined
  readonly #response: ServerResponse
  #isOver = false

  constructor(response: ServerResponse) {
    this.#response = response
    response.on('close', () => {
      if (this.#isOver) return
      this.#isOver = true
      this.onAborted?.()
    })
  }

  /**
   * Sends the response. Any page may read the response, because the connection's secret is not a
   * cookie. A refusal closes the socket if the request body has not fully arrived. Otherwise the
   * socket stays open, because a proxy would replace it, and a TLS handshake costs much more than a
   * refusal.
   */
  send(status: number, body?: Buffer): void {
    if (this.#isOver) return
    this.#isOver = true
    const headers = [
      'Access-Control-Allow-Origin',
      '*',
      'Cache-Control',
      'no-store',
      'Vary',
      pollingHeader,
      'Content-Type',
      pollingContentType,
      'Content-Length',
      `${body?.length ?? 0}`
    ]
    if (status >= 400 && hasUnreceivedBody(this.#response.req)) headers.push('Connection', 'close')
    else if (status >= 400) this.#response.req.resume()
    this.#response.writeHead(status, headers).end(body)
  }
}

/**
 * Whether part of the request body has not arrived. It checks the headers too, because a request
 * without a body is not yet `complete` when its handler starts.
 */
function hasUnreceivedBody({ complete, headers }: IncomingMessage): boolean {
  return !complete && ('content-length' in headers || 'transfer-encoding' in headers)
}
