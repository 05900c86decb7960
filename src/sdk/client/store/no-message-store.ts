import type { ClientEvents, LostHistory, StoredState } from '../api.ts'
import type { Emitter } from '../emitter.ts'
import type { Network } from '../platform.ts'
import { type Copies, keptPrefix, type SavedState } from './saved-state.ts'
import type { StoredValues } from './store.ts'

/**
 * Stands in for `MessageStore` in a client that keeps no messages. It deletes what an earlier run
 * has kept, and reports that the cluster was restored.
 */
export class NoMessageStore implements Copies {
  readonly isEnabled = false
  #setReady = (): void => {}
  readonly ready = new Promise<void>(resolve => {
    this.#setReady = resolve
  })
  readonly #saved: SavedState | undefined
  readonly #network: Network
  readonly #events: Emitter<ClientEvents>
  /** The keys that are still to be deleted. */
  #leftovers: string[] = []
  #lost: LostHistory | undefined

  constructor(saved: SavedState | undefined, network: Network, events: Emitter<ClientEvents>) {
    this.#saved = saved
    this.#network = network
    this.#events = events
  }

  restore(values: StoredValues): void {
    this.#leftovers = [...values.keys()].filter(key => key.startsWith(keptPrefix))
    this.#saved?.attach(this)
    this.#events.on('reset', ({ restored, restoredToMs }) => {
      const discard = (): void => this.erase()
      if (restored) this.#setLost({ restoredToMs, messages: [], isComplete: true, discard })
      else discard()
    })
    this.#setReady()
  }

  end(): void {
    this.#setReady()
  }

  erase(): void {
    if (this.#lost) this.#setLost(undefined)
  }

  async state(): Promise<StoredState> {
    await this.ready
    return { conversations: [], threads: [], blocked: [], lost: this.#lost }
  }

  get hasChanges(): boolean {
    return this.#leftovers.length > 0
  }

  takeChanges(isFailing: boolean): ReadonlyMap<string, undefined> {
    return new Map(isFailing ? [] : this.refused().map(key => [key, undefined]))
  }

  accepted(): void {}

  /** As with cursors, only the primary tab writes. */
  refused(): readonly string[] {
    const keys = this.#leftovers.splice(0)
    return this.#network.primary ? keys : []
  }

  #setLost(lost: LostHistory | undefined): void {
    this.#lost = lost
    this.#events.emit('lost', lost)
  }
}
