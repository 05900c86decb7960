import type { EndpointId } from '#protocol/endpoint.ts'
import { logicEndpoint, routerEndpoint, transferEndpoint } from '#protocol/endpoint.ts'
import type { RoleEnv } from '#protocol/role.ts'
import type { Departure } from './departure.ts'

/** After this many renewal intervals without a renewed lease, a gateway may be cut off. */
const silentRenewals = 1.5

export interface CutOffOptions {
  readonly setId: string
  readonly nodeId: string
  /** Interval at which the gateway renews its lease. */
  readonly renewMs: number
}

/**
 * Detects that this gateway has lost contact with its whole set while its clients can still reach
 * it. It cannot serve them then, but another gateway may. A set that has only lost its leader or
 * its majority does not count: its other processes are still reachable.
 */
export class CutOff {
  readonly #env: RoleEnv
  readonly #departure: Departure
  readonly #options: CutOffOptions
  readonly #up = new Set<EndpointId>()

  constructor(env: RoleEnv, departure: Departure, options: CutOffOptions) {
    this.#env = env
    this.#departure = departure
    this.#options = options
  }

  onPeer(peer: EndpointId, up: boolean): void {
    if (up) this.#up.add(peer)
    else this.#up.delete(peer)
  }

  /**
   * @param silentMs time since the last renewal of the lease, or since the first request for it.
   */
  tick(silentMs: number): void {
    const cutOff = silentMs >= silentRenewals * this.#options.renewMs && !this.#reachesOthers()
    if (cutOff === this.#departure.cutOff) return
    if (cutOff && this.#departure.leaving) return
    const { log, metrics } = this.#env
    log.warn(cutOff ? 'transfer_cut_off' : 'transfer_heard_again', { silentMs })
    if (cutOff) metrics.count('transfer_cut_offs_total')
    this.#departure.setCutOff(cutOff)
  }

  /** Whether the lease is renewed in time, but the other gateway is not connected. */
  missesOnly(gatewayId: string, silentMs: number): boolean {
    const isRenewed = silentMs < silentRenewals * this.#options.renewMs
    return isRenewed && !this.#up.has(transferEndpoint(gatewayId))
  }

  /** Whether any process of the set on another node is connected. */
  #reachesOthers(): boolean {
    const { setId, nodeId } = this.#options
    const set = this.#env.table().set(setId)
    if (set === undefined) return true
    const elsewhere = (place: { readonly nodeId: string }): boolean => place.nodeId !== nodeId
    const { routers, transfers, logics } = set
    return (
      routers.some(it => elsewhere(it) && this.#up.has(routerEndpoint(setId, it.replicaId))) ||
      transfers.some(it => elsewhere(it) && this.#up.has(transferEndpoint(it.id))) ||
      logics.some(it => elsewhere(it) && this.#up.has(logicEndpoint(it.id)))
    )
  }
}
