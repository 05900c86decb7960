import type { ServerResponse } from 'node:http'
import { pollingContentType, pollingHeader } from './polling-protocol.ts'

/** The way back to the client of one request of long polling, possibly through another gateway. */
export interface PollingReply {
  /** This callback runs if the client or a proxy gives the request up before its response. */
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
   * Any page may read the response, because the secret of a connection is not a cookie. A refusal
   * closes the socket, because its request may be unread.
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
    if (status >= 400) headers.push('Connection', 'close')
    this.#response.writeHead(status, headers).end(body)
  }
}
