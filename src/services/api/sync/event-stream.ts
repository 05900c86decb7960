import type { ServerResponse } from 'node:http'
import { EventSchema, type Problem } from '@ringset/net/proto/api'
import type { Plain } from '@ringset/net/rpc'
import { prices, workOfValue } from '@ringset/protocol/packets'
import { currentWork } from '../../foundation/budgets/call-work.ts'
import { jsonOf } from '../wire.ts'
import type { SyncEvent } from './events.ts'

/** The client's reconnect delay. */
const retryMs = 500

/**
 * A value as one line of JSON. Three additional characters are escaped, because some clients, such
 * as Python's `requests`, also treat them as line breaks.
 */
const lineOf = (value: unknown): string =>
  JSON.stringify(value).replace(
    /[\u0085\u2028\u2029]/g,
    found => `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`
  )

/** A Server-Sent Events response. The headers are written with the first event. */
export class EventStream {
  readonly #response: ServerResponse

  constructor(response: ServerResponse) {
    this.#response = response
  }

  /** Whether the client has yet to read earlier events. */
  get isFull(): boolean {
    return this.#response.writableNeedDrain
  }

  onDrain(listener: () => void): void {
    this.#response.on('drain', listener)
  }

  /**
   * Writes a position and its event. A position without an event only keeps proxies from closing
   * the connection.
   */
  write(position: string, event: SyncEvent | undefined): void {
    if (!this.#response.headersSent) this.#writeHead(retryMs)
    const data = event && `data: ${lineOf(jsonOf(EventSchema, event))}\n`
    this.#response.write(`id: ${position}\n${data ?? ''}\n`)
    const work = currentWork()
    work?.debit(prices.streamedEvent + Math.max(workOfValue(event), data?.length ?? 0))
    // Release the call's memory, because a stream does not retain the data of earlier events.
    work?.release()
  }

  /** Ends the stream. The client reconnects after the problem's retry delay. */
  end(problem: Plain<Problem> | undefined): void {
    const pauseMs = Math.max(problem?.retryAfterMs ?? 0, retryMs)
    if (!this.#response.headersSent) this.#writeHead(pauseMs)
    else if (pauseMs > retryMs) this.#response.write(`retry: ${pauseMs}\n`)
    this.#response.end(problem && `event: problem\ndata: ${lineOf(problem)}\n\n`)
  }

  #writeHead(pauseMs: number): void {
    this.#response.writeHead(200, {
      'content-type': 'text/event-stream; charset=utf-8',
      'cache-control': 'no-store',
      'x-content-type-options': 'nosniff',
      'x-accel-buffering': 'no'
    })
    this.#response.write(`retry: ${pauseMs}\n`)
  }
}
