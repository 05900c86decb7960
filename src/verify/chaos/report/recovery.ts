import type { MessageSample } from '../../traffic/message-sample.ts'
import type { LeaderChange } from '../observe/cluster-watch.ts'
import { type FollowingChange, followedAt, noticedAt } from '../observe/followings.ts'
import { type FaultAction, isOperation } from '../scenario.ts'
import { SetTraffic } from './set-traffic.ts'

/** A fault that was injected. */
export interface FaultRecord {
  readonly action: FaultAction
  /** The fault's index in the scenario. */
  readonly line: number
  readonly target: string
  readonly nodes: readonly string[]
  /** For link faults: the nodes at their other ends, or `clients`. */
  peers?: readonly string[]
  /** Sets whose users may be affected. */
  sets: readonly string[]
  /** Groups whose leader ran on one of the nodes, if the fault makes them elect another leader. */
  readonly ledGroups: readonly string[]
  readonly atMs: number
  /**
   * When the fault was confirmed to be in force, or 0 if it never was. Confirmation takes time if
   * other nodes apply the fault.
   */
  inForceMs: number
  /** When the repair began, or 0 if it has not begun. */
  undoneMs: number
  /** When killed nodes were running and links were working again, or 0 if they are not yet. */
  repairedMs: number
}

/** Whether a record counts as a fault: it took effect, and is not an administrative operation. */
export const isInjected = ({ action, inForceMs }: FaultRecord): boolean =>
  inForceMs > 0 && !isOperation(action)

/**
 * How a set recovered after a fault, regardless of other faults in the meantime. Times are in
 * milliseconds since the fault. They are null if the event was not observed or the fault was never
 * in force.
 */
export interface Recovery {
  readonly fault: number
  /**
   * `arbiter` if the fault hit the leader of the arbiter group. Only the first three times are
   * known then.
   */
  readonly set: string
  /** When the first replica stopped following the failed leader. */
  readonly detectedMs: number | null
  /** When the group had a new leader. */
  readonly electedMs: number | null
  /** When all replicas followed the new leader, except those on nodes that were hit. */
  readonly convergedMs: number | null
  /** When the set first acknowledged a message that was due after the fault took effect. */
  readonly firstAckMs: number | null
  /** First delivery of such a message to a receiver who belongs to the set. */
  readonly firstDeliveryMs: number | null
  /**
   * When the set was back at full rate. This is the end of the first half second, after the first
   * acknowledgement, in which the fraction of timely acknowledgements reaches 95 % of its pre-fault
   * level. It must stay there for the rest of the fault. Backlogged messages were due earlier and
   * do not count.
   */
  readonly fullRateMs: number | null
}

export interface Percentiles {
  readonly count: number
  readonly p50Ms: number
  readonly p99Ms: number
  readonly maxMs: number
}

const rateWindowMs = 500
const rateBeforeMs = 3_000
const fullRate = 0.95
/**
 * The length of the baseline period before the first fault. Before that period, processes are still
 * warming up and connecting.
 */
const usualMs = 20_000

export function percentiles(values: readonly number[]): Percentiles {
  const sorted = Float64Array.from(values).sort()
  const at = (share: number): number =>
    sorted.length === 0
      ? 0
      : sorted[Math.min(sorted.length - 1, Math.ceil(share * sorted.length) - 1)]!
  return { count: sorted.length, p50Ms: at(0.5), p99Ms: at(0.99), maxMs: at(1) }
}

/** Aggregated recovery times, keyed by the fields of `Recovery`. */
export interface RecoveryTimes {
  readonly detected: Percentiles
  readonly elected: Percentiles
  readonly converged: Percentiles
  readonly firstAck: Percentiles
  readonly firstDelivery: Percentiles
  readonly fullRate: Percentiles
}

export function recoveryTimes(all: readonly Recovery[]): RecoveryTimes {
  const times = (field: Exclude<keyof Recovery, 'fault' | 'set'>): Percentiles =>
    percentiles(all.flatMap(recovery => (recovery[field] === null ? [] : [recovery[field]])))
  return {
    detected: times('detectedMs'),
    elected: times('electedMs'),
    converged: times('convergedMs'),
    firstAck: times('firstAckMs'),
    firstDelivery: times('firstDeliveryMs'),
    fullRate: times('fullRateMs')
  }
}

/** Observations of leaders and followers. */
interface Leadership {
  readonly leaderChanges: readonly LeaderChange[]
  readonly followings: readonly FollowingChange[]
}

/** One entry for each fault and each set that it affected. */
export function recoveries(
  faults: readonly FaultRecord[],
  samples: readonly MessageSample[],
  leadership: Leadership,
  endMs: number
): Recovery[] {
  const sets = new Set([...faults.flatMap(fault => fault.sets), 'arbiter'])
  const firstMs = Math.min(...faults.map(({ atMs }) => atMs))
  const traffics = new Map([...sets].map(set => [set, new SetTraffic(set, samples, firstMs)]))
  return faults.flatMap((record, fault) => {
    const { atMs, inForceMs, undoneMs, sets: own } = record
    // Ignore acknowledgements from before the fault took effect.
    const fromMs = Math.max(atMs, inForceMs)
    const since = (seenMs: number | null | undefined): number | null => {
      return inForceMs === 0 || seenMs === undefined || seenMs === null ? null : seenMs - atMs
    }
    const groups = record.ledGroups.includes('arbiter') ? [...own, 'arbiter'] : own
    return groups.map(set => {
      const traffic = traffics.get(set)!
      const led = succession(faults, record, set, leadership, endMs)
      const firstAckMs = traffic.firstAck(fromMs, endMs)
      const later = faults.filter(fault => fault.atMs > atMs && fault.sets.includes(set))
      // Stop at the repair or the next fault, which delay messages for unrelated reasons.
      const aloneMs =
        Math.min(undoneMs || endMs, ...later.map(fault => fault.atMs)) - traffic.inTimeMs
      return {
        fault,
        set,
        detectedMs: since(led.noticedMs),
        electedMs: since(led.electedMs),
        convergedMs: since(led.followedMs),
        firstAckMs: since(firstAckMs),
        firstDeliveryMs: since(traffic.firstDelivery(fromMs, endMs)),
        // Earlier acknowledgements belong to requests that were in progress when the fault began.
        fullRateMs:
          firstAckMs === null
            ? null
            : since(fullRateAt(traffic, { atMs, firstAckMs, aloneMs, endMs }))
      }
    })
  })
}

/**
 * The leader change after a fault that hit the set's leader. Times are `performance.now`
 * timestamps; undefined if not observed.
 */
interface Succession {
  readonly noticedMs?: number | undefined
  readonly electedMs?: number | undefined
  readonly followedMs?: number | undefined
}

function succession(
  faults: readonly FaultRecord[],
  { atMs, undoneMs, ledGroups, nodes }: FaultRecord,
  set: string,
  { leaderChanges, followings }: Leadership,
  endMs: number
): Succession {
  if (!ledGroups.includes(set)) return {}
  // After this fault ended, later leader changes belong to the next fault that hits the leader.
  const next = faults.filter(fault => {
    return undoneMs > 0 && fault.atMs >= undoneMs && fault.ledGroups.includes(set)
  })
  const untilMs = Math.min(endMs, ...next.map(fault => fault.atMs))
  const own = leaderChanges.filter(({ group }) => group === set)
  const term = own.findLast(change => change.atMs <= atMs)?.term ?? 0
  const change = own.find(
    change => change.atMs > atMs && change.atMs <= untilMs && change.term > term
  )
  const query = { group: set, faultNodes: nodes, afterMs: atMs, untilMs }
  return {
    noticedMs: noticedAt(followings, query, term),
    electedMs: change?.atMs,
    followedMs: change && followedAt(followings, query, change.term)
  }
}

/**
 * Finds when a set returned to its full rate. A half-second window contains few messages, and may
 * miss users who are still waiting. So the rate must also hold from there until `aloneMs`.
 */
function fullRateAt(
  traffic: SetTraffic,
  times: Readonly<Record<'atMs' | 'firstAckMs' | 'aloneMs' | 'endMs', number>>
): number | null {
  const { atMs, firstAckMs, aloneMs, endMs } = times
  const wanted = fullRate * (traffic.inTime(atMs - rateBeforeMs, atMs) ?? 0)
  if (wanted === 0) return null
  for (let fromMs = firstAckMs; fromMs + rateWindowMs <= endMs; fromMs += rateWindowMs / 5) {
    const toMs = fromMs + rateWindowMs
    const holds = (untilMs: number): boolean => (traffic.inTime(fromMs, untilMs) ?? 0) >= wanted
    if (holds(toMs) && holds(Math.max(toMs, aloneMs))) return toMs
  }
  return null
}

/**
 * The acknowledgement latency in three periods: before the first fault, until the last fault ended,
 * and afterwards, while restarted processes catch up.
 */
export interface AroundFaults {
  readonly before: Waits
  readonly during: Waits
  /** `count` is 0 if no message was due afterwards. */
  readonly after: Waits
  /** The messages that `during` covers. */
  readonly messages: readonly MessageSample[]
}

/** Waits of the acknowledged messages that were due in a period. */
export interface Waits extends Percentiles {
  /** The number of messages that were never acknowledged. */
  readonly unacked: number
}

/**
 * Compares waits around the faults, using only messages whose sender, home and receiver sets were
 * not affected by any fault. Null if there is nothing to compare.
 */
export function untouched(
  faults: readonly FaultRecord[],
  samples: readonly MessageSample[]
): AroundFaults | null {
  const touched = new Set(faults.flatMap(({ sets }) => sets))
  const own = samples.filter(({ senderSet, homeSet, receiverSet }) => {
    return ![senderSet, homeSet, receiverSet].some(set => touched.has(set))
  })
  return underFaults(faults, own)
}

/** Compares the waits of all messages around the faults. Null if there is nothing to compare. */
export function underFaults(
  faults: readonly FaultRecord[],
  samples: readonly MessageSample[]
): AroundFaults | null {
  const firstMs = Math.min(...faults.map(({ atMs }) => atMs))
  const ends = faults.map(({ undoneMs }) => undoneMs || Number.POSITIVE_INFINITY)
  const lastMs = Math.max(...ends)
  const dueIn = (fromMs: number, toMs: number): MessageSample[] =>
    samples.filter(({ dueMs }) => dueMs >= fromMs && dueMs < toMs)
  const took = (due: readonly MessageSample[]): Waits => {
    const acked = due.filter(({ ackedMs }) => ackedMs > 0)
    const waits = percentiles(acked.map(({ dueMs, ackedMs }) => ackedMs - dueMs))
    return { ...waits, unacked: due.length - acked.length }
  }
  const messages = dueIn(firstMs, lastMs)
  const before = took(dueIn(firstMs - usualMs, firstMs))
  const during = took(messages)
  const after = took(dueIn(lastMs, Number.POSITIVE_INFINITY))
  const nothing = before.count === 0 || during.count + during.unacked === 0
  return nothing ? null : { before, during, after, messages }
}
