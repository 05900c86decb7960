import type { EventFact } from '@ringset/protocol/packets/event-kinds.ts'
import type { Notification } from '@ringset/protocol/push/notification-kinds.ts'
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
