import type { Readable } from 'node:stream'
import {
  briefWaitMs,
  dropBytes,
  exchangeFieldsBytes,
  firstBytes,
  offsetBytes,
  pollingDataBytes,
  pollingStatuses,
  pollingWaitMs,
  readOffset,
  writeOffset
} from './polling-protocol.ts'
import type { PollingReply } from './polling-reply.ts'
import type { Transport, TransportOwner } from './transport.ts'

/** How long to wait for the next `receive` after a response, which a slow link may delay. */
const nextPollMs = 20_000
/**
 * Timeout for the next `receive` after the client or a proxy has aborted a `receive`, as when a
 * page is closed.
 */
const abortedPollMs = 3_000
/** The fixed cost of a request, charged to the user's budget in addition to its frames. */
const requestCostBytes = 1_024
/**
 * The minimum interval between responses to a client that only listens, after an initial burst. A
 * response costs much more than the messages in it. A WebSocket client acknowledges a busy group at
 * the same interval.
 */
const pushIntervalMs = 500
/** Burst size for responses to a client that only listens. At the limit: messages are batched. */
const pushBurst = 4
/** Once this much data is pending, it is sent without delay. */
const promptBytes = 16 * 1024

export interface PollingPorts {
  /** Charges the user's budget for received data that produces no frame. */
  charge(sizeBytes: number): void
  /** Called once when the connection closes, before the owner is notified. */
  onClosed(): void
}

/** A request whose data is being read. */
interface Upload {
  readonly body: Readable
  readonly reply: PollingReply
  /** The position of the upload's next byte in the client's byte stream. */
  offset: number
}

/** A request that waits for data. */
interface Poll {
  readonly reply: PollingReply
  readonly isExchange: boolean
  /** The data that an `exchange` carried, kept until the owner has read it. */
  carried?: { readonly offset: number; readonly data: Buffer } | undefined
}

/**
 * The accepting side of a long-polling connection. Each direction is a byte stream, and each
 * request carries its offset, which makes retries idempotent.
 */
export class PollingTransport implements Transport {
  owner!: TransportOwner
  readonly error = null
  bytesRead = 0
  /** Written bytes that the client has not acknowledged. */
  pendingBytes = 0
  isAuthenticated = false
  readonly #ports: PollingPorts
  readonly #unconfirmed: Buffer[] = []
  #confirmedBytes = 0
  /** The stream offset just past the last byte that was sent in a response. */
  #answeredBytes = 0
  #state: 'open' | 'ending' | 'closed' = 'open'
  #reading = true
  #poll: Poll | undefined
  /** When the full `pushBurst` allowance will be available again. */
  #restedAtMs = 0
  /** Whether `#timer` is set to answer the pending poll as soon as the rate limit allows. */
  #isDelaying = false
  #upload: Upload | undefined
  /** Completes the pending `receive` or, if there is none, closes the connection. */
  #timer: NodeJS.Timeout | undefined

  constructor(ports: PollingPorts) {
    this.#ports = ports
  }

  /** Responds to `open`. If the connection was refused, the error has already been written. */
  open(reply: PollingReply, secret: Buffer): void {
    this.#answer(reply, secret)
  }

  /** Responds once there is data at `offset`. The request also acknowledges all earlier bytes. */
  receive(reply: PollingReply, offset: number): void {
    this.#await({ reply, isExchange: false }, offset, pollingWaitMs)
  }

  /**
   * Like `receive`, but first delivers the client's data.
   * @param rest the part of the request that follows its head.
   */
  exchange(reply: PollingReply, offset: number, rest: Buffer): void {
    const sentBytes = rest.length < exchangeFieldsBytes ? Infinity : readOffset(rest, 0)
    if (sentBytes > this.bytesRead) {
      reply.send(pollingStatuses.invalid)
      return
    }
    const carried = { offset: sentBytes, data: rest.subarray(exchangeFieldsBytes) }
    const waitMs = rest[offsetBytes] === 1 ? briefWaitMs : pollingWaitMs
    this.#await({ reply, isExchange: true, carried }, offset, waitMs)
  }

  /**
   * Delivers the rest of the body, skipping bytes that were already received. Answers when the
   * owner has read all of it.
   */
  send(body: Readable, reply: PollingReply, offset: number, isLast: boolean): void {
    if (offset > this.bytesRead) {
      reply.send(pollingStatuses.invalid)
      return
    }
    this.#abortUpload(pollingStatuses.unreachable)
    const upload = { body, reply, offset }
    this.#upload = upload
    this.#ports.charge(requestCostBytes)
    body.on('readable', this.#read).once('end', () => {
      if (this.#upload !== upload) return
      this.#upload = undefined
      reply.send(200, this.#offsets().subarray(0, offsetBytes))
      if (isLast) this.destroy()
    })
    this.#read()
  }

  /** Sends the next write without delay, because it is a response that the client is awaiting. */
  hurry(): void {
    this.#restedAtMs = 0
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

  /**
   * Copies `bytes`, because they may be a small part of a large buffer, and may be queued for a
   * long time.
   */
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
    this.#poll?.reply.send(pollingStatuses.ended)
    this.#poll = undefined
    this.#abortUpload(pollingStatuses.ended)
    this.#unconfirmed.length = 0
    this.#ports.onClosed()
    // As with a socket, the owner is never called back synchronously.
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
    const carried = this.#poll?.carried
    if (carried !== undefined && this.#reading) {
      this.#poll!.carried = undefined
      this.#deliver(carried.data, carried.offset)
    }
    while (this.#reading && this.#upload !== undefined) {
      const upload = this.#upload
      const chunk: Buffer | null = upload.body.read()
      if (chunk === null) return
      upload.offset += chunk.length
      this.#deliver(chunk, upload.offset - chunk.length)
    }
  }

  #deliver(chunk: Buffer, offset: number): void {
    const fresh = chunk.subarray(this.bytesRead - offset)
    this.bytesRead += fresh.length
    if (fresh.length < chunk.length) this.#ports.charge(chunk.length - fresh.length)
    if (fresh.length > 0) this.owner.received(fresh)
  }

  /**
   * Aborts the upload with a response. A load balancer would count a missing response as a gateway
   * failure.
   */
  #abortUpload(status: number): void {
    this.#upload?.reply.send(status)
    this.#upload?.body.off('readable', this.#read).resume()
    this.#upload = undefined
  }

  #await(poll: Poll, offset: number, waitMs: number): void {
    // Reject an offset that is out of range. A proxy may deliver an old request that the client has
    // since abandoned and retried.
    if (offset < this.#confirmedBytes || offset > this.#answeredBytes) {
      poll.reply.send(pollingStatuses.invalid)
      return
    }
    this.#poll?.reply.send(200, this.#poll.isExchange ? this.#offsets() : undefined)
    this.#poll = poll
    this.#after(waitMs, this.#endPoll)
    poll.reply.onAborted = () => {
      if (this.#poll !== poll) return
      this.#poll = undefined
      this.#after(abortedPollMs, this.#expire)
    }
    const wasFull = this.full
    const repeatedBytes = this.#answeredBytes - offset
    dropBytes(this.#unconfirmed, offset - this.#confirmedBytes)
    this.pendingBytes -= offset - this.#confirmedBytes
    this.#confirmedBytes = offset
    this.#read()
    this.#ports.charge(requestCostBytes + repeatedBytes)
    if (wasFull && !this.full) this.owner.drained()
    this.#flush()
  }

  #flush(): void {
    if (this.#poll === undefined) return
    if (this.pendingBytes === 0) {
      if (this.#state === 'ending') this.destroy()
      return
    }
    // A client that has exhausted its budget must not keep downloading the same bytes.
    if (!this.#reading && this.#answeredBytes > this.#confirmedBytes) return
    const delayMs = this.#restedAtMs - (pushBurst - 1) * pushIntervalMs - performance.now()
    if (delayMs <= 0 || this.pendingBytes >= promptBytes || this.#state === 'ending') {
      this.#endPoll()
    } else if (!this.#isDelaying) {
      this.#after(Math.ceil(delayMs), this.#endPoll)
      this.#isDelaying = true
    }
  }

  readonly #endPoll = (): void => {
    const { reply, isExchange } = this.#poll!
    this.#poll = undefined
    if (this.pendingBytes > 0) {
      const nowMs = performance.now()
      const restedAtMs = Math.max(this.#restedAtMs, nowMs) + pushIntervalMs
      this.#restedAtMs = Math.min(restedAtMs, nowMs + pushBurst * pushIntervalMs)
    }
    this.#answer(reply, isExchange ? this.#offsets() : undefined)
  }

  readonly #expire = (): void => this.destroy()

  #answer(reply: PollingReply, prefix: Buffer | undefined): void {
    this.#answeredBytes = this.#confirmedBytes + Math.min(this.pendingBytes, pollingDataBytes)
    const data = firstBytes(this.#unconfirmed, pollingDataBytes)
    reply.send(200, Buffer.concat(prefix === undefined ? data : [prefix, ...data]))
    if (this.#state !== 'closed') this.#after(nextPollMs, this.#expire)
  }

  /** Encodes the number of bytes that the gateway has read, and the offset of its next data. */
  #offsets(): Buffer {
    const offsets = Buffer.allocUnsafe(2 * offsetBytes)
    writeOffset(offsets, 0, this.bytesRead)
    writeOffset(offsets, offsetBytes, this.#confirmedBytes)
    return offsets
  }

  #after(delayMs: number, run: () => void): void {
    clearTimeout(this.#timer)
    this.#isDelaying = false
    this.#timer = setTimeout(run, delayMs)
  }
}
