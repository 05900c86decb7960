import { restMs } from '@ringset/base/collections/tick-list.ts'
import { type JournalTimes, stricterJournal } from '@ringset/protocol/stricter-limits.ts'
import type { RouterParts } from '#leader/admission.ts'
import type { Proposals } from '#leader/proposals.ts'
import type { RouterLimits } from '#limits.ts'
import type { EventOptions } from '#router-options.ts'
import { writeCommand } from '#state/commands.ts'
import { Grace } from './grace.ts'

/**
 * The journal options currently in effect. A shorter retention time waits for its grace period,
 * even after a restart with a new configuration file, because the log records the earlier value.
 */
export class JournalLimits implements EventOptions {
  readonly grace: Grace
  readonly #parts: RouterParts
  readonly #proposals: Proposals
  readonly #wanted: EventOptions
  #isProposing = false

  constructor(
    parts: RouterParts,
    limits: RouterLimits,
    proposals: Proposals,
    wanted: EventOptions
  ) {
    this.grace = new Grace(parts.env, limits, 'router_pending_journal_limits')
    this.#parts = parts
    this.#proposals = proposals
    this.#wanted = wanted
  }

  get sinks(): EventOptions['sinks'] {
    return this.#wanted.sinks
  }

  get keepMs(): number {
    return Math.max(this.#wanted.keepMs, this.#logged.keepMs)
  }

  get backlogMs(): number {
    return Math.max(this.#wanted.backlogMs, this.#logged.backlogMs)
  }

  get #logged(): JournalTimes {
    return this.#parts.machine.retention.journalLimits.ofGroup(this.#parts.rows)
  }

  onLeadership(): void {
    this.grace.reset()
  }

  tick(): number {
    this.#logIfChanged()
    return restMs
  }

  #logIfChanged(): void {
    const wanted = this.#wanted
    const logged = this.#logged
    this.grace.want([wanted.keepMs, wanted.backlogMs])
    const held = this.grace.leftMs > 0 ? stricterJournal(logged, wanted, this.sinks.length > 0) : []
    this.grace.hold(held)
    const { keepMs, backlogMs } = held.length > 0 ? this : wanted
    if (this.#isProposing || (keepMs === logged.keepMs && backlogMs === logged.backlogMs)) return
    const writer = this.#parts.env.table().table && this.#proposals.open()
    if (writer === undefined) return
    writeCommand(writer, 'journalLimits', { keepMs, backlogMs })
    this.#isProposing = true
    this.#proposals.own(() => {
      this.#isProposing = false
    })
  }
}
