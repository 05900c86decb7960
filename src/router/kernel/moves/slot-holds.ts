import type { RoleEnv } from '@ringset/protocol'

/** Why a slot cannot leave its set: see `HeldSlots` in control.proto. */
export type HoldReason = 'differing' | 'unanswered' | 'damaged' | 'undivided'

export interface HeldSlots {
  readonly reason: HoldReason
  readonly count: number
  readonly firstSlot: number
}

/** Nothing releases these holds. They end when they are no longer renewed. */
const expiring: readonly HoldReason[] = ['damaged', 'undivided']
const renewalMs = 3_000

/** Reports the slots whose moves wait in this set, in the log and in the status. */
export class SlotHolds {
  readonly #env: RoleEnv
  readonly #holds = new Map<number, { readonly reason: HoldReason; readonly atMs: number }>()

  constructor(env: RoleEnv) {
    this.#env = env
  }

  /** Begins or renews a hold. Only its beginning is logged. */
  hold(slots: readonly number[], reason: HoldReason, key?: string): void {
    const atMs = this.#env.nowMs()
    const added = slots.filter(slot => this.#holds.get(slot)?.reason !== reason)
    for (const slot of slots) this.#holds.set(slot, { reason, atMs })
    if (added.length === 0) return
    const facts = { slot: added[0]!, count: added.length, reason }
    this.#env.log.warn('slot_move_waits', key === undefined ? facts : { ...facts, key })
  }

  /** Called when the replicas of these slots are found equal. */
  release(slots: readonly number[]): void {
    for (const slot of slots) {
      const hold = this.#holds.get(slot)
      if (hold !== undefined && !expiring.includes(hold.reason)) this.#holds.delete(slot)
    }
  }

  /** Ends the holds that were not renewed, and those of the slots that are no longer leaving. */
  keep(isLeaving: (slot: number) => boolean): void {
    for (const [slot, { reason, atMs }] of this.#holds) {
      const isOver = expiring.includes(reason)
        ? this.#env.nowMs() - atMs > renewalMs
        : !isLeaving(slot)
      if (isOver) this.#holds.delete(slot)
    }
  }

  list(): HeldSlots[] {
    return [...Map.groupBy(this.#holds, ([, { reason }]) => reason)].map(([reason, holds]) => ({
      reason,
      count: holds.length,
      firstSlot: holds.reduce((lowest, [slot]) => Math.min(lowest, slot), holds[0]![0])
    }))
  }
}
