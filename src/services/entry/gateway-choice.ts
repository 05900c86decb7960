import { type ClientScheme, hasScheme } from '@ringset/base'
import { emptyHash, extendHash, hashValue } from '@ringset/base/encoding'
import { gatewayRank, gatewayRanks } from '@ringset/limits'
import { type SetEntry, type TableView, type TransferEntry, tenantOf } from '@ringset/routing-table'
import type { ChoiceRules, ClientTraits } from './choice-rules.ts'
import type { GatewayLoad } from './gateway-loads.ts'

export interface GatewayQuery extends ClientTraits {
  readonly uid: string
  /** The client gets only addresses of these schemes. */
  readonly schemes: readonly ClientScheme[]
  /** A room that the client will listen to. */
  readonly room?: string | undefined
}

export interface RankedGateway {
  readonly id: string
  readonly node: string
  readonly state: TransferEntry['state']
  readonly pool: string
  readonly zone: string
  readonly weight: number
  readonly standby: boolean
  /** See `gatewayRank`. */
  readonly rank: number
  /** The gateway's load, if known. */
  readonly load: GatewayLoad | undefined
  readonly addresses: readonly string[]
}

export interface ChosenRelay {
  readonly id: string
  readonly addresses: string[]
  readonly selectedBy: 'rule' | 'network'
}

/** The gateways chosen for a client, and the factors that determined their order. */
export interface GatewayChoice {
  readonly set: string
  readonly tenant: string | undefined
  /** Id of the rule that selected the pool. */
  readonly rule: string | undefined
  readonly pool: string
  /** The network or the country of the client, if it has a zone. */
  readonly network: string | undefined
  /**
   * The preferred zone: the zone of `network`, or else the set's home. Undefined if there is none.
   */
  readonly zone: string | undefined
  /** The gateways of the user's set, best first. */
  readonly gateways: readonly RankedGateway[]
  /** Standby gateways that are not needed now, then gateways of other sets, which redirect. */
  readonly fallbacks: readonly RankedGateway[]
  /** Best first. */
  readonly relays: readonly ChosenRelay[]
}

/** The maximum number of gateways in a response; clients never try more. */
const gatewaysMax = 16
/** The number of fallback sets in a response. */
const fallbackSets = 3
const defaultPool = 'default'

/** A gateway is full when less than this share of its connections is free. */
const reserve = 0.05
/**
 * Quantization steps per doubling of free connection capacity. Smaller changes do not change the
 * order.
 */
const stepsPerDoubling = 4
/** A room skips a gateway that has this many more connections than the least loaded gateway. */
const roomSurplus = 5_000

export interface ChoiceInputs {
  readonly rules: ChoiceRules
  readonly loads: { of(gatewayId: string): GatewayLoad | undefined }
}

/**
 * The gateways for a client: first those that are running and not full, then those in the client's
 * pool, then those in its zone. Among equals, each user has a different order, which spreads the
 * users by weight × free connections (weighted rendezvous hashing), and is the same on all entry
 * points while the loads are similar. The listeners of a room share one order instead. Throws
 * NO_TABLE.
 */
export function chooseGateways(
  view: TableView,
  { rules, loads }: ChoiceInputs,
  query: GatewayQuery
): GatewayChoice {
  const { uid } = query
  const owner = view.owner(view.slotOf(uid))
  const tenant = tenantOf(uid, view.table)?.id
  const rule = rules.ruleFor(tenant, query)
  const network = rules.placeOf(query.address)
  const zone = network?.zone ?? rules.homeZones.get(owner?.setId ?? '')
  const wanted = { pool: rule?.pool ?? defaultPool, zone }
  const inOrder = (set: SetEntry): RankedGateway[] => {
    return ranked(gatewaysOf(view, set, { rules, loads }, query), query, wanted)
  }
  const own = view.set(owner?.setId ?? '')
  const others = (view.table?.sets ?? []).filter(set => set !== own && set.state === 'active')
  const ofSet = own === undefined ? [] : inOrder(own)
  const isServed = ofSet.some(({ state, standby }) => state === 'up' && !standby)
  const spare = ofSet.filter(({ standby }) => standby && isServed)
  const redirecting = byCost(others, set => costOf(uid, set.id, set.weight))
    .slice(0, fallbackSets)
    .flatMap(set => inOrder(set).slice(0, 1))
  return {
    set: owner?.setId ?? '',
    tenant,
    rule: rule?.id,
    network: network?.name,
    ...wanted,
    gateways: ofSet.filter(gateway => !spare.includes(gateway)).slice(0, gatewaysMax),
    fallbacks: [...spare.slice(0, gatewaysMax), ...redirecting],
    relays: rule?.relays.length
      ? relaysOf(rule.relays, 'rule', rules, query)
      : relaysOf(network?.relays ?? [], 'network', rules, query)
  }
}

function relaysOf(
  ids: readonly string[],
  selectedBy: ChosenRelay['selectedBy'],
  rules: ChoiceRules,
  { schemes }: GatewayQuery
): ChosenRelay[] {
  return ids.flatMap(id => {
    const addresses = ofSchemes(rules.relayAddresses(id), schemes)
    return addresses.length === 0 ? [] : [{ id, addresses, selectedBy }]
  })
}

function ofSchemes(addresses: readonly string[], schemes: readonly ClientScheme[]): string[] {
  return addresses.filter(address => schemes.some(scheme => hasScheme(address, scheme)))
}

/** A gateway of a drained zone counts as draining. */
function gatewaysOf(
  { table }: TableView,
  set: SetEntry,
  { rules, loads }: ChoiceInputs,
  { schemes }: GatewayQuery
): RankedGateway[] {
  return set.transfers.flatMap(({ id, nodeId: node, state: listed, weight, clientAddresses }) => {
    const addresses = ofSchemes(clientAddresses, schemes)
    if (addresses.length === 0) return []
    const unknown = { zone: set.zone, pool: defaultPool, weight: 1, standby: false }
    const facts = rules.gateways.get(id) ?? unknown
    const load = loads.of(id)
    const isFull = load !== undefined && load.connections > load.capacity * (1 - reserve)
    const rank = gatewayRank(
      table,
      { state: listed, nodeId: node },
      { isStandby: facts.standby, isFull }
    )
    const state = listed === 'up' && rank >= gatewayRanks.drained ? 'draining' : listed
    return [{ id, node, state, rank, ...facts, weight: weight * facts.weight, load, addresses }]
  })
}

function ranked(
  gateways: readonly RankedGateway[],
  { uid, room }: GatewayQuery,
  { pool, zone }: { readonly pool: string; readonly zone: string | undefined }
): RankedGateway[] {
  const other = (wanted: string | undefined, name: string): number =>
    wanted === undefined || wanted === name ? 0 : 1
  const free = freeConnections(gateways)
  const order = room
    ? orderOfRoom(gateways, room)
    : byCost(gateways, ({ id, weight }) => costOf(uid, id, weight * free(id)))
  return order.sort(
    (a, b) =>
      a.rank - b.rank ||
      other(pool, a.pool) - other(pool, b.pool) ||
      other(zone, a.zone) - other(zone, b.zone)
  )
}

/**
 * The listeners of a room fill one gateway after the other, so that few gateways need its messages
 * (consistent hashing with bounded loads: Mirrokni, Thorup and Zadimoghaddam, 2018).
 */
function orderOfRoom(gateways: readonly RankedGateway[], room: string): RankedGateway[] {
  const loads = gateways.flatMap(({ state, weight, load }) =>
    state === 'up' && weight > 0 && load !== undefined ? [load.connections] : []
  )
  const limit = Math.min(...loads) + roomSurplus
  const isCrowded = ({ load }: RankedGateway): number => Number((load?.connections ?? 0) >= limit)
  return byCost(gateways, ({ id, weight }) => costOf(`room/${room}`, id, weight)).sort(
    (a, b) => isCrowded(a) - isCrowded(b)
  )
}

/** Returns each gateway's rounded spare capacity. Gateways with unknown load get the average. */
function freeConnections(gateways: readonly RankedGateway[]): (id: string) => number {
  const known = new Map<string, number>()
  let sum = 0
  for (const { id, load } of gateways) {
    if (load === undefined) continue
    const free = Math.max(1, load.capacity - load.connections)
    sum += free
    known.set(id, 2 ** (Math.round(Math.log2(free) * stepsPerDoubling) / stepsPerDoubling))
  }
  const average = known.size === 0 ? 1 : sum / known.size
  return id => known.get(id) ?? average
}

/** Sorts by ascending cost. Costs can be infinite, for a weight of 0. */
function byCost<T>(items: readonly T[], cost: (item: T) => number): T[] {
  return items
    .map(item => ({ item, cost: cost(item) }))
    .sort((a, b) => (a.cost === b.cost ? 0 : a.cost < b.cost ? -1 : 1))
    .map(({ item }) => item)
}

/**
 * Returns a cost that is exponentially distributed with rate `weight`, so the chance of having the
 * lowest cost is proportional to the weight.
 */
function costOf(uid: string, name: string, weight: number): number {
  const state = extendHash(extendHash(emptyHash, `gateway/${name}/`), uid)
  return -Math.log((hashValue(state) + 0.5) / 2 ** 32) / weight
}
