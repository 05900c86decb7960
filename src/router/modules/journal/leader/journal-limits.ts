import { type JournalTimes, stricterJournal } from '@ringset/protocol'
import { Grace } from '#conversation/retention/leader/grace.ts'
import { retentionCommands } from '#conversation/retention/state/retention-commands.ts'
import { propose } from '#kernel/leader/steps.ts'
import type { Steps, Task } from '#kernel/leader/tasks.ts'
import type { EventOptions } from './event-options.ts'
import type { JournalTerm } from './journal-term.ts'

/**
 * The journal options currently in effect. A shorter retention time waits for its grace period,
 * even after a restart with a new configuration file, because the log records the earlier value.
 */
export class JournalLimits implements EventOptions, Task {
  readonly grace: Grace
  readonly #term: JournalTerm
  readonly #wanted: EventOptions

  constructor(term: JournalTerm) {
    this.grace = new Grace(term, 'router_pending_journal_limits')
    this.#term = term
    this.#wanted = term.eventOptions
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
    return this.#term.machine.retention.journalLimits.ofGroup(this.#term.rows)
  }

  /** Logs the limits if they have changed. */
  *run(): Steps {
    const wanted = this.#wanted
    const logged = this.#logged
    this.grace.want([wanted.keepMs, wanted.backlogMs])
    const held = this.grace.leftMs > 0 ? stricterJournal(logged, wanted, this.sinks.length > 0) : []
    this.grace.hold(held)
    const { keepMs, backlogMs } = held.length > 0 ? this : wanted
    if (keepMs === logged.keepMs && backlogMs === logged.backlogMs) return
    yield* propose(this.#term, retentionCommands.journalLimits, { keepMs, backlogMs })
  }
}
