import type { Outage } from '../../traffic/connection-log.ts'
import type { IdleCut } from '../../traffic/service-check/idle-users.ts'
import type { FaultRecord } from '../report/recovery.ts'
import { mayDisconnect } from '../scenario.ts'

/** How long devices took to reconnect after a fault of their gateway. */
export interface UsersBack {
  /** Index of the fault. */
  readonly fault: number
  readonly transfer: string
  /** The time from the fault until reconnection, for each device that lost its connection. */
  readonly ms: readonly number[]
}

/** Devices may notice the loss of their gateway up to this long after the fault ended. */
const noticeMs = 5_000
/** The time allowed for noticing a silent gateway. Clients disconnect after 10 s of silence. */
const silentMs = 12_000

/**
 * One entry for each fault that disconnected devices. Operations do not count as faults. A device
 * that never reconnected counts until the end of the drill.
 */
export function usersBack(
  faults: readonly FaultRecord[],
  outages: readonly Outage[],
  gatewaysOf: (node: string) => readonly string[],
  endMs: number
): UsersBack[] {
  const takes = faults.map(({ action, nodes }) => {
    return mayDisconnect(action) ? nodes.flatMap(gatewaysOf) : []
  })
  return faults.flatMap(({ atMs, undoneMs }, fault) => {
    const overMs = undoneMs || endMs
    return takes[fault]!.flatMap(transfer => {
      const later = faults.filter((fault, i) => takes[i]!.includes(transfer) && fault.atMs > overMs)
      const untilMs = Math.min(overMs + noticeMs, ...later.map(fault => fault.atMs))
      const own = outages.filter(({ transfer: lost, sinceMs, lostMs }) => {
        // Devices that connected during the fault can only be disconnected by its repair.
        const late = sinceMs <= atMs && lostMs <= untilMs
        return lost === transfer && lostMs >= atMs && (lostMs <= overMs || late)
      })
      const ms = own.map(({ backMs }) => (backMs || endMs) - atMs)
      return ms.length === 0 ? [] : [{ fault, transfer, ms }]
    })
  })
}

/** Describes the connections that dropped before the first fault for no user-visible reason. */
export function droppedEarly(
  outages: readonly Outage[],
  faults: readonly FaultRecord[],
  healedMs: number
): string[] {
  const untilMs = Math.min(healedMs, ...faults.map(({ atMs }) => atMs))
  const early = outages.filter(({ lostMs }) => lostMs < untilMs)
  return early.map(({ transfer }) => `a device lost its connection to ${transfer}`)
}

/** Describes the idle users who were disconnected although their gateway had no fault. */
export function cutWhileIdle(
  cuts: readonly IdleCut[],
  faults: readonly FaultRecord[],
  gatewaysOf: (node: string) => readonly string[]
): string[] {
  const unexplained = cuts.filter(({ gateway, atMs }) => {
    return !faults.some(fault => {
      const hit = fault.nodes.flatMap(gatewaysOf).includes(gateway)
      return hit && fault.atMs <= atMs && (fault.repairedMs || atMs) >= atMs - silentMs
    })
  })
  return unexplained.map(({ gateway }) => `${gateway} closed the connection of an idle user`)
}
