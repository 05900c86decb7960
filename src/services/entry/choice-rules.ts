import { compareVersions, silentLog } from '@ringset/base'
import {
  type ClusterConfig,
  homeZoneOf,
  type RoleConfigOf,
  relayAddresses
} from '@ringset/control/config'
import { NetworkBlock } from '@ringset/net'
import { CountryDatabase } from './countries.ts'

/** The inputs to gateway selection, apart from the uid. */
export interface ClientTraits {
  /** IP address. */
  readonly address: string
  /** The client's SDK version, or an empty string if it is unknown. */
  readonly sdkVersion: string
  /** The client's environment, or an empty string if it has none. */
  readonly environment: string
}

export type PoolRule = ClusterConfig['entry']['rules'][number]
type Network = ClusterConfig['entry']['networks'][number]

/** The network or the country of a client. */
export interface ClientPlace extends Pick<Network, 'zone' | 'relays'> {
  /** A network in CIDR notation, or a country code. */
  readonly name: string
}

/** A gateway's configured properties. */
export interface GatewayFacts
  extends Pick<RoleConfigOf<'transfer'>, 'pool' | 'weight' | 'standby'> {
  readonly zone: string
}

/** The configuration that gateway selection depends on. */
export class ChoiceRules {
  /** Keyed by id. Gateways that were added after this process started are missing. */
  readonly gateways: ReadonlyMap<string, GatewayFacts>
  /** The zone in which each set keeps its leader, keyed by set id. */
  readonly homeZones: ReadonlyMap<string, string | undefined>
  readonly #countries: CountryDatabase | undefined
  readonly #entry: ClusterConfig['entry']
  readonly #cluster: Pick<ClusterConfig['cluster'], 'relays'> | undefined
  /** The list that `#blocks` was made from. A cluster-wide setting may replace it. */
  #networks: readonly Network[] | undefined
  /** Smallest first. */
  #blocks: readonly { readonly network: Network; readonly block: NetworkBlock }[] = []

  /** Throws CONFIG_INVALID if the country database cannot be read. */
  constructor(
    config: Pick<ClusterConfig, 'nodes' | 'entry'> & Partial<ClusterConfig>,
    log = silentLog
  ) {
    const { nodes, entry, cluster, sets = [] } = config
    const file = entry.countryDatabaseFile
    this.#countries = file === undefined ? undefined : new CountryDatabase(file, log)
    this.homeZones = new Map(sets.map(({ id }) => [id, homeZoneOf(config, id)]))
    this.#cluster = cluster
    this.#entry = entry
    this.gateways = new Map(
      nodes.flatMap(({ zone, roles }) =>
        roles.flatMap(role =>
          role.role === 'transfer'
            ? [
                [
                  role.id,
                  { zone, pool: role.pool, weight: role.weight, standby: role.standby }
                ] as const
              ]
            : []
        )
      )
    )
  }

  /**
   * The client-facing addresses of one relay, or of all relays. A relay that was removed has none.
   */
  relayAddresses(id?: string): string[] {
    const relays = this.#cluster?.relays ?? []
    return relays.filter(relay => relay.id === (id ?? relay.id)).flatMap(relayAddresses)
  }

  /** The first rule whose conditions are all true. */
  ruleFor(tenant: string | undefined, client: ClientTraits): PoolRule | undefined {
    const { sdkVersion, environment } = client
    return this.#entry.rules.find(
      rule =>
        (rule.tenant === undefined || rule.tenant === tenant) &&
        (rule.environment === undefined || rule.environment === environment) &&
        (rule.sdkFrom === undefined || compareVersions(sdkVersion, rule.sdkFrom) >= 0) &&
        (rule.sdkBelow === undefined || compareVersions(sdkVersion, rule.sdkBelow) < 0)
    )
  }

  /** Locates a client by its address. A matching network takes priority over a country. */
  placeOf(address: string): ClientPlace | undefined {
    const network = this.#networkOf(address)
    if (network !== undefined) return { ...network, name: network.cidr }
    const name = this.#countries?.countryOf(address) ?? ''
    const country = this.#entry.countries.find(({ codes }) => codes.includes(name))
    return country && { ...country, name }
  }

  /** The smallest network that contains the address. */
  #networkOf(address: string): Network | undefined {
    if (this.#networks !== this.#entry.networks) {
      this.#networks = this.#entry.networks
      this.#blocks = this.#networks
        .map(network => ({ network, block: new NetworkBlock(network.cidr) }))
        .sort((a, b) => b.block.bits - a.block.bits)
    }
    return this.#blocks.find(({ block }) => block.contains(address))?.network
  }
}
