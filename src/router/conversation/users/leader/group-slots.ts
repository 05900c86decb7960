/*
 * Knows which slots have a group of a tenant, so that listing a tenant's groups need not seek in
 * each slot. The leader reads the group ids of a slot once, and adds those that are written later.
 *
 * Invariant: a slot's ids include each group that it has. They may include deleted ones.
 */

import { groupInfoRows } from '#conversation/groups/state/groups.ts'
import type { Host } from '#conversation/host.ts'
import { resultOf } from '#kernel/leader/steps.ts'
import type { Wait } from '#kernel/leader/tasks.ts'
import { rangeOfPrefix, slotRowKey, slotRowName } from '#kernel/state/rows/row-keys.ts'

/** The ids that are kept, over all slots. A slot with more than its share is not known. */
const idsMax = 128 * 1024
const pageBytes = 16 * 1024
const readsAtOnce = 32

interface SlotGroups {
  /** Undefined if the slot has too many groups. */
  ids: Set<string> | undefined
  isRead: boolean
}

export class GroupSlots {
  readonly #host: Host
  #slots = new Map<number, SlotGroups>()
  #ownershipChanges = -1
  #idsPerSlot = 0

  constructor(host: Host) {
    this.#host = host
    host.machine.groups.infos.onPut = key => {
      if (this.#slots.size === 0) return
      const { slot, id } = slotRowName(key)
      this.#add(this.#slots.get(slot), id)
    }
  }

  /**
   * For each slot, whether it may have a group whose id begins with `start`; undefined if that is
   * not known. The result is valid only if the ownership of slots has not changed meanwhile.
   */
  *have(slots: readonly number[], start: string): Generator<Wait, (boolean | undefined)[]> {
    const { ownership } = this.#host.machine
    if (ownership.changes !== this.#ownershipChanges) {
      this.#ownershipChanges = ownership.changes
      this.#slots = new Map()
      this.#idsPerSlot = idsMax / ownership.slotsIn(this.#host.rows, 'owned').length
    }
    const known = this.#slots
    for (const unread = slots.filter(slot => !known.has(slot)); unread.length > 0;) {
      const some = unread.splice(0, readsAtOnce).filter(slot => !known.has(slot))
      if (some.length > 0) yield* resultOf<void>(done => this.#read(known, some, done))
    }
    return slots.map(slot => {
      const { ids, isRead } = known.get(slot)!
      return isRead ? ids?.values().some(id => id.startsWith(start)) : undefined
    })
  }

  #read(known: Map<number, SlotGroups>, slots: readonly number[], done: () => void): void {
    let left = slots.length
    for (const slot of slots) {
      // The page has what was written before this moment, and `onPut` adds the rest.
      const groups: SlotGroups = { ids: new Set(), isRead: false }
      known.set(slot, groups)
      const range = { ...rangeOfPrefix(slotRowKey(slot, groupInfoRows, '')), maxBytes: pageBytes }
      this.#host.readRows(range, ({ rows, more }) => {
        if (more) groups.ids = undefined
        for (const [key] of rows) this.#add(groups, slotRowName(key).id)
        groups.isRead = true
        if (--left === 0) done()
      })
    }
  }

  #add(groups: SlotGroups | undefined, id: string): void {
    if (groups?.ids !== undefined && groups.ids.add(id).size > this.#idsPerSlot) {
      groups.ids = undefined
    }
  }
}
