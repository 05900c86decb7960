import { groupLimits } from '@ringset/protocol/packets'
import type { Group, GroupInfo, Receipt } from '../groups/group-api.ts'
import { RepeatedRead } from './repeated-read.ts'

/**
 * How far the members of an open small group have read. The cluster does not repeat a lost receipt,
 * so all are read again after a reconnect, and when the members change.
 */
export class LiveReceipts {
  /** Sorted by uid. Each change replaces the array. */
  all: readonly Receipt[] = []
  readonly #group: Group
  readonly #signal: AbortSignal
  readonly #onChange: () => void
  readonly #read: RepeatedRead
  #isFollowed = false

  constructor(group: Group, signal: AbortSignal, onChange: () => void) {
    this.#group = group
    this.#signal = signal
    this.#onChange = onChange
    this.#read = new RepeatedRead(signal, () => {})
  }

  /** Reads the receipts, if the user is a member of a small group. Otherwise drops them. */
  refresh(info: GroupInfo | undefined): void {
    this.#isFollowed = info?.state === 'member' && info.memberCount <= groupLimits.receiptMembers
    if (!this.#isFollowed) {
      this.all = []
      return
    }
    this.#readAll()
  }

  /**
   * Writing can move a member's cursor without a receipt. Only the cluster knows whether it has,
   * and whether this user may see that.
   * @param after the last message of another member before the new one.
   */
  wrote(uid: string, after: number): void {
    const known = this.all.find(receipt => receipt.uid === uid)
    if (this.#isFollowed && (known?.msgid ?? 0) < after) this.#readAll()
  }

  #readAll(): void {
    void this.#read.run(async () => {
      for (const receipt of await this.#group.receipts({ signal: this.#signal })) this.add(receipt)
    })
  }

  /** Advances a member's cursor. */
  add({ uid, msgid }: Receipt): void {
    const known = this.all.find(receipt => receipt.uid === uid)
    if (!this.#isFollowed || msgid <= (known?.msgid ?? 0)) return
    const others = this.all.filter(receipt => receipt !== known)
    this.all = [...others, { uid, msgid }].sort((a, b) => (a.uid < b.uid ? -1 : 1))
    this.#onChange()
  }

  remove(uids: readonly string[]): void {
    this.all = this.all.filter(({ uid }) => !uids.includes(uid))
  }
}
