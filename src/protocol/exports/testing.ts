/** What only other packages' unit tests need. */

export { contentLimits } from '../content/content.ts'
export { summaryMessage } from '../content/summary.ts'
export { breakMessage } from '../eras.ts'
export type { EventFact } from '../packets/event-kinds.ts'
export { encodeGroupEvent, groupActions } from '../packets/group-layouts.ts'
export type { EvictionReason } from '../packets/layouts.ts'
export { disappearance, expiry } from '../packets/retention-kinds.ts'
export type { RoomSettings } from '../packets/room-kinds.ts'
export { uses } from '../permissions.ts'
