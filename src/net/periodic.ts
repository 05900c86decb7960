import { everyAligned } from '@ringset/base/timers'
import { stallMs } from '@ringset/protocol'

/** How often a timer verifies that the host is still calling `tick`. */
const hostedMs = 1_000

/**
 * A check that runs about every `everyMs`. It uses the host's ticks, which cost no extra wake-up,
 * or a timer if there are none.
 */
export class Periodic {
  readonly #everyMs: number
  readonly #check: () => void
  #timer: { stop(): void }
  #hosted = false
  #checkedAtMs = performance.now()

  constructor(everyMs: number, check: () => void) {
    this.#everyMs = everyMs
    this.#check = check
    this.#timer = this.#startTimer()
  }

  tick(): void {
    const nowMs = performance.now()
    if (nowMs - this.#checkedAtMs < this.#everyMs / 2) return
    if (!this.#hosted) this.#setHosted(true)
    this.#run(nowMs)
  }

  stop(): void {
    this.#timer.stop()
  }

  #setHosted(hosted: boolean): void {
    this.#hosted = hosted
    this.#timer.stop()
    this.#timer = this.#startTimer()
  }

  #startTimer(): { stop(): void } {
    if (this.#hosted) return everyAligned(Math.max(hostedMs, 2 * this.#everyMs), this.#onTimer)
    const timer = setInterval(this.#onTimer, this.#everyMs)
    return { stop: () => clearInterval(timer) }
  }

  readonly #onTimer = (): void => {
    const nowMs = performance.now()
    if (this.#hosted) {
      if (nowMs - this.#checkedAtMs < Math.max(2 * this.#everyMs, stallMs)) return
      this.#setHosted(false)
    }
    this.#run(nowMs)
  }

  #run(nowMs: number): void {
    this.#checkedAtMs = nowMs
    this.#check()
  }
}
