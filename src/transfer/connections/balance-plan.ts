import type { PayloadOf } from '@ringset/protocol/packets'

/** What an entry point considers about a gateway, apart from its state and its load. */
export type GatewayTraits = NonNullable<PayloadOf<'LOAD_OK'>['traits']>

/** A gateway that accepts clients. */
export interface Member extends GatewayTraits {
  readonly id: string
  readonly connections: number
  readonly capacity: number
}

/** How entry points choose a zone for the users of the set. */
export interface ZonePreferences {
  /** The set's site, if it has one. */
  readonly homeZone: string | undefined
  /** Whether some networks or countries prefer a zone of their own. */
  readonly hasClientZones: boolean
}

/** A gateway is out of balance if it differs from its share by both of these. */
export interface Tolerance {
  readonly ratio: number
  readonly connections: number
}

/** No move fills a gateway beyond this part of its capacity. */
const fillMax = 0.9

interface Deviation {
  readonly member: Member
  readonly share: number
  /** Connections above the share; negative below it. */
  readonly surplus: number
}

/**
 * Compares gateways with the shares that an entry point would give them. A gateway does not know
 * why a client was sent to it, so it compares itself only with gateways that are as good for all
 * of its clients: those of its pool and, if clients prefer different zones, of its zone.
 */
export class BalancePlan {
  /** The connections of this gateway above its share; negative below it. */
  readonly surplus: number
  readonly #deviations: readonly Deviation[]

  constructor(own: Member, others: readonly Member[], zones: ZonePreferences) {
    const members = [own, ...others].filter(
      ({ pool, zone }) => pool === own.pool && (!zones.hasClientZones || zone === own.zone)
    )
    const atHome = members.filter(({ zone }) => zone === zones.homeZone)
    const weightOf = (member: Member): number =>
      atHome.length === 0 || atHome.includes(member) ? member.weight * member.capacity : 0
    const connections = sum(members.map(member => member.connections))
    const weight = sum(members.map(weightOf))
    this.#deviations = members.map(member => {
      const share = weight > 0 ? (connections * weightOf(member)) / weight : member.connections
      return { member, share, surplus: member.connections - share }
    })
    this.surplus = this.#deviations[0]!.surplus
  }

  /** Whether any gateway has too many or too few connections. */
  isUneven({ ratio, connections }: Tolerance): boolean {
    return this.#deviations.some(
      ({ share, surplus }) => Math.abs(surplus) >= Math.max(ratio * share, connections)
    )
  }

  /**
   * Returns a gateway id for each of up to `count` connections to move. All gateways with a surplus
   * move clients at the same time, so each fills only its own part of a deficit.
   * @param intakeMax the most connections that one gateway should get from all others together.
   */
  targets(count: number, intakeMax: number): string[] {
    const part = this.surplus / sum(this.#deviations.map(({ surplus }) => Math.max(surplus, 0)))
    const open = this.#deviations.map(({ member: { id, capacity, connections }, surplus }) => {
      const deficit = Math.min(-surplus, intakeMax, fillMax * capacity - connections)
      return { id, wanted: part * deficit }
    })
    const targets: string[] = []
    while (targets.length < Math.min(count, Math.floor(this.surplus))) {
      const emptiest = open.reduce((a, b) => (b.wanted > a.wanted ? b : a))
      if (emptiest.wanted <= 0) break
      emptiest.wanted--
      targets.push(emptiest.id)
    }
    return targets
  }
}

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0)
