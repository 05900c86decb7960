import type { Notification } from '@ringset/protocol/features'
import type { EventFact } from '@ringset/protocol/packets'
import type { Term } from '#conversation/term.ts'
import type { JournalState } from '../state/journal.ts'
import type { EventOptions } from './event-options.ts'

/** What the journal's leader needs. */
export type JournalTerm = Term & {
  readonly machine: JournalState
  readonly eventOptions: EventOptions
  /** What a push event would show now, if anything. The notifications module shares it. */
  currentNotification(ref: Extract<EventFact, { type: 'push' }>): Notification | undefined
}
