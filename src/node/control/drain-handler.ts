import { RingsetError } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import type { RequestOf, ResponseOf } from '@ringset/control/interface'
import type { NodeParts } from '../node-parts.ts'
import type { NodeRoles } from '../roles.ts'

type Gateway = NodeRoles['transfers'][number]

/** Starts and cancels drains of this node's gateways. */
export class DrainHandler {
  readonly #parts: NodeParts
  readonly #gateways: readonly Gateway[]
  readonly #claims = new Map<string, DrainClaims>()

  constructor(parts: NodeParts, gateways: readonly Gateway[]) {
    this.#parts = parts
    this.#gateways = gateways
  }

  /**
   * @returns false when the gateway was already draining. Throws TRANSFER_UNKNOWN, LAST_TRANSFER,
   * and UNREACHABLE while the node stops.
   */
  drain({ transfer: id, overMs, force, claim }: RequestOf<'drainTransfer'>): boolean {
    const gateway = this.#gateway(id)
    const { departure } = gateway.role
    if (departure.stopping) {
      throw new RingsetError('UNREACHABLE', `node ${this.#parts.node.id} is stopping`)
    }
    if (!force && !departure.leaving) this.#mustNotBeLast(gateway)
    const changed = this.#run(gateway, () => departure.drain(overMs, force))
    getOrInsert(this.#claims, id, () => new DrainClaims()).add(claim)
    if (changed) this.#parts.log.info('transfer_drains', { transfer: id, force })
    return changed
  }

  /** Throws TRANSFER_UNKNOWN. */
  undrain({ transfer: id, claim }: RequestOf<'undrainTransfer'>): ResponseOf<'undrainTransfer'> {
    const gateway = this.#gateway(id)
    const { departure } = gateway.role
    const moved = departure.moved ?? 0
    const ends = getOrInsert(this.#claims, id, () => new DrainClaims()).withdraw(claim)
    const changed = ends && this.#run(gateway, () => departure.undrain())
    if (changed) this.#parts.log.info('transfer_drain_ended', { transfer: id, moved })
    return { changed, moved, connections: gateway.role.connections }
  }

  #run({ role }: Gateway, work: () => boolean): boolean {
    let changed = false
    this.#parts.runner.run(role, () => {
      changed = work()
    })
    return changed
  }

  #gateway(id: string): Gateway {
    const found = this.#gateways.find(({ config }) => config.id === id)
    if (found !== undefined) return found
    const text = `node ${this.#parts.node.id} has no gateway ${id}`
    throw new RingsetError('TRANSFER_UNKNOWN', text, { id })
  }

  /** Throws unless another gateway of the set accepts clients. */
  #mustNotBeLast({ config: { id, set } }: Gateway): void {
    const view = this.#parts.keeper.view()
    if (view.epoch === 0) throw new RingsetError('NO_TABLE')
    const others = view.set(set)?.transfers.filter(other => other.id !== id) ?? []
    if (others.some(({ state }) => state === 'up')) return
    const states = others.map(other => `, ${other.id} is ${other.state}`).join('')
    const text = `${id} is the last gateway of set ${set} that accepts clients${states}`
    throw new RingsetError('LAST_TRANSFER', text, { set })
  }
}

/**
 * Who has asked for the drain of one gateway. A command that undoes its own drain, possibly long
 * after it has lost the maintenance lease, must not end one that somebody else relies on.
 */
export class DrainClaims {
  readonly #claims = new Set<string | undefined>()

  /** @param claim undefined for a drain that lasts until an operator ends it. */
  add(claim: string | undefined): void {
    this.#claims.add(claim)
  }

  /**
   * Returns whether the drain must end.
   * @param claim undefined ends the drain, whoever has asked for it.
   */
  withdraw(claim: string | undefined): boolean {
    if (claim !== undefined) return this.#claims.delete(claim) && this.#claims.size === 0
    this.#claims.clear()
    return true
  }
}
