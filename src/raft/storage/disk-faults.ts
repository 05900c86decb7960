import type { Random } from '@ringset/base'
import type { WriteBatch } from './write-batch.ts'

/** An injected disk fault. */
export interface DiskFault {
  /** Additional delay of each batch. */
  readonly delayMs: number
  /** The maximum additional random delay, uniformly distributed. */
  readonly jitterMs: number
  /**
   * How the next batch fails. With `full`, nothing is written. With `sync`, the batch is written
   * but may not be durable.
   */
  readonly failure: 'none' | 'full' | 'sync'
}

const noFault: DiskFault = { delayMs: 0, jitterMs: 0, failure: 'none' }

/**
 * Injects faults between the database writer and LevelDB. Exists only in processes that allow fault
 * injection.
 */
export class DiskFaults {
  readonly #random: Pick<Random, 'float'>
  readonly #waiting = new Set<() => void>()
  #fault = noFault

  constructor(random: Pick<Random, 'float'>) {
    this.#random = random
  }

  /**
   * @param fault the fault to inject. If omitted, clears the fault and releases delayed batches.
   */
  set(fault: DiskFault = noFault): void {
    const { delayMs, jitterMs, failure } = this.#fault
    const same =
      fault.delayMs === delayMs && fault.jitterMs === jitterMs && fault.failure === failure
    if (same) return
    this.#fault = fault
    for (const proceed of this.#waiting) proceed()
  }

  /** Writes a batch with the current faults. */
  async write(batch: WriteBatch): Promise<void> {
    const { delayMs, jitterMs } = this.#fault
    if (delayMs > 0 || jitterMs > 0) await this.#delay(delayMs + jitterMs * this.#random.float())
    const { failure } = this.#fault
    if (failure === 'full') throw ioError('No space left on device')
    await batch.write(failure === 'none')
    if (failure === 'sync') throw ioError('Input/output error')
  }

  /** Waits for the injected delay, or until the fault changes. */
  #delay(ms: number): Promise<void> {
    return new Promise(resolve => {
      const proceed = (): void => {
        clearTimeout(timer)
        this.#waiting.delete(proceed)
        resolve()
      }
      const timer = setTimeout(proceed, ms)
      this.#waiting.add(proceed)
    })
  }
}

/** An error with LevelDB's message format. */
function ioError(reason: string): Error {
  const error = new Error(`IO error: write-ahead log: ${reason}`)
  return Object.assign(error, { code: 'LEVEL_IO_ERROR' })
}
