import type { TableView } from '@ringset/core/protocol/table/table-view.ts'
import type { Shortage } from '#services/control/control-source.ts'
import type { NodeRoles } from '../roles.ts'

/** Decides whether load balancers should use a node, and whether a rolling restart may continue. */
export class Readiness {
  /** Sets whose replica has been in its group since the start of the node. */
  readonly #joined = new Set<string>()

  /**
   * Why a running node is not ready. A later loss of a leader is no reason: all nodes of the set
   * would be unready at once, also for their other sets (I-5).
   *
   * @param gateway only this one counts, for the load balancer of its set.
   */
  reasons(
    view: TableView,
    { routers, transfers }: NodeRoles,
    shortages: readonly Shortage[],
    gateway?: string
  ): string[] {
    if (view.epoch === 0) return ['the node has no routing table']
    const reasons: string[] = []
    const asked = transfers.filter(({ config }) => config.id === (gateway ?? config.id))
    for (const { config, role } of asked) {
      const { state } = role.departure
      if (state !== 'up') reasons.push(`gateway ${config.id} is ${state}`)
    }
    if (gateway !== undefined) return asked.length > 0 ? reasons : ['the node has no such gateway']
    for (const { isHung, text } of shortages) if (isHung) reasons.push(`the node ${text}`)
    for (const { setId, replica, role } of routers) {
      if (this.#joined.has(setId) || !role.listed() || view.set(setId)?.state === 'lost') continue
      const { leader, quarantined } = replica.status()
      if (quarantined) reasons.push(`the replica of set ${setId} is in quarantine`)
      else if (leader === 0) reasons.push(`the replica of set ${setId} has not found a leader`)
      else this.#joined.add(setId)
    }
    return reasons
  }
}
