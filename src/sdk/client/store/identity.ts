import type { Log } from '../../../base/ports.ts'
import type { Outbox } from '../sending/outbox.ts'
import type { SavedState } from './saved-state.ts'

/** Number of message ids that one write to the store reserves. */
export const idBlock = 10_000

/** Reserves ids in the store before the device uses them, so that no id is used twice. */
export class Identity {
  readonly #saved: SavedState
  readonly #outbox: Outbox
  readonly #log: Log
  #saving = false

  constructor(saved: SavedState, outbox: Outbox, log: Log) {
    this.#saved = saved
    this.#outbox = outbox
    this.#log = log
  }

  /**
   * Reserves the next block of ids before the present one is used up.
   * @param onMore called when more ids are available.
   */
  tick(connSeq: number, onMore: () => void): void {
    if (this.#outbox.idsLeft < idBlock / 2) this.save(connSeq, onMore)
  }

  save(connSeq: number, onMore: () => void): void {
    if (this.#saving) return
    const { idsLeft, idCeiling: before } = this.#outbox
    const idCeiling = idsLeft < idBlock / 2 ? before + idBlock : before
    this.#saving = true
    this.#saved
      .save({ nextClientMsgId: `${idCeiling}`, connSeq: `${connSeq}` })
      .then(
        () => {
          this.#outbox.raiseCeiling(idCeiling)
          onMore()
        },
        error => this.#log.warn('client_store_failed', { error: `${error}` })
      )
      .finally(() => {
        this.#saving = false
      })
  }
}
