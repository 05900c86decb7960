import { restMs } from '@ringset/base/collections/tick-list.ts'
import { type JournalTimes, stricterJournal } from '@ringset/protocol/stricter-limits.ts'
import { Grace } from '#conversation/retention/leader/grace.ts'
import { retentionCommands } from '#conversation/retention/state/retention-commands.ts'
import type { Proposals } from '#kernel/leader/proposals.ts'
import type { RouterLimits } from '#kernel/limits.ts'
import type { EventOptions } from './event-options.ts'
import type { JournalTerm } from './journal-term.ts'

/**
 * The journal options currently in effect. A shorter retention time waits for its grace period,
 * even after a restart with a new configuration file, because the log records the earlier value.
 */
export class JournalLimits implements EventOptions {
  readonly grace: Grace
  readonly #host: JournalTerm
  readonly #proposals: Proposals
  readonly #wanted: EventOptions
  #isProposing = false

  constructor(host: JournalTerm, limits: RouterLimits, proposals: Proposals, wanted: EventOptions) {
    this.grace = new Grace(host.env, limits, 'router_pending_journal_limits')
    this.#host = host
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
    return this.#host.machine.retention.journalLimits.ofGroup(this.#host.rows)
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
    const writer = this.#host.env.table().table && this.#proposals.open()
    if (writer === undefined) return
    retentionCommands.journalLimits.write(writer, { keepMs, backlogMs })
    this.#isProposing = true
    this.#proposals.own(() => {
      this.#isProposing = false
    })
  }
}
