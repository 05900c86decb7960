import { errorCodes, type RingsetError } from '@ringset/base'
import { whenAborted } from '@ringset/base/async'
import { asRingsetError } from '../client-ended.ts'

type Read = () => Promise<void>

const retryDelayMs = 2_000

/** Runs one read at a time, and retries a failed one unless the cluster has refused it. */
export class RepeatedRead {
  /** The error of the last read. */
  error: RingsetError | undefined
  /** Resolves when no read is running or queued. */
  running: Promise<void> | undefined
  readonly #signal: AbortSignal
  #unwatch: (() => void) | undefined
  readonly #onChange: () => void
  #next: Read | undefined
  #failed: Read | undefined
  #timer: ReturnType<typeof setTimeout> | undefined

  /** @param signal aborts all reads. */
  constructor(signal: AbortSignal, onChange: () => void) {
    this.#signal = signal
    this.#onChange = onChange
  }

  /** Runs a read, replacing any that is queued or has failed. Never rejects. */
  run(read: Read): Promise<void> {
    this.#next = read
    this.running ??= Promise.resolve().then(() => this.#drain())
    this.#onChange()
    return this.running
  }

  /** Retries a failed read immediately. */
  async retry(): Promise<void> {
    await (this.running ?? (this.#failed && this.run(this.#failed)))
  }

  readonly #stopTimer = (): void => {
    clearTimeout(this.#timer)
    this.#unwatch?.()
  }

  async #drain(): Promise<void> {
    this.#stopTimer()
    for (let read = this.#next; read && !this.#signal.aborted; read = this.#next) {
      this.#next = undefined
      this.error = await read().then(() => undefined, asRingsetError)
      this.#failed = this.error && read
    }
    this.running = undefined
    if (this.#signal.aborted) return
    const code = this.error?.code
    if (
      code &&
      (errorCodes[code].retry || code === 'NOT_CONNECTED' || code === 'ARCHIVE_UNAVAILABLE')
    ) {
      this.#timer = setTimeout(() => this.retry(), retryDelayMs)
      this.#unwatch = whenAborted(this.#signal, this.#stopTimer)
    }
    this.#onChange()
  }
}
