import { RingsetError } from '../../base/errors.ts'

const waitsMax = 64

interface Wait {
  readonly epoch: number
  readonly end: () => void
}

/** Calls that wait for a newer routing table. */
export class TableWaits {
  readonly #waits = new Set<Wait>()

  /**
   * Resolves with the first table of a higher epoch, or after `waitMs`. Rejects with OVERLOADED
   * when too many calls wait.
   */
  async newer(epoch: number, waitMs: number): Promise<void> {
    if (this.#waits.size >= waitsMax) {
      throw new RingsetError(
        'OVERLOADED',
        `${waitsMax} calls already wait for a table of this node`
      )
    }
    await new Promise<void>(resolve => {
      const end = (): void => {
        clearTimeout(timer)
        this.#waits.delete(wait)
        resolve()
      }
      const timer = setTimeout(end, waitMs).unref()
      const wait = { epoch, end }
      this.#waits.add(wait)
    })
  }

  /** The node has adopted a table of this epoch. */
  adopted(epoch: number): void {
    for (const wait of this.#waits) if (epoch > wait.epoch) wait.end()
  }
}
