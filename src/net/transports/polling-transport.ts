import type { IncomingMessage, ServerResponse } from 'node:http'
import {
  dropBytes,
  firstBytes,
  pollingContentType,
  pollingDataBytes,
  pollingStatuses,
  pollingWaitMs
} from './polling-protocol.ts'
import type { Transport, TransportOwner } from './transport.ts'

/** Time for the next `receive` after a response, which may still be on a slow link. */
const nextPollMs = 20_000
/** The same after the client or a proxy has given up a `receive`, as when a page is closed. */
const abortedPollMs = 3_000
/** Cost of a request in the budget of the user, in addition to its frames. */
const requestCostBytes = 1_024

export interface PollingPorts {
  /** Charges data that does not become a frame to the budget of the user. */
  charge(sizeBytes: number): void
  /** Called once, before the owner learns of the end. */
  onClosed(): void
}

/** A request whose data is being read. */
interface Upload {
  readonly request: IncomingMessage
  /** Of its next byte in the sequence of all bytes of the client. */
  offset: number
}

/**
 * The accepting side of a connection by long polling. Each direction is one sequence of bytes, and
 * each request states its offset in it, so that a repeated request has no further effect.
 */
export class PollingTransport implements Transport {
  owner!: TransportOwner
  readonly error = null
  bytesRead = 0
  /** Written bytes that the client has not confirmed. */
  pendingBytes = 0
  isAuthenticated = false
  readonly #ports: PollingPorts
  readonly #unconfirmed: Buffer[] = []
  #confirmedBytes = 0
  /** Offset of the end of the last response with data. */
  #answeredBytes = 0
  #state: 'open' | 'ending' | 'closed' = 'open'
  #reading = true
  /** The `receive` that waits for data. */
  #poll: ServerResponse | undefined
  #upload: Upload | undefined
  /** Ends the waiting `receive`, or else the connection. */
  #timer: NodeJS.Timeout | undefined

  constructor(ports: PollingPorts) {
    this.#ports = ports
  }

  /** Answers `open`. A refusal of the connection has been written by now. */
  open(response: ServerResponse, secret: Buffer): void {
    this.#answer(response, secret)
  }

  /** Answers when there are bytes from `offset` on. It confirms those before. */
  receive(response: ServerResponse, offset: number): void {
    // A proxy may deliver a request that the client has given up and repeated.
    if (offset < this.#confirmedBytes || offset > this.#answeredBytes) {
      respond(response, pollingStatuses.invalid)
      return
    }
    if (this.#poll !== undefined) respond(this.#poll, 200)
    this.#poll = response
    this.#after(pollingWaitMs, () => this.#endPoll())
    response.once('close', () => {
      if (this.#poll !== response) return
      this.#poll = undefined
      this.#after(abortedPollMs, () => this.destroy())
    })
    const wasFull = this.full
    dropBytes(this.#unconfirmed, offset - this.#confirmedBytes)
    this.pendingBytes -= offset - this.#confirmedBytes
    this.#confirmedBytes = offset
    this.#ports.charge(requestCostBytes + this.#answeredBytes - offset)
    if (wasFull && !this.full) this.owner.drained()
    this.#flush()
  }

  /**
   * Delivers the rest of the body, without the bytes that have arrived before. Answers when the
   * owner has read all of it.
   */
  send(request: IncomingMessage, response: ServerResponse, offset: number, isLast: boolean): void {
    if (offset > this.bytesRead) {
      respond(response, pollingStatuses.invalid)
      return
    }
    this.#upload?.request.destroy()
    const upload = { request, offset }
    this.#upload = upload
    this.#ports.charge(requestCostBytes)
    request.on('readable', this.#read).once('end', () => {
      if (this.#upload !== upload) return
      this.#upload = undefined
      respond(response, 200)
      if (isLast) this.destroy()
    })
    this.#read()
  }

  get reading(): boolean {
    return this.#reading
  }

  set reading(reading: boolean) {
    if (reading && !this.#reading) process.nextTick(this.#resume)
    this.#reading = reading
  }

  get writable(): boolean {
    return this.#state === 'open'
  }

  get full(): boolean {
    return this.pendingBytes >= 2 * pollingDataBytes
  }

  authenticated(): void {
    this.isAuthenticated = true
  }

  /** `bytes` are copied: they may be a small part of a large buffer, and wait for long. */
  write(bytes: Buffer): void {
    this.#unconfirmed.push(Buffer.from(bytes))
    this.pendingBytes += bytes.length
    this.#flush()
  }

  end(): void {
    if (this.#state !== 'open') return
    this.#state = 'ending'
    this.#flush()
  }

  destroy(): void {
    if (this.#state === 'closed') return
    this.#state = 'closed'
    clearTimeout(this.#timer)
    if (this.#poll !== undefined) respond(this.#poll, pollingStatuses.ended)
    this.#upload?.request.destroy()
    this.#poll = undefined
    this.#upload = undefined
    this.#unconfirmed.length = 0
    this.#ports.onClosed()
    // As with a socket, the owner is not called from its own call.
    process.nextTick(() => this.owner.closed())
  }

  reset(): void {
    this.destroy()
  }

  readonly #resume = (): void => {
    this.#read()
    this.#flush()
  }

  readonly #read = (): void => {
    while (this.#reading && this.#upload !== undefined) {
      const upload = this.#upload
      const chunk: Buffer | null = upload.request.read()
      if (chunk === null) return
      const fresh = chunk.subarray(this.bytesRead - upload.offset)
      upload.offset += chunk.length
      this.bytesRead += fresh.length
      if (fresh.length < chunk.length) this.#ports.charge(chunk.length - fresh.length)
      if (fresh.length > 0) this.owner.received(fresh)
    }
  }

  #flush(): void {
    if (this.#poll === undefined) return
    const isRepeated = this.#answeredBytes > this.#confirmedBytes
    // A client without a budget must not download the same bytes again and again.
    if (this.pendingBytes > 0 && (this.#reading || !isRepeated)) this.#endPoll()
    else if (this.pendingBytes === 0 && this.#state === 'ending') this.destroy()
  }

  #endPoll(): void {
    const poll = this.#poll!
    this.#poll = undefined
    this.#answer(poll)
  }

  #answer(response: ServerResponse, ...prefix: Buffer[]): void {
    this.#answeredBytes = this.#confirmedBytes + Math.min(this.pendingBytes, pollingDataBytes)
    const data = firstBytes(this.#unconfirmed, pollingDataBytes)
    respond(response, 200, Buffer.concat([...prefix, ...data]))
    if (this.#state !== 'closed') this.#after(nextPollMs, () => this.destroy())
  }

  #after(delayMs: number, run: () => void): void {
    clearTimeout(this.#timer)
    this.#timer = setTimeout(run, delayMs)
  }
}

/**
 * Any page may read the response, because the secret of a connection is not a cookie. A refusal
 * closes the socket: its request may be unread, and a load balancer may choose another gateway for
 * the next one.
 */
export function respond(response: ServerResponse, status: number, body?: Buffer): void {
  response.writeHead(status, {
    'Access-Control-Allow-Origin': '*',
    'Cache-Control': 'no-store',
    'Content-Type': pollingContentType,
    'Content-Length': body?.length ?? 0,
    ...(status >= 400 && { Connection: 'close' })
  })
  response.end(body)
}
