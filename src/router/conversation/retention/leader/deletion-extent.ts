import type { JournalTimes } from '@ringset/protocol'
import type { RetentionPolicy } from '@ringset/protocol/packets'
import type { Host } from '#conversation/host.ts'
import type { RetentionSettings } from '#kernel/limits.ts'
import { slotPrefix, slotRowName } from '#kernel/state/rows/row-keys.ts'
import { ordinalAt } from '#kernel/state/sessions/ordinals.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { messagesOf } from '#kernel/state/sessions/timelines.ts'
import { isLimited } from '../state/retention.ts'
import { hasExpired } from '../state/timer-steps.ts'
import { inheritedPolicy } from './slot-policies.ts'

/** How much data the given limits would delete in one set. */
export interface DeletionExtent {
  messages: number
  conversations: number
  events: number
  /**
   * Whether all slots were examined in time. Otherwise the numbers are lower bounds: a few
   * conversations may hold most of the messages, so a sample says nothing about the other slots.
   */
  exact: boolean
}

/** The settings whose effect is measured. */
export interface DeletionLimits {
  readonly retention: RetentionSettings
  readonly events: JournalTimes
}

/** The time budget for the measurement. Once it is spent, the remaining slots are skipped. */
const budgetMs = 5_000
/** The number of slots read concurrently. Each read takes a turn, even for an empty slot. */
const slotsAtOnce = 8
/** The size of one read: about 40 sessions, so that other requests are not delayed for long. */
const pageBytes = 4 * 1024

/** Counts the current data that these limits would delete at the end of their grace period. */
export function measureDeletion(
  host: Host,
  limits: DeletionLimits,
  done: (extent: DeletionExtent) => void
): void {
  const { env, machine, readRows, rows } = host
  const wallMs = env.wallMs() + limits.retention.graceMs
  const endMs = env.nowMs() + budgetMs
  const owned = [...machine.ownership.slotsIn(rows, 'owned')]
  const events = owned.reduce(
    (sum, slot) => sum + expiredEvents(host, limits.events, slot, wallMs),
    0
  )
  const givesUpArchive = limits.retention.archiveRemoved === true && host.lacksArchive()
  const slots = owned.filter(
    slot => givesUpArchive || isLimited(inheritedPolicy(host, limits, slot))
  )
  let messages = 0
  let conversations = 0
  let begun = 0
  let scanners = slotsAtOnce
  const scanNext = (): void => {
    if (begun < slots.length && env.nowMs() <= endMs) scan(slots[begun++]!)
    else if (--scanners === 0)
      done({ messages, conversations, events, exact: begun === slots.length })
  }
  const scan = (slot: number, after?: string): void => {
    const prefix = `${slotPrefix(slot)}/session`
    const policy = inheritedPolicy(host, limits, slot)
    readRows({ after: after ?? `${prefix}/`, before: `${prefix}0`, maxBytes: pageBytes }, page => {
      for (const [key] of page.rows) {
        const row = machine.sessions.peek(rows, slot, slotRowName(key).id)
        const losesArchived =
          givesUpArchive && machine.retention.archivedRange(rows, row) !== undefined
        const archived = losesArchived ? machine.retention.base(rows, row).state.ordinal : 0
        const count = archived + expiredMessages(host, policy, row, wallMs)
        messages += count
        conversations += Number(count > 0)
      }
      if (page.more) scan(slot, page.rows.at(-1)![0])
      else scanNext()
    })
  }
  for (let i = 0; i < slotsAtOnce; i++) scanNext()
}

function expiredEvents(
  { machine: { journalView: journal }, rows }: Host,
  { keepMs, backlogMs }: JournalTimes,
  slot: number,
  wallMs: number
): number {
  const olderThan = (ageMs: number): number => journal.positionBefore(rows, slot, wallMs - ageMs)
  const expiredTo = Math.min(olderThan(keepMs), journal.exportedTo(rows, slot))
  const to = Math.max(expiredTo, olderThan(Math.max(keepMs, backlogMs)))
  return Math.max(to - journal.head(rows, slot).deleted, 0)
}

/** A binary search for the newest message that has expired. */
function expiredMessages(
  { rows }: Host,
  policy: RetentionPolicy,
  row: SessionRow,
  wallMs: number
): number {
  let low = row.first
  for (let high = row.latest; low <= high;) {
    const middle = low + Math.floor((high - low) / 2)
    const [message] = messagesOf(rows, row, middle, high)
    if (message !== undefined && hasExpired(policy, row, message, wallMs)) low = message.msgid + 1
    else high = middle - 1
  }
  return Math.max(ordinalAt(rows, row, low - 1) - ordinalAt(rows, row, row.first - 1), 0)
}
