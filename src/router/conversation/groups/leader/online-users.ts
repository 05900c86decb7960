import { slotTotal } from '@ringset/routing-table'
import type { Host } from '#conversation/host.ts'
import { presenceRows } from '#conversation/users/state/presence.ts'
import { slotRowKey, slotRowName } from '#kernel/state/rows/row-keys.ts'

const pageBytes = 64 * 1024

/**
 * The users of this set who may be online, so that a new leader need not look up each member of a
 * large group. Every replica tracks them, starting with the first message in any large group.
 */
export class OnlineUsers {
  hasWork = false
  readonly #host: Host
  #uids: Set<string> | undefined
  #isComplete = false

  constructor(host: Host) {
    this.#host = host
    const reset = (): void => {
      this.#uids = undefined
      this.#isComplete = false
    }
    host.machine.catalog.addCache({ reportsChanges: true, flush: () => {}, reset })
  }

  /** The uids of all users who may be online; undefined until the stored connections are read. */
  get all(): ReadonlySet<string> | undefined {
    return this.#isComplete ? this.#uids : undefined
  }

  request(): void {
    if (this.#uids === undefined) this.hasWork = true
  }

  connectionsChanged(slot: number, uid: string): void {
    if (this.#uids === undefined) return
    const { machine, rows } = this.#host
    if (machine.presence.ofSlot(rows, slot, uid).routes.length > 0) this.#uids.add(uid)
    else this.#uids.delete(uid)
  }

  /**
   * Removes a user who was found to be offline. Gateway exits and slot moves are not reported for
   * each user.
   */
  noteOffline(uid: string): void {
    this.#uids?.delete(uid)
  }

  flush(): void {
    this.hasWork = false
    if (this.#uids !== undefined || this.#host.env.table().table === undefined) return
    this.#uids = new Set()
    this.#read(this.#uids, 0)
  }

  /**
   * Reads the stored connections, slot by slot. A slot that arrives later has no connections, so
   * one pass is enough.
   */
  #read(uids: Set<string>, firstSlot: number, after?: string): void {
    const { machine, readRows, rows } = this.#host
    const slotCount = slotTotal(machine.ownership.newestSpace(rows))
    const isHere = (slot: number) =>
      ['owned', 'sealed'].includes(machine.ownership.state(rows, slot))
    let slot = firstSlot
    while (slot < slotCount && !isHere(slot)) slot++
    this.#isComplete = slot === slotCount
    if (this.#isComplete) return
    const prefix = slotRowKey(slot, presenceRows, '')
    const range = {
      after: (slot === firstSlot && after) || prefix,
      before: `${prefix.slice(0, -1)}0`,
      maxBytes: pageBytes
    }
    readRows(range, page => {
      if (this.#uids !== uids) return
      for (const [key] of page.rows) uids.add(slotRowName(key).id)
      if (page.more) this.#read(uids, slot, page.rows.at(-1)![0])
      else this.#read(uids, slot + 1)
    })
  }
}
