import type { MessageSample } from '../../traffic/message-sample.ts'
import type { FaultAction } from '../scenario.ts'
import type { FaultRecord, Recovery } from './recovery.ts'

/** A period in which pushes may be lost or delayed. */
interface Disturbance {
  /** The affected set, or undefined for all sets. */
  readonly set?: string
  readonly fromMs: number
  readonly toMs: number
}

/**
 * The margin around a fault. A fault can drop the pushes for messages that were acknowledged
 * shortly before it. After its repair, sets elect leaders and devices reconnect for this long.
 */
const marginMs = 1_000
/** After an outage, a set may need this much longer to clear its backlog. */
const backlogMs = 3_000
/**
 * Faults that close the affected nodes' connections. Under the others, a device may stay connected
 * to a gateway that cannot serve it.
 */
const disconnecting: readonly FaultAction[] = [
  'kill',
  'terminate',
  'powerLoss',
  'wipe',
  'bitRot',
  'damageRow',
  'rollBack',
  'drain',
  'drainZone'
]

/**
 * Selects the received messages that the cluster had to deliver at once. A push lost to a fault is
 * retransmitted with the next heartbeat, which says nothing about live delivery.
 */
export function liveDeliveries(
  faults: readonly FaultRecord[],
  recoveries: readonly Recovery[],
  samples: readonly MessageSample[]
): MessageSample[] {
  const disturbances = [
    ...recoveries.flatMap(recovery => ofSet(faults[recovery.fault]!, recovery)),
    ...ofMoves(faults)
  ]
  return samples.filter(({ dueMs, ackedMs, deliveredMs, senderSet, homeSet, receiverSet }) => {
    if (ackedMs === 0 || deliveredMs === 0) return false
    return !disturbances.some(({ set, fromMs, toMs }) => {
      if (ackedMs < fromMs || dueMs > toMs) return false
      return set === undefined || set === senderSet || set === homeSet || set === receiverSet
    })
  })
}

/** Returns a set's disturbed periods. Once it acknowledges messages again, it must deliver them. */
function ofSet(fault: FaultRecord, { set, firstAckMs, fullRateMs }: Recovery): Disturbance[] {
  const { fromMs, toMs: afterRepairMs } = periodOf(fault)
  // With a long election timeout, the outage outlasts the fault.
  const servingMs = fault.atMs + (firstAckMs ?? 0) + marginMs
  const toMs = Math.max(afterRepairMs, servingMs)
  const caughtUpMs = Math.min(
    fault.atMs + (fullRateMs ?? Number.POSITIVE_INFINITY),
    toMs + backlogMs
  )
  const whole = { set, fromMs, toMs: Math.max(toMs, caughtUpMs) }
  if (firstAckMs === null || !disconnecting.includes(fault.action)) return [whole]
  const failover = { ...whole, toMs: servingMs }
  return fault.undoneMs === 0 ? [failover] : [failover, { ...whole, fromMs: fault.undoneMs }]
}

/** Returns the periods in which a fault in one set can delay slots moving to or from other sets. */
function ofMoves(faults: readonly FaultRecord[]): Disturbance[] {
  const moves = faults.filter(({ nodes }) => nodes.length === 0).map(periodOf)
  const others = faults.filter(({ nodes }) => nodes.length > 0).map(periodOf)
  return moves.filter(move =>
    others.some(other => other.fromMs < move.toMs && move.fromMs < other.toMs)
  )
}

function periodOf({ atMs, repairedMs }: FaultRecord): Disturbance {
  return { fromMs: atMs - marginMs, toMs: (repairedMs || Number.POSITIVE_INFINITY) + marginMs }
}
