import { routingKeyOf } from '@ringset/protocol'
import { slotOfKey } from '@ringset/routing-table'
import type { KernelHost } from '../leader/host.ts'

/**
 * The approximate number of queued messages checked per turn. Millions can pile up while a set is
 * down.
 */
const itemsPerTurn = 200

interface Outbox {
  /** First position of the next block to read. */
  next: number
  /** For each home slot, the position of the newest message read so far. */
  readonly newest: Map<number, number>
}

/**
 * Tells the slot cleaners whether messages are safe to delete. An outbox item for another set only
 * refers to its message, which must therefore stay until the item is acknowledged. Items never
 * change, so each is read once, for all cleaners together.
 */
export class OutboxScanner {
  readonly #host: KernelHost
  readonly #outboxes = new Map<string, Outbox>()
  #isCaughtUp = false

  constructor(host: KernelHost) {
    this.#host = host
  }

  /** Continues reading. Call it once in each tick. */
  read(): void {
    const { machine, rows } = this.#host
    const { channels } = machine
    let left = itemsPerTurn
    this.#isCaughtUp = true
    for (const targetSet of channels.targetSets(rows)) {
      const { acked, last, firstBlock } = channels.outbox(rows, targetSet)
      const outbox = this.#outboxes.get(targetSet) ?? { next: 0, newest: new Map() }
      this.#outboxes.set(targetSet, outbox)
      if (acked === last) outbox.newest.clear()
      outbox.next = Math.max(outbox.next, firstBlock)
      while (outbox.next <= last && left > 0) {
        const items = channels.block(rows, targetSet, outbox.next)
        for (const item of items) outbox.newest.set(this.#homeOf(item), outbox.next++)
        left -= items.length
      }
      if (outbox.next <= last) this.#isCaughtUp = false
    }
  }

  /** The current home slot of an item's session. The stored slot may predate a split. */
  #homeOf({ slot, session }: { readonly slot: number; readonly session: string }): number {
    const space = this.#host.machine.ownership.newestSpace(this.#host.rows)
    const name = space.splits && routingKeyOf(session)
    return name === undefined ? slot : slotOfKey(name, space)
  }

  /**
   * Whether these slots can be cleaned without deleting a message that an outbox refers to.
   * Messages of a slot that this set serves are never deleted; a sealed slot may have left when the
   * deletion is applied. The result is also false while the outboxes are not completely read.
   */
  drained(slots: Iterable<number>): boolean {
    // Add the items that were queued in this tick. A longer backlog is left to the next ticks.
    if (this.#isCaughtUp) this.read()
    if (!this.#isCaughtUp) return false
    const { machine, rows } = this.#host
    const outboxes = [...this.#outboxes].map(([targetSet, { newest }]) => {
      return { newest, acked: machine.channels.outbox(rows, targetSet).acked }
    })
    for (const slot of slots) {
      const waits = outboxes.some(({ newest, acked }) => (newest.get(slot) ?? 0) > acked)
      if (waits && machine.ownership.state(rows, slot) !== 'owned') return false
    }
    return true
  }

  /** Discards the scan results. Called when no cleaners remain. */
  forget(): void {
    this.#outboxes.clear()
    this.#isCaughtUp = false
  }
}
