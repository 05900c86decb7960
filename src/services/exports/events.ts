/** The event exporter and its sinks. */

export { ArchiveSink } from '../adapters/events/archive-sink.ts'
export { type Attempt, type CallSet, Exporter, reasonOf } from '../adapters/events/exporter.ts'
export { JournalReader } from '../adapters/events/journal-reader.ts'
export { RequestLog } from '../adapters/events/request-log.ts'
export {
  type Delivery,
  deliveryOf,
  type Sink,
  selected,
  testEvent
} from '../adapters/events/sink.ts'
export { UnreadReminders } from '../adapters/events/unread-reminders.ts'
