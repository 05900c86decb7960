/**
 * The settings of the journal: see docs/build/events.md. The values may change while the router
 * runs.
 */
export interface EventOptions {
  /** How long the journal keeps an event. If 0, and there are no sinks, the journal is disabled. */
  readonly keepMs: number
  /** How long the journal keeps an event that a sink has not received. */
  readonly backlogMs: number
  readonly sinks: readonly {
    readonly id: string
    readonly isArchive: boolean
    /** If true, the sink begins with the events after it is added, instead of the oldest. */
    readonly startsNow?: boolean
  }[]
}
