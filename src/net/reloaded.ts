import { readFileSync } from 'node:fs'
import { type Log, type Metrics, noMetrics, RingsetError } from '@ringset/base'
import { everyAligned } from '@ringset/base/timers'

/** A value that may be replaced while the process runs. */
export interface Current<T> {
  readonly value: T
  /** The listener is called after each replacement. */
  onChange(listener: () => void): void
}

/** A value that is never replaced. */
export function constant<T>(value: T): Current<T> {
  return { value, onChange: () => {} }
}

export interface ReloadedOptions<T> {
  /** Prefix of the log events `NAME_reloaded` and `NAME_refused`, and the gauge `NAME_refused`. */
  readonly name: string
  readonly paths: readonly string[]
  /** Receives the file contents. Throws if they are invalid. */
  parse(texts: readonly string[]): T
  readonly log: Log
  readonly metrics?: Metrics
}

/**
 * Reload interval for certificates, credentials and the secret. At the limit: the previous version
 * is used until then.
 */
const reloadMs = 2_000

/**
 * A value loaded from files, which are reread every two seconds. While the files are invalid or
 * missing, the old value is kept. Unlike a file watcher, polling also works for symlinks and
 * mounted volumes.
 */
export class Reloaded<T> implements Current<T> {
  readonly #options: ReloadedOptions<T>
  readonly #listeners: (() => void)[] = []
  readonly #timer: { stop(): void }
  #texts: readonly string[]
  #value: T
  /** The last logged error. A successful reload clears it. */
  #refusal: string | undefined

  /** Throws CONFIG_INVALID if a file cannot be read, and propagates errors from `parse`. */
  constructor(options: ReloadedOptions<T>) {
    this.#options = options
    this.#texts = options.paths.map(read)
    this.#value = options.parse(this.#texts)
    this.#timer = everyAligned(reloadMs, () => this.reload())
  }

  get value(): T {
    return this.#value
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener)
  }

  /** Reads the files now. */
  reload(): void {
    const { name, paths, parse, log, metrics = noMetrics } = this.#options
    const before = this.#texts
    try {
      const texts = paths.map(read)
      if (texts.some((text, i) => text !== before[i])) {
        this.#value = parse(texts)
        this.#texts = texts
      }
      this.#refusal = undefined
    } catch (error) {
      const { message } = error as Error
      if (message !== this.#refusal) log.error(`${name}_refused`, { error })
      this.#refusal = message
    }
    metrics.gauge(`${name}_refused`, this.#refusal === undefined ? 0 : 1)
    if (this.#texts === before) return
    log.info(`${name}_reloaded`, { file: paths[0] })
    for (const listener of this.#listeners) listener()
  }

  close(): void {
    this.#timer.stop()
  }
}

function read(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException
    throw new RingsetError('CONFIG_INVALID', `${path}: cannot be read (${code})`, {}, cause)
  }
}
