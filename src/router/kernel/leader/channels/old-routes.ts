/*
 * Routing tables spread lazily, so after a slot move a home set may still send its items to a
 * user's former set. This file tells when that has ended.
 */

import { slotCommands } from '#kernel/state/commands/slot-commands.ts'
import type { KernelTerm } from '../term.ts'
import type { ChannelSender } from './channel-sender.ts'

/**
 * Returns a function that tells whether this set's log routes by the table of an epoch. If not, it
 * proposes that, provided that this process has the table.
 */
export function routeEpochCheck(term: KernelTerm): (epoch: number) => boolean {
  const { env, machine, rows, proposals } = term
  /** The epoch that is being written to the log. */
  let raising = 0
  return wanted => {
    if (wanted <= machine.ownership.routeEpoch(rows)) return true
    const { epoch } = env.table()
    if (wanted > epoch || raising >= epoch) return false
    const onResult = (): void => {
      raising = 0
    }
    if (proposals.propose(slotCommands.routeEpoch, { epoch }, onResult)) raising = epoch
    return false
  }
}

/** Watches the items that were routed by older tables leave this set's outboxes. */
export class OldRoutes {
  readonly #term: KernelTerm
  readonly #sender: ChannelSender
  readonly #routesBy: (epoch: number) => boolean
  #flushedEpoch = 0
  /** The end of each outbox at a time when the log routed by `epoch`. */
  #marks: { readonly epoch: number; readonly ends: readonly [string, number][] } | undefined

  constructor(term: KernelTerm, sender: ChannelSender) {
    this.#term = term
    this.#sender = sender
    this.#routesBy = routeEpochCheck(term)
  }

  /**
   * Returns an epoch such that each item that was routed by an older table has been delivered, or
   * queued again for the right set. Repeated calls eventually return at least `wanted`.
   */
  flushedEpoch(wanted: number): number {
    const { machine, rows } = this.#term
    if (this.#marks === undefined && wanted > this.#flushedEpoch && this.#routesBy(wanted)) {
      const { channels, ownership } = machine
      this.#marks = {
        epoch: ownership.routeEpoch(rows),
        ends: channels.targetSets(rows).map(setId => [setId, channels.outbox(rows, setId).last])
      }
    }
    if (this.#marks?.ends.every(([setId, end]) => this.#sender.acked(setId) >= end)) {
      this.#flushedEpoch = this.#marks.epoch
      this.#marks = undefined
    }
    return this.#flushedEpoch
  }
}
