import { closeSync, openSync } from 'node:fs'
import { devNull } from 'node:os'
import { type Clock, lacksDescriptors, type Metrics } from '@ringset/base'

/** How long a shortage is reported. A node without any descriptor can only report it afterwards. */
const holdMs = 30_000

/** Reports when the process or its machine has no file descriptor left for another client. */
export class DescriptorGuard {
  readonly #parts: { readonly clock: Pick<Clock, 'nowMs'>; readonly metrics: Metrics }
  readonly #clients: number
  #untilMs = Number.NEGATIVE_INFINITY

  /** @param clients see `DescriptorShares`. */
  constructor(parts: { clock: Pick<Clock, 'nowMs'>; metrics: Metrics }, clients: number) {
    this.#parts = parts
    this.#clients = clients
  }

  check(): void {
    const nowMs = this.#parts.clock.nowMs()
    if (this.#isExhausted()) this.#untilMs = nowMs + holdMs
    this.#parts.metrics.gauge('descriptors_exhausted', Number(nowMs < this.#untilMs))
  }

  /** The kernel assigns the lowest free number, so there is no need to count descriptors. */
  #isExhausted(): boolean {
    try {
      const lowest = openSync(devNull, 'r')
      closeSync(lowest)
      return lowest >= this.#clients
    } catch (error) {
      return lacksDescriptors(error)
    }
  }
}
