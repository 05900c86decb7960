import type { MessageSample } from '../../traffic/message-sample.ts'
import type { UsualWaits } from './checks/user-checks.ts'
import type { FaultRecord } from './recovery.ts'
import { type RunFacts, unexpectedCrashes } from './report-checks.ts'

/** The user who waited longest in a drill, and how many others waited. */
export interface LongestWait {
  readonly user: string
  /** The sender waits for the acknowledgement. After it, the receiver waits for the delivery. */
  readonly for: 'acknowledgement' | 'delivery'
  /** The other user of the session. */
  readonly peer: string
  readonly ms: number
  /** False if the wait had not ended when the drill ended. */
  readonly ended: boolean
  /** When the wait began, in seconds since the start of the load. */
  readonly from: number
  /** Index of the fault that explains the wait; null if none does. */
  readonly fault: number | null
  /** The other faults that were in force during the wait, in any part of the cluster. */
  readonly otherFaults: readonly number[]
  /** The node that had last crashed unexpectedly when the wait began; null if none had. */
  readonly died: string | null
  /**
   * The user's normal wait without faults, if it is much longer than other users'; otherwise null.
   */
  readonly usualMs: number | null
  /**
   * The number of users who sent or received a message, and how many of them waited more than a
   * second.
   */
  readonly users: number
  readonly waitedOverSecond: number
}

interface Wait {
  readonly for: LongestWait['for']
  readonly user: string
  readonly sample: MessageSample
  readonly fromMs: number
  /** When the wait ended, or 0 if it outlasted the drill. */
  readonly untilMs: number
}

const longMs = 1_000
/** How long a fault's effects last after it ends, while devices reconnect and queues drain. */
const aftermathMs = 5_000
/**
 * A consistently slow user may wait up to this multiple of their normal time even without a fault.
 */
const usualTimes = 3

/** Finds the longest wait, or returns undefined if no message was due. */
export function longestWait(facts: RunFacts, usual: UsualWaits): LongestWait | undefined {
  const { samples, startMs, endMs, faults } = facts
  const longest = new Map<string, number>()
  let worst: Wait | undefined
  let worstMs = 0
  const add = (wait: Wait): void => {
    const ms = (wait.untilMs || endMs) - wait.fromMs
    longest.set(wait.user, Math.max(longest.get(wait.user) ?? 0, ms))
    if (worst !== undefined && ms <= worstMs) return
    worst = wait
    worstMs = ms
  }
  for (const sample of samples) {
    const { sender, receiver, dueMs, ackedMs, deliveredMs, liveWaitMs, ownWait } = sample
    const answeredMs = ackedMs || (sample.failedMs ?? 0)
    add({ for: 'acknowledgement', user: sender, sample, fromMs: dueMs, untilMs: answeredMs })
    if (ackedMs === 0) continue
    const delivery = { for: 'delivery', sample, fromMs: ackedMs } as const
    const firstMs = deliveredMs && Math.max(ackedMs, deliveredMs)
    add({ ...delivery, user: receiver, untilMs: firstMs })
    // Another device of either user may have received it later.
    add({ ...delivery, user: ownWait ? sender : receiver, untilMs: ackedMs + liveWaitMs })
  }
  if (worst === undefined) return undefined
  const { sample, user, fromMs, untilMs } = worst
  const slowMs = worst.for === 'acknowledgement' ? usual.slowMs.get(user) : undefined
  const isUsual = slowMs !== undefined && worstMs < usualTimes * slowMs
  const fault = isUsual ? null : faultBehind(worst, faults, endMs)
  const overlaps = ({ atMs, inForceMs, repairedMs }: FaultRecord): boolean =>
    inForceMs > 0 && atMs < (untilMs || endMs) && (repairedMs || endMs) > fromMs
  return {
    user,
    for: worst.for,
    peer: user === sample.sender ? sample.receiver : sample.sender,
    ms: worstMs,
    ended: untilMs > 0,
    from: Math.round(Math.max(0, fromMs - startMs)) / 1_000,
    fault,
    otherFaults: faults.flatMap((other, i) => (i !== fault && overlaps(other) ? i : [])),
    // Allow some slack, because crashes are detected with a delay.
    died: unexpectedCrashes(facts).findLast(({ atMs }) => atMs < fromMs + longMs)?.node ?? null,
    usualMs: isUsual ? slowMs : null,
    users: longest.size,
    waitedOverSecond: [...longest.values()].filter(ms => ms > longMs).length
  }
}

/**
 * The fault that overlaps most with the wait, or the last one before it, among the faults that
 * affected a set on the path of the message.
 */
function faultBehind(wait: Wait, faults: readonly FaultRecord[], endMs: number): number | null {
  const { senderSet, homeSet, receiverSet } = wait.sample
  const sets = [wait.user === wait.sample.sender ? senderSet : receiverSet, homeSet]
  const toMs = wait.untilMs || endMs
  let best: { readonly index: number; readonly overlapMs: number } | undefined
  for (const [index, { atMs, inForceMs, repairedMs, sets: touched }] of faults.entries()) {
    const overMs = repairedMs || endMs
    const related = inForceMs > 0 && touched.some(set => sets.includes(set))
    // A fault cannot be the cause if it began in the second half of the wait, or long after the
    // wait started.
    const latestMs = Math.min((wait.fromMs + toMs) / 2, wait.fromMs + longMs)
    if (!related || atMs > latestMs) continue
    if (overMs + aftermathMs < wait.fromMs) continue
    const overlapMs = Math.max(0, Math.min(overMs, toMs) - Math.max(atMs, wait.fromMs))
    if (best === undefined || overlapMs >= best.overlapMs) best = { index, overlapMs }
  }
  return best?.index ?? null
}
