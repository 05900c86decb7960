/** The faults of one direction of a link. */
export interface LinePlan {
  /** If true, no data passes. Data in transit waits until the link is restored. */
  readonly cut: boolean
  readonly delayMs: number
  /** Random additional delay of up to this value. The order is preserved. */
  readonly jitterMs: number
  /** The fraction of segments that are lost, including retransmissions. */
  readonly lossShare: number
  /** The bandwidth limit, or 0 for no limit. */
  readonly bytesPerSecond: number
}

export const freeLine: LinePlan = {
  cut: false,
  delayMs: 0,
  jitterMs: 0,
  lossShare: 0,
  bytesPerSecond: 0
}

/** The clock and random source for fault injection, which tests can replace. */
export interface FaultPorts {
  nowMs(): number
  /** Returns a number in [0, 1). */
  random(): number
  /** Calls `run` once. Returns a function that cancels it. */
  after(ms: number, run: () => void): () => void
}

const segmentBytes = 1_460
/** TCP's initial retransmission timeout. It doubles with each retry. */
const resendMs = 200
const resendsMax = 6
/** The fraction of lost segments that cause a connection reset. */
const resetShare = 0.01
/** Limit on the bytes in transit, like the buffers of an operating system. */
const windowBytes = 64 * 1024
const delayedWindowBytes = 1024 * 1024

interface Chunk {
  /** When the chunk's last byte passes the rate limiter. */
  sentMs: number
  /** How long after `sentMs` the chunk is delivered. */
  readonly lateMs: number
  readonly bytes: Buffer | undefined
}

interface LineOwner {
  /**
   * Receives the chunks in the order they were pushed.
   * @param bytes the data, or undefined at the end of the stream.
   */
  deliver(bytes: Buffer | undefined): void
  /** Called when the line accepts data again after it was full. */
  onRoom(): void
  /** Called when the connection is reset. */
  onReset(): void
}

/**
 * Simulates a bad network for one direction of a connection. As with TCP, data arrives late or the
 * connection breaks; data is never reordered or incomplete.
 */
export class DelayLine {
  readonly #ports: FaultPorts
  readonly #owner: LineOwner
  readonly #queue: Chunk[] = []
  #plan = freeLine
  #freeAtMs = 0
  #cancel: (() => void) | undefined
  #full = false
  /** Bytes in transit. */
  bytes = 0

  constructor(ports: FaultPorts, owner: LineOwner) {
    this.#ports = ports
    this.#owner = owner
  }

  get plan(): LinePlan {
    return this.#plan
  }

  set plan(plan: LinePlan) {
    this.#changeRate(plan.bytesPerSecond)
    this.#plan = plan
    this.#run()
  }

  /** Whether the caller must wait for `onRoom` before the next `push`. */
  get full(): boolean {
    const { cut, bytesPerSecond } = this.#plan
    const full = cut || this.bytes >= (bytesPerSecond > 0 ? windowBytes : delayedWindowBytes)
    if (full) this.#full = true
    return full
  }

  /** Whether there are no faults and no data in transit. */
  get idle(): boolean {
    return this.#plan === freeLine && this.#queue.length === 0
  }

  /** @param bytes the data, or undefined to end the stream. The caller must not modify it later. */
  push(bytes: Buffer | undefined): void {
    if (!bytes?.length || this.#plan.bytesPerSecond === 0) this.#add(bytes)
    else {
      // Split a large write into parts, because on a slow link the receiver sees its beginning long
      // before its end.
      const partBytes = Math.max(segmentBytes, Math.floor(this.#plan.bytesPerSecond / 20))
      for (let at = 0; at < bytes.length; at += partBytes) {
        this.#add(bytes.subarray(at, at + partBytes))
      }
    }
    this.#run()
  }

  #add(bytes: Buffer | undefined): void {
    const nowMs = this.#ports.nowMs()
    const { bytesPerSecond, delayMs, jitterMs } = this.#plan
    const sizeBytes = bytes?.length ?? 0
    const startMs = Math.max(nowMs, this.#freeAtMs)
    this.#freeAtMs = bytesPerSecond > 0 ? startMs + (sizeBytes * 1_000) / bytesPerSecond : nowMs
    const lateMs = delayMs + jitterMs * this.#ports.random() + this.#resentMs(sizeBytes)
    this.#queue.push({ sentMs: this.#freeAtMs, lateMs, bytes })
    this.bytes += sizeBytes
  }

  /** Drops all data in transit. */
  stop(): void {
    this.#cancel?.()
    this.#cancel = undefined
    this.#queue.length = 0
    this.bytes = 0
  }

  /**
   * Applies the new rate to data that has not been sent yet. Otherwise a fault would still delay
   * data after it was removed.
   */
  #changeRate(bytesPerSecond: number): void {
    const nowMs = this.#ports.nowMs()
    const factor = bytesPerSecond === 0 ? 0 : this.#plan.bytesPerSecond / bytesPerSecond
    const changed = (atMs: number): number =>
      atMs > nowMs ? nowMs + (atMs - nowMs) * factor : atMs
    for (const chunk of this.#queue) chunk.sentMs = changed(chunk.sentMs)
    this.#freeAtMs = changed(this.#freeAtMs)
  }

  /** Returns the delay added by retransmissions, based on the segment that is lost most often. */
  #resentMs(sizeBytes: number): number {
    const { lossShare } = this.#plan
    if (lossShare === 0) return 0
    let worst = 0
    for (let sent = 0; sent < sizeBytes; sent += segmentBytes) {
      let times = 0
      while (times < resendsMax && this.#ports.random() < lossShare) times++
      if (times > 0 && this.#ports.random() < resetShare) this.#owner.onReset()
      worst = Math.max(worst, times)
    }
    return resendMs * (2 ** worst - 1)
  }

  #run(): void {
    this.#cancel?.()
    this.#cancel = undefined
    if (this.#plan.cut) return
    while (this.#queue.length > 0) {
      const { sentMs, lateMs, bytes } = this.#queue[0]!
      const waitMs = sentMs + lateMs - this.#ports.nowMs()
      if (waitMs > 0) {
        this.#cancel = this.#ports.after(waitMs, () => this.#run())
        break
      }
      this.#queue.shift()
      this.bytes -= bytes?.length ?? 0
      this.#owner.deliver(bytes)
    }
    if (!this.#full || this.full) return
    this.#full = false
    this.#owner.onRoom()
  }
}
