import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { noMetrics } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import { type Budget, Limiter } from '@ringset/limits'
import type { ClientOrigin } from './client-origins.ts'

/** The parsing limits per client address and port. */
export const parsingLimits = {
  /** The most data passed to a parser at once, because Node's parsers cannot be interrupted. */
  sliceBytes: 2 * 1024,
  /** Once this much time is spent in an event loop turn, no further slice is started. */
  turnMs: 0.25,
  /**
   * HTTP or gRPC parsing time per address per second, except for proxies and connections with a
   * key. At the limit: reads from that address are delayed.
   */
  msPerSecond: 200,
  /**
   * Caps the charge, so that a process-wide pause does not block an address for five times as long.
   */
  chargeMaxMs: 100
} as const

/**
 * Schedules one address's connections that have pending data. The address is charged for their
 * processing time, in milliseconds.
 */
class Turns {
  readonly #budget: () => Budget
  readonly #onIdle: () => void
  readonly #waiting = new Set<PacedSocket>()
  #isScheduled = false
  #startedMs = 0

  constructor(budget: () => Budget, onIdle: () => void) {
    this.#budget = budget
    this.#onIdle = onIdle
  }

  enqueue(socket: PacedSocket): void {
    this.#waiting.add(socket)
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#schedule()
  }

  /**
   * Any `nextTick` callbacks and promises that `#feed` triggers run before `#charge`, so their time
   * is charged too.
   */
  readonly #schedule = (): void => {
    setImmediate(this.#feed)
    setImmediate(this.#charge)
  }

  readonly #feed = (): void => {
    this.#startedMs = performance.now()
    for (const socket of this.#waiting) {
      this.#waiting.delete(socket)
      if (socket.feed()) this.#waiting.add(socket)
      if (performance.now() - this.#startedMs > parsingLimits.turnMs) return
    }
  }

  readonly #charge = (): void => {
    const budget = this.#budget()
    budget.charge(Math.min(performance.now() - this.#startedMs, parsingLimits.chargeMaxMs))
    if (budget.hasRoom) this.#continue()
    else {
      budget.report('delayed')
      setTimeout(this.#continue, budget.debtMs)
    }
  }

  readonly #continue = (): void => {
    if (this.#waiting.size > 0) this.#schedule()
    else this.#onIdle()
  }
}

/**
 * Limits the time that each client address spends in the HTTP and HTTP/2 parsers, and in handlers
 * up to their first await. No user is known at that point, and Node parses all that has arrived in
 * one turn: thousands of requests, chunks or frames from each connection.
 */
export class SocketPacer {
  readonly #limiter: Limiter
  /** The scheduler for each address that has pending data or is over its budget. */
  readonly #turns = new Map<string, Turns>()

  constructor(metrics = noMetrics) {
    const env = { nowMs: () => performance.now(), metrics }
    this.#limiter = new Limiter('parsing', env, parsingLimits.msPerSecond)
  }

  /**
   * Returns the stream that the parser must read. A proxy is scheduled like any other address, but
   * has no rate limit.
   */
  pace(socket: Socket, { network, exempt }: ClientOrigin): Socket {
    const create = () =>
      new Turns(
        () => this.#limiter.of(network, exempt ? 0 : parsingLimits.msPerSecond),
        () => this.#turns.delete(network)
      )
    const enqueue = (paced: PacedSocket) => getOrInsert(this.#turns, network, create).enqueue(paced)
    // Node's servers accept any duplex stream as a connection.
    return new PacedSocket(socket, enqueue) as unknown as Socket
  }
}

/** Delivers data in slices without rate limiting, so that parsing stops soon after a refusal. */
export function sliced(socket: Socket): Socket {
  return new PacedSocket(socket, paced => {
    while (paced.feed());
  }) as unknown as Socket
}

/** Unwraps a stream from `pace` or `sliced`, and returns its socket with any unread data. */
export function unpaced(stream: Duplex): Socket {
  return stream instanceof PacedSocket ? stream.detach() : (stream as Socket)
}

/**
 * Suspends the pacing of a connection that has presented an API key, whenever `isUnpaced` returns
 * true.
 */
export function stopPacing(socket: Duplex, isUnpaced: () => boolean): void {
  if (socket instanceof PacedSocket) socket.isUnpaced = isUnpaced
}

/** A socket that delivers received data in slices, whenever its address is scheduled. */
class PacedSocket extends Duplex {
  isUnpaced: (() => boolean) | undefined
  bytesWritten = 0
  /**
   * The client's address. Cached, because a socket loses it on reset while a handler may still need
   * it.
   */
  readonly remoteAddress: string | undefined
  readonly #socket: Socket
  readonly #enqueue: (socket: PacedSocket) => void
  #isWanted = false
  #isDetached = false
  readonly #listeners = Object.entries({
    readable: () => this.#onReady(),
    end: () => this.push(null),
    timeout: () => this.emit('timeout'),
    error: (error: Error) => this.destroy(error),
    close: () => this.destroy()
  })

  constructor(socket: Socket, enqueue: (socket: PacedSocket) => void) {
    // Disable buffering: buffered slices would reach the parser all at once.
    super({ readableHighWaterMark: 1 })
    this.#socket = socket
    this.remoteAddress = socket.remoteAddress
    this.#enqueue = enqueue
    for (const [event, listener] of this.#listeners) socket.on(event, listener)
  }

  /** Stops pacing, and returns the socket with its unread data. */
  detach(): Socket {
    for (const [event, listener] of this.#listeners) this.#socket.off(event, listener)
    this.#isDetached = true
    const unread: Buffer | null = this.read()
    if (unread !== null) this.#socket.unshift(unread)
    this.destroy()
    return this.#socket
  }

  get remotePort(): number | undefined {
    return this.#socket.remotePort
  }

  get encrypted(): boolean {
    return 'encrypted' in this.#socket
  }

  get bytesRead(): number {
    return this.#socket.bytesRead
  }

  setTimeout(timeoutMs: number): this {
    this.#socket.setTimeout(timeoutMs)
    return this
  }

  /** Delivers one slice. Returns whether more data may be ready. */
  feed(): boolean {
    if (!this.#isWanted || this.destroyed) return false
    const { readableLength } = this.#socket
    const isAll = this.isUnpaced?.() || readableLength <= parsingLimits.sliceBytes
    const slice = this.#socket.read(isAll ? undefined : parsingLimits.sliceBytes)
    if (slice === null) return false
    this.#isWanted = false
    if (this.push(slice)) this.#isWanted = true
    return true
  }

  #onReady(): void {
    if (this.isUnpaced?.()) while (this.feed());
    else this.#enqueue(this)
  }

  override _read(): void {
    if (this.#isDetached) return
    this.#isWanted = true
    if (this.#socket.readableLength > 0) queueMicrotask(() => this.#onReady())
    else this.#socket.read(0)
  }

  override _writev(chunks: { chunk: Buffer }[], done: (error?: Error | null) => void): void {
    for (const { chunk } of chunks) this.bytesWritten += chunk.length
    this.#socket.cork()
    for (const { chunk } of chunks.slice(0, -1)) this.#socket.write(chunk)
    this.#socket.write(chunks.at(-1)!.chunk, done)
    this.#socket.uncork()
  }

  override _final(done: () => void): void {
    this.#socket.end(done)
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    if (!this.#isDetached) this.#socket.destroy()
    done(error)
  }
}
