import { exactDuration } from '@ringset/base'
import type { RetentionPolicy } from './packets/retention-kinds.ts'

/** The cluster's retention policy, with per-tenant overrides. */
export interface Policies extends RetentionPolicy {
  readonly tenants: readonly ({ readonly tenant: string } & RetentionPolicy)[]
}

/** How long the journal retains events in general, and events not yet delivered to a sink. */
export interface JournalTimes {
  readonly keepMs: number
  readonly backlogMs: number
}

export function policyFor(policies: Policies, tenant: string | undefined): RetentionPolicy {
  const { maxAgeMs, maxCount } = policies.tenants.find(other => other.tenant === tenant) ?? policies
  return { maxAgeMs, maxCount }
}

/** Combines two policies by taking the more lenient value of each limit. */
export function milderPolicy(a: RetentionPolicy, b: RetentionPolicy): RetentionPolicy {
  const higher = (x: number, y: number): number => x && y && Math.max(x, y)
  return { maxAgeMs: higher(a.maxAgeMs, b.maxAgeMs), maxCount: higher(a.maxCount, b.maxCount) }
}

/** Describes what `after` deletes sooner than `before`. Empty if it is not stricter. */
export function stricterPolicy(
  before: RetentionPolicy,
  after: RetentionPolicy,
  tenant: string | undefined
): string[] {
  const { maxAgeMs, maxCount } = milderPolicy(before, after)
  const messages = tenant === undefined ? 'messages' : `messages of tenant ${tenant}`
  return [
    maxAgeMs !== after.maxAgeMs && `${messages} older than ${exactDuration(after.maxAgeMs)}`,
    maxCount !== after.maxCount &&
      `${messages} before the newest ${after.maxCount} of each conversation`
  ].filter(text => text !== false)
}

/** Like `stricterPolicy`, for the journal. */
export function stricterJournal(
  before: JournalTimes,
  after: JournalTimes,
  hasSinks: boolean
): string[] {
  const backlogOf = ({ keepMs, backlogMs }: JournalTimes): number => Math.max(keepMs, backlogMs)
  const dropsBacklog = hasSinks && backlogOf(after) < backlogOf(before)
  return [
    after.keepMs < before.keepMs && `events older than ${exactDuration(after.keepMs)}`,
    dropsBacklog && `undelivered events older than ${exactDuration(backlogOf(after))}`
  ].filter(text => text !== false)
}
