import { errorCodeOf, RingsetError } from '@ringset/base'
import { emptyHash, extendHash, hashValue } from '@ringset/base/encoding'
import { gatewayRank, gatewayRanks } from '@ringset/limits'
import { type EndpointId, transferEndpoint } from '@ringset/protocol'
import { type Packet, type PayloadOf, packet } from '@ringset/protocol/packets'
import type { RouteEnv } from '@ringset/route-client'

/** How long to wait beyond a request's deadline for the gateway's timeout response to arrive. */
const answerMs = 500
/** A gateway that was lost or is stopping is avoided for this long. */
const avoidMs = 2_000
const pendingMax = 20_000

type Result = PayloadOf<'REQUEST_OK'> | RingsetError

/** Forwards HTTP clients' requests to gateways, which track the handler instances. */
export class GatewayCaller {
  readonly #env: RouteEnv
  readonly #pending = new Map<number, { gateway: EndpointId; end(result: Result): void }>()
  readonly #avoidedAtMs = new Map<EndpointId, number>()
  readonly #isReachable: (gateway: EndpointId) => boolean
  readonly #standbys: readonly string[]
  #sequence = 0

  /**
   * @param standbys the ids of the gateways that are used only when the others have failed.
   * @param isReachable returns whether there is a link to a gateway, and opens a link if not.
   */
  constructor(
    env: RouteEnv,
    standbys: readonly string[],
    isReachable: (gateway: EndpointId) => boolean
  ) {
    this.#standbys = standbys
    this.#isReachable = isReachable
    this.#env = env
  }

  /** See `Attempt`. */
  ask(
    uid: string,
    deviceId: string,
    request: PayloadOf<'REQUEST'>
  ): Promise<PayloadOf<'REQUEST_OK'>> {
    return new Promise((resolve, reject) => {
      if (this.#pending.size >= pendingMax) throw new RingsetError('OVERLOADED')
      const gateway = this.#gatewayOf(uid)
      const sequence = ++this.#sequence
      const handle = {
        ...request,
        uid,
        deviceId,
        tenant: '',
        accepts: 'any',
        isGuest: false
      } as const
      const sent = packet('HANDLE', handle, { bootId: this.#env.bootId, sequence })
      if (!this.#env.send(gateway, sent)) {
        this.#avoidedAtMs.set(gateway, this.#env.nowMs())
        throw new RingsetError('UNREACHABLE')
      }
      const end = (result: Result): void => {
        clearTimeout(timer)
        this.#pending.delete(sequence)
        if (result instanceof RingsetError) reject(result)
        else resolve(result)
      }
      const timer = setTimeout(() => end(new RingsetError('TIMEOUT')), request.timeoutMs + answerMs)
      this.#pending.set(sequence, { gateway, end })
    })
  }

  onPacket(from: EndpointId, received: Packet): void {
    const pending = this.#pending.get(received.sequence)
    if (pending?.gateway !== from || received.bootId !== this.#env.bootId) return
    if (received.kind === 'REQUEST_OK') pending.end(received.payload)
    else if (received.kind === 'ERROR') {
      const { code: number, text, retryAfterMs } = received.payload
      const code = errorCodeOf(number)
      if (code === 'UNREACHABLE') this.#avoidedAtMs.set(from, this.#env.nowMs())
      pending.end(new RingsetError(code, text, { retryAfterMs }))
    }
  }

  onPeer(peer: EndpointId, up: boolean): void {
    if (up) return
    for (const { gateway, end } of this.#pending.values()) {
      if (gateway === peer) end(new RingsetError('HANDLER_LOST', '', { isRecoverable: true }))
    }
  }

  /**
   * Chooses a user's gateway. A user sticks to one gateway while it is healthy, so a single rate
   * limit applies. Gateways without a link are skipped: the packet would be queued until the link
   * is up, and its outcome would be unknown. Throws UNREACHABLE.
   */
  #gatewayOf(uid: string): EndpointId {
    const view = this.#env.table()
    const nowMs = this.#env.nowMs()
    const transfers = view.set(view.owner(view.slotOf(uid))?.setId ?? '')?.transfers ?? []
    const ranked = transfers.flatMap(gateway => {
      const { id } = gateway
      const endpoint = transferEndpoint(id)
      if (!this.#isReachable(endpoint)) return []
      const isAvoided = nowMs - (this.#avoidedAtMs.get(endpoint) ?? -avoidMs) < avoidMs
      const hash = hashValue(extendHash(emptyHash, `${id}/${uid}`)) / 2 ** 32
      const rank = gatewayRank(view.table, gateway, { isStandby: this.#standbys.includes(id) })
      return [{ endpoint, rank: (isAvoided ? gatewayRanks.down + 1 : 0) + rank + hash }]
    })
    const [best] = ranked.sort((a, b) => a.rank - b.rank)
    if (best === undefined) throw new RingsetError('UNREACHABLE')
    return best.endpoint
  }
}
