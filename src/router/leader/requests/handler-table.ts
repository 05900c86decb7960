import { conversationHandlers } from '../../messaging/conversations/leader/request-handlers.ts'
import { erasureHandlers } from '../../messaging/erasure/leader/request-handlers.ts'
import { groupHandlers } from '../../messaging/groups/leader/request-handlers.ts'
import { journalHandlers } from '../../messaging/journal/leader/request-handlers.ts'
import { notificationHandlers } from '../../messaging/notifications/leader/request-handlers.ts'
import { recordHandlers } from '../../messaging/records/leader/request-handlers.ts'
import { retentionHandlers } from '../../messaging/retention/leader/request-handlers.ts'
import { roomHandlers } from '../../messaging/rooms/leader/request-handlers.ts'
import { searchHandlers } from '../../messaging/search/leader/request-handlers.ts'
import { threadHandlers } from '../../messaging/threads/leader/request-handlers.ts'
import type { HandlerTable } from './handler.ts'
import { sessionHandlers } from './session-handlers.ts'
import { userHandlers } from './user-handlers.ts'

/** What all handlers together need. */
type Ports = Parameters<typeof userHandlers>[0] &
  Parameters<typeof sessionHandlers>[0] &
  Parameters<typeof conversationHandlers>[0] &
  Parameters<typeof erasureHandlers>[0] &
  Parameters<typeof groupHandlers>[0] &
  Parameters<typeof journalHandlers>[0] &
  Parameters<typeof notificationHandlers>[0] &
  Parameters<typeof recordHandlers>[0] &
  Parameters<typeof retentionHandlers>[0] &
  Parameters<typeof roomHandlers>[0] &
  Parameters<typeof searchHandlers>[0] &
  Parameters<typeof threadHandlers>[0]

/** Merges the handlers of the kernel and the features. It does not compile if a kind has none. */
export function createHandlerTable(ports: Ports): HandlerTable {
  return {
    ...userHandlers(ports),
    ...sessionHandlers(ports),
    ...conversationHandlers(ports),
    ...erasureHandlers(ports),
    ...groupHandlers(ports),
    ...journalHandlers(ports),
    ...notificationHandlers(ports),
    ...recordHandlers(ports),
    ...retentionHandlers(ports),
    ...roomHandlers(ports),
    ...searchHandlers(ports),
    ...threadHandlers(ports)
  }
}
