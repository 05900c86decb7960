import { randomInt } from 'node:crypto'
import { backoffMs, type Log, type Metrics } from '@ringset/base'
import { type Credential, type Current, FailureLog } from '@ringset/net'
import { type Directory, type ListedGateway, RelayLink } from '@ringset/net/server'

export interface UpstreamsOptions {
  /** The seed gateways, or the relays to connect through, each as `name@host:port`. */
  readonly upstreams: readonly string[]
  readonly areRelays: boolean
  readonly credential: Current<Credential>
  readonly log: Log
  readonly metrics: Metrics
  /** Returns the ids of the relays that connect through this relay. */
  behind(): readonly string[]
}

/** A route to a gateway. */
export interface Route {
  readonly gateway: ListedGateway
  readonly link: RelayLink
}

/**
 * The number of links per upstream. There are several, because a lost TCP segment delays all
 * clients on its link.
 */
const linksPerUpstream = 2
const retryMinMs = 250
const retryMaxMs = 4_000

/** The newest directory from one source. */
class DirectoryCopy {
  directory: Directory = { epoch: 0, relays: [], gateways: [] }
  etag = ''
  isFetching = false
  readonly byAddress = new Map<string, ListedGateway[]>()

  replace(directory: Directory, etag: string): void {
    this.directory = directory
    this.etag = etag
    this.byAddress.clear()
    for (const gateway of directory.gateways) {
      for (const address of gateway.addresses) {
        this.byAddress.set(address, [...(this.byAddress.get(address) ?? []), gateway])
      }
    }
  }
}

interface Upstream {
  readonly target: string
  /**
   * The upstream's directory. Gateways all share one copy, whereas each relay has its own, which
   * lists the gateways that it reaches.
   */
  readonly copy: DirectoryCopy
  readonly links: Set<RelayLink>
  failures: number
  retryTimer: NodeJS.Timeout | undefined
}

/** Keeps the links of a relay open: to all gateways of the directory, or to the next relays. */
export class Upstreams {
  readonly #options: UpstreamsOptions
  readonly #failures: FailureLog
  readonly #ofGateways = new DirectoryCopy()
  /** Keyed by target. */
  readonly #upstreams = new Map<string, Upstream>()
  #isClosed = false

  constructor(options: UpstreamsOptions) {
    this.#options = options
    this.#failures = new FailureLog(options.log, 'relay_link_failed')
    for (const target of options.upstreams) this.#add(target)
  }

  /** The directory, filtered to gateways that have a ready link. */
  reachable(): Directory {
    const { directory } = this.#ofGateways
    const gateways = this.#options.areRelays
      ? [...this.#upstreams.values()]
          .filter(bestLink)
          .flatMap(upstream => upstream.copy.directory.gateways)
      : directory.gateways.filter(({ link }) => bestLink(this.#upstreams.get(link)))
    return {
      ...directory,
      gateways: [...new Map(gateways.map(gateway => [gateway.id, gateway])).values()]
    }
  }

  isListed(relay: string): boolean {
    return this.#ofGateways.directory.relays.includes(relay)
  }

  /** The ready links. */
  links(): RelayLink[] {
    return [...this.#upstreams.values()].flatMap(({ links }) => [...links].filter(l => l.isReady))
  }

  /**
   * Finds a route to the gateway with this client address. The address is only looked up in the
   * directory and never dialed.
   *
   * @param id selects a specific gateway, since gateways behind a load balancer share an address.
   */
  routeTo(address: string, id?: string): Route | undefined {
    const hops = this.#options.areRelays ? this.#upstreams.values() : [undefined]
    for (const hop of hops) {
      const routes = ((hop?.copy ?? this.#ofGateways).byAddress.get(address) ?? [])
        .filter(gateway => (id ?? gateway.id) === gateway.id)
        .flatMap(gateway => {
          const link = bestLink(hop ?? this.#upstreams.get(gateway.link))
          return link === undefined ? [] : [{ gateway, link }]
        })
      const active = routes.filter(({ gateway }) => !gateway.isSpare)
      const best = active.length > 0 ? active : routes
      if (best.length > 0) return best[randomInt(best.length)]
    }
    return undefined
  }

  close(): void {
    this.#isClosed = true
    for (const upstream of this.#upstreams.values()) this.#remove(upstream)
  }

  #add(target: string): void {
    if (this.#upstreams.has(target)) return
    const copy = this.#options.areRelays ? new DirectoryCopy() : this.#ofGateways
    const links = new Set<RelayLink>()
    const upstream = { target, copy, links, failures: 0, retryTimer: undefined }
    this.#upstreams.set(target, upstream)
    this.#dial(upstream)
  }

  #remove({ target, links, retryTimer }: Upstream): void {
    this.#upstreams.delete(target)
    clearTimeout(retryTimer)
    for (const link of links) link.close()
  }

  #dial(upstream: Upstream): void {
    const { credential, areRelays, behind } = this.#options
    upstream.retryTimer = undefined
    while (upstream.links.size < linksPerUpstream) {
      const link: RelayLink = new RelayLink({
        target: upstream.target,
        role: areRelays ? 'relay' : 'node',
        credential: credential.value,
        behind,
        onHeartbeat: (epoch, etag) => this.#onHeartbeat(upstream, link, epoch, etag),
        onFailed: reason => this.#onFailed(upstream, link, reason)
      })
      upstream.links.add(link)
    }
  }

  #onFailed(upstream: Upstream, link: RelayLink, reason: string): void {
    const { target } = upstream
    const retryMs = backoffMs(upstream.failures, retryMinMs, retryMaxMs)
    this.#options.metrics.count('relay_link_failures_total')
    this.#failures.warn(target, { target, reason })
    upstream.links.delete(link)
    if (upstream.retryTimer === undefined) {
      upstream.retryTimer = setTimeout(() => this.#dial(upstream), retryMs)
      upstream.failures++
    }
    if (link.roundTripMs === 0 || this.links().length > 0) return
    // Reset the epoch, because the cluster may come back with different gateways, or from a backup
    // with an earlier epoch.
    this.#ofGateways.directory = { ...this.#ofGateways.directory, epoch: 0 }
    this.#ofGateways.etag = ''
    for (const first of this.#options.upstreams) this.#add(first)
  }

  #onHeartbeat(upstream: Upstream, link: RelayLink, epoch: number, etag: string): void {
    const { areRelays, log, metrics } = this.#options
    const { copy } = upstream
    upstream.failures = 0
    metrics.observe('relay_round_trip_ms', link.roundTripMs)
    const isOlder = !areRelays && epoch < Math.max(1, copy.directory.epoch)
    if (etag === copy.etag || isOlder || copy.isFetching) return
    copy.isFetching = true
    void link.fetchDirectory().then(fetched => {
      copy.isFetching = false
      if (fetched === undefined || this.#isClosed) return
      const { gateways } = fetched.directory
      if (gateways.length !== copy.directory.gateways.length) {
        log.info('relay_directory', { from: upstream.target, gateways: gateways.length })
      }
      copy.replace(fetched.directory, fetched.etag)
      if (!areRelays) this.#follow(gateways)
    })
  }

  #follow(gateways: readonly ListedGateway[]): void {
    if (gateways.length === 0) return
    const wanted = new Set(gateways.map(({ link }) => link))
    for (const upstream of this.#upstreams.values()) {
      if (!wanted.has(upstream.target)) this.#remove(upstream)
    }
    for (const target of wanted) this.#add(target)
  }
}

/** The ready link with the fewest clients. */
function bestLink(upstream: Upstream | undefined): RelayLink | undefined {
  let best: RelayLink | undefined
  for (const link of upstream?.links ?? []) {
    if (link.isReady && (best === undefined || link.connections < best.connections)) best = link
  }
  return best
}
