/** Queues, sets, maps and tick-based timers. */

export { Buckets, type Distribution } from '../collections/buckets.ts'
export { FairQueue, type Queued } from '../collections/fair-queue.ts'
export { Heap } from '../collections/heap.ts'
export { Link, LinkedSet } from '../collections/linked-set.ts'
export { firstWhere, getOrInsert } from '../collections/lookup.ts'
export { Queue } from '../collections/queue.ts'
export { SmallMap } from '../collections/small-map.ts'
export { Tally } from '../collections/tally.ts'
export { restMs, type Ticking, TickList } from '../collections/tick-list.ts'
export {
  atOnce,
  type Background,
  type LongTurn,
  TurnBudget,
  type WorkKind
} from '../collections/turn-budget.ts'
export { type PendingEntry, PendingTable } from '../pending-table.ts'
export { TimerWheel, unscheduled, type WheelEntry } from '../timer-wheel.ts'
