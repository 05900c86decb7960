import type { KernelHost } from './host.ts'

/** This replica's entry in the routing table. */
export class Listing {
  readonly #host: KernelHost
  #removalLogged = false

  constructor(host: KernelHost) {
    this.#host = host
  }

  /** Whether the table contains this replica; true while no table is known. */
  get listed(): boolean {
    const { env, setId, replicaId } = this.#host
    const view = env.table()
    if (view.table === undefined) return true
    return view.set(setId)?.routers.some(router => router.replicaId === replicaId) ?? false
  }

  /**
   * Whether the set has lost its majority permanently, and the table names this replica as the
   * source of the remaining data.
   */
  get survivor(): boolean {
    const { env, setId } = this.#host
    return env.table().set(setId)?.state === 'lost' && this.listed
  }

  /**
   * Logs when this replica was removed from the table. An unlisted replica with a nonzero term must
   * have been a member. Other unlisted replicas are waiting to be added.
   */
  noticeRemoval(): void {
    const { env, setId, replicaId, replica } = this.#host
    if (this.#removalLogged || replica.term() === 0) return
    this.#removalLogged = true
    env.log.warn('replica_removed', { setId, replicaId, term: replica.term() })
  }
}
