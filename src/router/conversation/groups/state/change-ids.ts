import { assert } from '@ringset/base'
import { firstKeyId } from '@ringset/protocol'
import type { PayloadOf } from '@ringset/protocol/packets'
import type { RouterState } from '#conversation/router-state.ts'
import type { AppliedEntry } from '#kernel/state/commands/command.ts'
import type { RowReader } from '#kernel/state/rows/row-table.ts'
import { keyWindow } from '#kernel/state/sessions/dedup.ts'
import { keyHolder } from '#kernel/state/sessions/kept-keys.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'

type Tables = Pick<RouterState, 'dedup' | 'keptKeys'>
type Change = Pick<PayloadOf<'GROUP_CHANGE'>, 'uid' | 'id' | 'digest'> & {
  readonly keysMax?: number
}

/**
 * The offset added to change ids in `KeptKeys`. It gives all ids the same number of digits, and
 * prevents collisions with message ids.
 */
const keptIdBase = 2 ** 48

/**
 * Deduplicates one group change. `Dedup` remembers the last 255 changes of its sender. A change
 * with an idempotency key has a digest of its content, and is also stored in `KeptKeys`.
 */
export class ChangeIds {
  readonly #tables: Tables
  readonly #rows: RowReader
  readonly #group: SessionRow
  readonly #change: Change
  readonly #holder: string

  constructor(tables: Tables, rows: RowReader, group: SessionRow, change: Change) {
    this.#tables = tables
    this.#rows = rows
    this.#group = group
    this.#change = change
    this.#holder = keyHolder(change.uid, change.keysMax)
  }

  /** The msgid that an earlier attempt returned; 0 if the change is new. */
  find(): number | 'MESSAGE_ID_REUSED' {
    const { dedup, keptKeys } = this.#tables
    const { id, digest } = this.#change
    const kept = keptKeys.get(this.#rows, this.#group, this.#holder, keptIdBase + id)
    if (kept)
      return digest === undefined || digest === kept.digest ? kept.msgid : 'MESSAGE_ID_REUSED'
    const recent = this.#recent()
    // Also look for the bare key, because version 3.0 clients and clusters store keys without a
    // digest.
    const earlier = dedup.find(recent, this.#recentId()) ?? dedup.find(recent, firstKeyId + id)
    assert(earlier !== 'expired', 'only sequential ids expire')
    return earlier ?? 0
  }

  /** Whether the change has an idempotency key, and its sender has reached the key limit. */
  isFull(): boolean {
    const { digest, keysMax = 0 } = this.#change
    return (
      digest !== undefined &&
      this.#tables.keptKeys.count(this.#rows, this.#group, this.#holder) >= keysMax
    )
  }

  /** Records the change after it has been applied. */
  add({ rows, wallMs: atMs }: AppliedEntry): void {
    const { dedup, keptKeys } = this.#tables
    const { id, digest } = this.#change
    const msgid = this.#group.latest
    const recent = this.#recent()
    dedup.add(recent, this.#recentId(), msgid, keyWindow)
    dedup.save(recent)
    if (digest === undefined) return
    keptKeys.add(rows, this.#group, this.#holder, { id: keptIdBase + id, msgid, atMs, digest })
  }

  /**
   * The id includes the digest, so that a different change reusing an expired key is not skipped.
   */
  #recentId(): number {
    return firstKeyId + this.#change.id + (this.#change.digest ?? 0)
  }

  #recent() {
    // This name cannot collide with the name of a device or of a back end's stream.
    const sender = `\0g${Buffer.from(this.#change.uid).toString('latin1')}`
    return this.#tables.dedup.get(this.#rows, this.#group, sender)
  }
}
