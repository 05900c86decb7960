import { getOrInsert } from '@ringset/base/collections'
import type { EndpointId } from '@ringset/protocol'
import { Endpoint } from './dialer.ts'
import type { PeerProcess } from './peer-process.ts'

/** All endpoints, keyed by id. Reports each reachability change once. */
export class EndpointTable {
  readonly #byId = new Map<EndpointId, Endpoint>()
  readonly #lost = new Set<Endpoint>()
  readonly #onPeer: (id: EndpointId, up: boolean, refused: boolean) => void

  constructor(onPeer: (id: EndpointId, up: boolean, refused: boolean) => void) {
    this.#onPeer = onPeer
  }

  get(id: EndpointId): Endpoint | undefined {
    return this.#byId.get(id)
  }

  /** Returns the endpoint with this id, creating it on first use. */
  of(id: EndpointId): Endpoint {
    return getOrInsert(this.#byId, id, () => new Endpoint(id))
  }

  /** The endpoints of a connected process. */
  at(process: PeerProcess): Endpoint[] {
    const found: Endpoint[] = []
    for (const id of process.endpoints) {
      const endpoint = id === undefined ? undefined : this.#byId.get(id)
      if (endpoint?.process === process) found.push(endpoint)
    }
    return found
  }

  /** Removes an endpoint if it is unused, so that logic clients' endpoints do not accumulate. */
  release(endpoint: Endpoint): void {
    const { localIndex, dialer, wanted, process, state } = endpoint
    if (localIndex >= 0 || dialer || wanted || process || state === 'lost') return
    this.#byId.delete(endpoint.id)
  }

  up(endpoint: Endpoint): void {
    if (endpoint.state === 'up') return
    if (endpoint.state === 'lost') this.down(endpoint, false)
    endpoint.state = 'up'
    this.#onPeer(endpoint.id, true, false)
  }

  /** Records that the connection closed. `down` is called once the process's state is known. */
  lost(endpoint: Endpoint, nowMs: number): void {
    if (endpoint.state !== 'up') return
    endpoint.state = 'lost'
    endpoint.lostAtMs = nowMs
    this.#lost.add(endpoint)
  }

  /**
   * Reports an endpoint as down, unless it was never up. An endpoint that is already down is
   * reported again if `refused` has become true.
   */
  down(endpoint: Endpoint, refused: boolean): void {
    const { state } = endpoint
    if (state === 'unknown' || state === 'gone' || (state === 'down' && !refused)) return
    this.#lost.delete(endpoint)
    endpoint.state = refused ? 'gone' : 'down'
    this.#onPeer(endpoint.id, false, refused)
  }

  /** Reports endpoints as down if they were lost more than `lostMs` ago. */
  sweep(nowMs: number, lostMs: number): void {
    for (const endpoint of this.#lost) {
      if (nowMs - endpoint.lostAtMs > lostMs) this.down(endpoint, false)
    }
  }
}
