import { counted } from '@ringset/base'
import {
  type ClusterStatus,
  heldSlotTexts,
  needsChoice,
  type OutboxView,
  type SetView
} from '@ringset/control/status'
import type { RoutingTable } from '@ringset/routing-table'

/** Reasons why moving slots are waiting. Empty if none is known. */
export function moveWaits({ sets, moves }: ClusterStatus): string[] {
  const involved = new Set(moves.flatMap(({ from, to }) => [from, to]))
  const lost = new Set(sets.filter(({ state }) => state === 'lost').map(({ id }) => id))
  const targets = new Set(moves.filter(({ from }) => !lost.has(from)).map(({ to }) => to))
  return sets.flatMap(set => {
    if (involved.has(set.id) && set.state === 'lost') return silentSurvivor(set)
    if (involved.has(set.id) && set.router.leader === null) return [`${set.id} has no leader`]
    return [...heldSlotTexts(set), ...(targets.has(set.id) ? remainsOf(set) : [])]
  })
}

/**
 * Reasons why these moves cannot end without an operator. Empty if one of them still can. The
 * status counts the held slots of each set, but does not list them.
 */
export function standstill({ sets }: ClusterStatus, moves: readonly { from: string }[]): string[] {
  const origins = sets.filter(({ id }) => moves.some(({ from }) => from === id))
  const isStuck = ({ id, router, heldSlots = [] }: SetView): boolean => {
    const lasting = heldSlots.filter(
      ({ reason }) => reason === 'damaged' || (reason !== 'unanswered' && needsChoice(router))
    )
    const held = lasting.reduce((sum, { count }) => sum + count, 0)
    return held >= moves.filter(({ from }) => from === id).length
  }
  return origins.every(isStuck) ? origins.flatMap(heldSlotTexts) : []
}

/** The sinks for which the slots of a new tenant, and their parents, may be waiting. */
export function divisionWaits(cluster: { table: RoutingTable; status: ClusterStatus }): string[] {
  if (cluster.table.splits === undefined) return []
  return cluster.status.sinks
    .filter(({ state, waiting, setAside }) => (state !== 'ok' && waiting > 0) || setAside > 0)
    .map(({ id }) => `sink ${id} may lack events from before a tenant was added`)
}

/**
 * Reports a lost set's survivor if it is not responding, because slots cannot leave the set without
 * it.
 */
function silentSurvivor({ id, router }: SetView): string[] {
  const silent = router.replicas.filter(({ role }) => role === 'unreachable')
  return silent.map(({ id: replica, node }) => {
    return `replica ${replica} of ${id} on ${node}is not responding, and the slots are read from it`
  })
}

/**
 * Describes the work that a set still has to do for slots that moved away. Until it is done, the
 * set accepts slots only from lost sets.
 */
export function remainsOf({ id, leaving, outboxes }: SetView): string[] {
  if (leaving === 0) return []
  const waiting = outboxes.map(outbox => outboxWait(id, outbox))
  if (waiting.length > 0) return waiting
  const slots = leaving === 1 ? 'a slot' : `${leaving} slots`
  return [`${id} is deleting the old data of ${slots}`]
}

export function outboxWait(set: string, { to, waiting }: OutboxView): string {
  return `${set} is sending its outbox to ${to} (${counted(waiting, 'message')})`
}
