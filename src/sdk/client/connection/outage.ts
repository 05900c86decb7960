import { backoffMs, type Clock } from '@ringset/base'
import type { EntryApi } from './entry-api.ts'

/** After this many failed attempts, the client pings the entry point before each attempt. */
const failuresBeforePing = 3
const firstBlindMs = 5_000
const maxBlindMs = 30_000

/**
 * Detects the end of an outage with HTTP requests to the entry point. Browsers delay a WebSocket by
 * up to 5 s if many have failed before, but not an HTTP request. The client still tries the
 * gateways sometimes, because the entry point may be the only part that is down.
 */
export class Outage {
  readonly #entry: Pick<EntryApi, 'ping'> | undefined
  readonly #clock: Pick<Clock, 'nowMs'>
  #attempts = 0
  #blindAtMs = 0
  #blindAttempts = 0
  /**
   * Whether the current attempt began with the entry point unresponsive, so it will likely fail.
   */
  isBlind = false

  constructor(entry: Pick<EntryApi, 'ping'> | undefined, clock: Pick<Clock, 'nowMs'>) {
    this.#entry = entry
    this.#clock = clock
  }

  connected(): void {
    this.#attempts = 0
    this.#blindAttempts = 0
  }

  /**
   * Call it before each connection attempt. Rejects with NO_ENTRY_POINT if the attempt would be
   * pointless.
   */
  async check(): Promise<void> {
    this.isBlind = false
    this.#attempts++
    const nowMs = this.#clock.nowMs()
    if (this.#attempts <= failuresBeforePing) this.#blindAtMs = nowMs + firstBlindMs
    else {
      await this.#entry?.ping().catch(error => {
        if (nowMs < this.#blindAtMs) throw error
        this.isBlind = true
        this.#blindAtMs = nowMs + backoffMs(++this.#blindAttempts, firstBlindMs, maxBlindMs)
      })
    }
  }
}
