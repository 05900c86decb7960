import type { CallInfo, CallMember } from '@ringset/protocol/features'
import type { Link, LinkHost } from './link.ts'
import { PeerLink } from './peer-link.ts'
import { PhoneLink, ServerLink } from './server-links.ts'

interface Peer {
  readonly link: Link
  /** The link is replaced when this version changes. */
  readonly version: string
  readonly createdAtMs: number
  /** When this peer was last connected or, if it never was, when a link was first needed. */
  upAtMs: number
}

/** The minimum lifetime of a link that has failed. */
const retryMs = 2_000

/**
 * Maintains the connections that the members of a call need. The sending link is keyed by the local
 * leg.
 */
export class Links {
  readonly #host: LinkHost
  readonly #leg: string
  readonly #peers = new Map<string, Peer>()
  #feed = 0

  constructor(host: LinkHost, leg: string) {
    this.#host = host
    this.#leg = leg
  }

  get all(): Link[] {
    return [...this.#peers.values()].map(({ link }) => link)
  }

  get channels() {
    return [...this.#peers].flatMap(([leg, { link }]) =>
      link instanceof PeerLink ? { leg, channel: link.channel } : []
    )
  }

  /** See `MediaState`. */
  get feed(): number {
    return this.of(this.#leg)?.isConnected ? this.#feed : 0
  }

  /** How long there has been no working link while one was needed. */
  get downMs(): number {
    if (this.#peers.size === 0) return 0
    return performance.now() - Math.max(...[...this.#peers.values()].map(({ upAtMs }) => upAtMs))
  }

  of(leg: string): Link | undefined {
    return this.#peers.get(leg)?.link
  }

  follow(call: CallInfo): void {
    const nowMs = performance.now()
    const { generation } = call
    const wanted = call.members.filter(({ leg, feed }) =>
      leg === this.#leg ? generation > 0 : generation === 0 || feed > 0
    )
    for (const [leg, { link }] of this.#peers) {
      if (wanted.some(member => member.leg === leg)) continue
      link.close()
      this.#peers.delete(leg)
    }
    for (const member of wanted) {
      const version = `${generation} ${generation > 0 && member.leg !== this.#leg && member.feed}`
      let peer = this.#peers.get(member.leg)
      if (peer?.version !== version || (peer.link.isBroken && nowMs - peer.createdAtMs > retryMs)) {
        peer?.link.close()
        peer = {
          link: this.#create(call, member),
          version,
          createdAtMs: nowMs,
          upAtMs: peer?.upAtMs ?? nowMs
        }
        this.#peers.set(member.leg, peer)
      }
      if (peer.link.isConnected || call.state === 'ringing') peer.upAtMs = nowMs
      peer.link.tick()
    }
  }

  /** Restarts the timeouts, because links cannot be repaired while the cluster is unreachable. */
  restartTimeouts(): void {
    for (const peer of this.#peers.values()) peer.upAtMs = performance.now()
  }

  #create({ kind, generation }: CallInfo, { leg }: CallMember): Link {
    if (generation === 0) return new PeerLink(this.#host, this.#leg, leg)
    if (kind === 'phone') return new PhoneLink(this.#host)
    if (leg !== this.#leg) return new ServerLink(this.#host, { source: leg })
    this.#feed = (this.#feed % 9_999) + 1
    return new ServerLink(this.#host, { feed: this.#feed })
  }
}
