import { TokenBucket } from '@ringset/base'
import type { RoleEnv } from '@ringset/protocol'

/**
 * Maximum packets per second and per turn for all rooms and large groups of a gateway. The
 * remaining CPU time is reserved for other conversations.
 */
const writesPerSecond = 40_000
const writesPerTurn = 128
/** After writing for this long, the gateway pauses for `pauseMs` to let other work run. */
const turnMs = 3
const pauseMs = 1
/** The number of writes that one source may make before the next source is served. */
const writesPerSlice = 32
/** This many bytes cost as much as one more write. */
const bytesPerWrite = 16 * 1024
/** Interval between the starts of a source's rounds, during which its messages are batched. */
const roundIntervalMs = 50

/** Calls `writeOne` for packets of this size until it returns false or the slice ends. */
export type Write = (sizeBytes: number, writeOne: () => boolean) => void

export interface FanOutSource {
  /**
   * Starts a round with all queued messages. Returns false if there are none, or a round is open.
   */
  beginRound(): boolean
  /** Writes one slice. Returns whether there is more to write. */
  write(write: Write): boolean
}

/**
 * Spreads the writes of rooms and large groups over the turns of a gateway, at a limited rate. A
 * round takes longer when there are more listeners, and the next round then has more messages in
 * each packet. So the cost of a delivery falls as the load increases.
 */
export class FanOut {
  readonly #env: RoleEnv
  readonly #budget: TokenBucket
  /** The sources with data to write, in round-robin order. */
  readonly #ready = new Set<FanOutSource>()
  /** Sources that must wait until the given time to start a round, earliest first. */
  readonly #collecting = new Map<FanOutSource, number>()
  #pausesUntilMs = 0
  #wakesAtMs = Number.NEGATIVE_INFINITY

  constructor(env: RoleEnv) {
    this.#env = env
    const rate = { perSecond: writesPerSecond, capacity: writesPerTurn }
    this.#budget = new TokenBucket(rate, env.nowMs())
  }

  /** Schedules a source that may have something to write. */
  add(source: FanOutSource): void {
    this.#ready.add(source)
  }

  flush(): void {
    if (this.#ready.size + this.#collecting.size === 0) return
    const nowMs = this.#env.runningMs()
    for (const [source, untilMs] of this.#collecting) {
      if (untilMs > nowMs) break
      this.#collecting.delete(source)
      this.#ready.add(source)
    }
    if (nowMs >= this.#pausesUntilMs) this.#serveReady(nowMs)
    this.#scheduleFlush()
  }

  #serveReady(nowMs: number): void {
    this.#budget.refill(nowMs)
    for (const source of this.#ready) {
      this.#ready.delete(source)
      if (this.#serve(source, nowMs)) this.#ready.add(source)
      const endMs = this.#env.runningMs()
      if (this.#budget.tokens >= 1 && endMs < nowMs + turnMs) continue
      this.#pausesUntilMs = endMs + Math.max(pauseMs, this.#budget.waitMs - (endMs - nowMs))
      return
    }
  }

  #scheduleFlush(): void {
    const nowMs = this.#env.runningMs()
    const [collectsUntilMs] = this.#collecting.values()
    const dueAtMs = this.#ready.size > 0 ? this.#pausesUntilMs : collectsUntilMs
    if (dueAtMs === undefined || (nowMs < this.#wakesAtMs && this.#wakesAtMs <= dueAtMs)) return
    this.#wakesAtMs = dueAtMs
    this.#env.flushIn(Math.max(0, dueAtMs - nowMs))
  }

  /** Returns whether the source has more to write. */
  #serve(source: FanOutSource, nowMs: number): boolean {
    this.#begin(source, nowMs)
    return source.write(this.#write) || this.#begin(source, nowMs)
  }

  #begin(source: FanOutSource, nowMs: number): boolean {
    if (this.#collecting.has(source) || !source.beginRound()) return false
    this.#collecting.set(source, nowMs + roundIntervalMs)
    return true
  }

  readonly #write: Write = (sizeBytes, writeOne) => {
    const cost = 1 + sizeBytes / bytesPerWrite
    for (let spent = 0; spent < writesPerSlice && writeOne(); spent += cost) {
      this.#budget.tokens -= cost
    }
  }
}
