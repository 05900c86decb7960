import { type Clock, RingsetError } from '@ringset/base'
import { handlersScope, isClosed, keyRefusal, refusalError } from '@ringset/routing-table/access'
import { createTableKeeper, encodeTable } from '@ringset/routing-table/codec'
import { outlineOf } from '@ringset/routing-table/handlers'
import { hashOfApiKey } from '../clients/token.ts'
import type { Principal } from '../tls/credential.ts'
import type { PeerLink } from './peer-link.ts'
import type { SendContext } from './peer-process.ts'

/** Maximum links per API key at a node, and the fraction of accepted links that keys may use. */
const keyLinksMax = { ofKey: 512, share: 1 / 2 } as const

/**
 * The links from instances that use an API key instead of a certificate. They can only serve
 * handlers, whereas a `backend` certificate reads all messages and cannot be revoked individually.
 */
export class KeyLinks {
  /** A send context that gives links only the routing table's outline, not the full table. */
  readonly context: SendContext
  readonly #network: SendContext
  readonly #clock: Clock
  readonly #links = new Set<PeerLink>()

  constructor(network: SendContext, clock: Clock) {
    const outlines = createTableKeeper()
    this.#network = network
    this.#clock = clock
    const { limits, metrics, nodeId, bootId } = network
    this.context = {
      limits,
      metrics,
      nodeId,
      bootId,
      carry: 'stamp',
      announced: () => network.announced(),
      nowMs: () => network.nowMs(),
      lagMs: () => network.lagMs(),
      get keeper() {
        const { table, epoch } = network.keeper.view()
        if (table && epoch > outlines.view().epoch) outlines.adopt(encodeTable(outlineOf(table)))
        return outlines
      }
    }
  }

  /**
   * Opens the link of an instance that has presented an API key. Throws API_KEY_INVALID,
   * API_KEY_EXPIRED, SCOPE_MISSING, NO_TABLE and OVERLOADED.
   */
  open(key: string, create: (peer: Principal) => PeerLink): PeerLink {
    const hash = hashOfApiKey(key)
    const refusal = this.#refusalOf(hash)
    if (refusal !== undefined) throw refusal
    const ofKey = [...this.#links].filter(({ peer }) => peer?.name === hash).length
    const all = this.#network.limits.acceptedLinks * keyLinksMax.share
    if (ofKey >= keyLinksMax.ofKey || this.#links.size >= all) {
      throw new RingsetError('OVERLOADED', 'too many instances are connected')
    }
    const link = create({ role: 'instance', name: hash })
    this.#links.add(link)
    return link
  }

  closed(link: PeerLink): void {
    this.#links.delete(link)
  }

  /** Closes the links whose keys would be refused now. */
  sweep(): void {
    const refusals = new Map<string, RingsetError | undefined>()
    for (const link of this.#links) {
      const hash = link.peer!.name
      if (!refusals.has(hash)) refusals.set(hash, this.#refusalOf(hash))
      const refusal = refusals.get(hash)
      if (refusal !== undefined) link.fail(refusal.code)
    }
  }

  #refusalOf(hash: string): RingsetError | undefined {
    const { table } = this.#network.keeper.view()
    if (table === undefined) return new RingsetError('NO_TABLE')
    if (isClosed(table)) return refusalError('SET_UNAVAILABLE')
    const key = table.apiKeys?.find(key => key.hash === hash)
    if (key === undefined) return new RingsetError('API_KEY_INVALID')
    const refusal = keyRefusal(key, table, this.#clock.wallMs())
    if (refusal !== undefined) return new RingsetError(refusal)
    if (key.scopes.some(scope => scope.split(':')[0] === handlersScope)) return undefined
    return new RingsetError(
      'SCOPE_MISSING',
      'a handler instance needs the scope handlers or handlers:NAME'
    )
  }
}
