import { connect, type Socket } from 'node:net'
import { type Metrics, RingsetError } from '@ringset/base'
import { parseAddress } from '../address.ts'
import { dial } from '../dial/dial.ts'
import { clientPeer, type LinkFaults } from '../faults/link-faults.ts'
import type { PeerLimits } from '../peers/peer-limits.ts'
import type { Identity } from '../tls/credential.ts'
import { SocketTransport } from '../transports/socket-transport.ts'
import type { Transport, TransportOwner } from '../transports/transport.ts'

/** The TCP keepalive delay. Keepalives detect a detour whose ends have both disappeared. */
const keepAliveMs = 30_000
/** How long one end has to read the remaining data after the other end closes. */
const closingMs = 1_000
/** How many bytes are buffered in each direction before reading pauses. */
const slackBytes = 64 * 1024

export interface ForwarderHost {
  readonly limits: PeerLimits
  readonly metrics: Metrics
  readonly faults: LinkFaults | undefined
  nowMs(): number
}

/**
 * Forwards the detours of other processes. It copies their encrypted bytes to the peer port of a
 * node in the routing table. It always connects directly, so a detour cannot loop.
 */
export class DetourForwarder {
  readonly #host: ForwarderHost
  readonly #addressOf: (nodeId: string) => string | undefined
  readonly #clients = new Map<Socket, Identity & { target: string; sinceMs: number }>()

  /** @param addressOf looks up another node's peer address in the routing table. */
  constructor(host: ForwarderHost, addressOf: (nodeId: string) => string | undefined) {
    this.#host = host
    this.#addressOf = addressOf
  }

  /**
   * Starts forwarding an authenticated connection. Throws UNREACHABLE if the node is unknown, or
   * OVERLOADED.
   */
  accept(socket: Socket, client: Identity, nodeId: string): void {
    const { limits, metrics, faults } = this.#host
    const address = this.#addressOf(nodeId)
    if (address === undefined) {
      throw new RingsetError('UNREACHABLE', 'a detour must lead to another node of the cluster')
    }
    if (!this.#hasRoom(client)) throw new RingsetError('OVERLOADED', 'too many detours')
    const closed = new AbortController()
    this.#clients.set(socket, { ...client, target: nodeId, sinceMs: this.#host.nowMs() })
    metrics.gauge('link_forwarded_detours', this.#clients.size)
    socket.once('close', () => {
      closed.abort()
      this.#clients.delete(socket)
      metrics.gauge('link_forwarded_detours', this.#clients.size)
    })
    const timeoutMs = limits.handshakeTimeoutMs
    dial(parseAddress(address), {
      connect: at => connect(at),
      timeoutMs,
      signal: closed.signal
    }).then(
      target => {
        const near = new PipeEnd(socket, client.role === 'node' ? client.name : clientPeer, faults)
        const far = new PipeEnd(target, nodeId, faults)
        near.other = far
        far.other = near
      },
      () => socket.destroy()
    )
  }

  /**
   * Returns the detours that back ends are using; nodes report their own detours. Recently opened
   * detours are omitted, because they may only be trials.
   */
  ofBackends(): { name: string; host: string; target: string }[] {
    const beforeMs = this.#host.nowMs() - this.#host.limits.handshakeTimeoutMs
    return [...this.#clients]
      .filter(([, { role, sinceMs }]) => role !== 'node' && sinceMs < beforeMs)
      .map(([{ remoteAddress = '' }, { name, target }]) => ({ name, host: remoteAddress, target }))
  }

  close(): void {
    for (const socket of this.#clients.keys()) socket.destroy()
  }

  /** Each certificate may use a quarter of the capacity. Half the total is reserved for nodes. */
  #hasRoom({ role, name }: Identity): boolean {
    const limit = this.#host.limits.forwardedDetours
    const clients = [...this.#clients.values()]
    const same = clients.filter(other => other.role === role && other.name === name)
    return same.length < limit / 4 && clients.length < (role === 'node' ? limit : limit / 2)
  }
}

/** One of the two connections of a forwarded detour. */
class PipeEnd implements TransportOwner {
  transport: Transport
  other!: PipeEnd
  readonly #faults: LinkFaults | undefined

  constructor(socket: Socket, peer: string, faults: LinkFaults | undefined) {
    socket.setNoDelay().setKeepAlive(true, keepAliveMs)
    this.transport = new SocketTransport(socket, slackBytes)
    this.transport.owner = this
    this.#faults = faults
    faults?.watch(this, '', peer)
  }

  received(chunk: Buffer): void {
    const { transport } = this.other
    if (!transport.writable) return
    transport.write(chunk)
    if (transport.full) this.transport.reading = false
  }

  drained(): void {
    this.other.transport.reading = true
  }

  failed(): void {
    this.transport.destroy()
  }

  closed(): void {
    this.#faults?.forget(this)
    if (this.other.transport.writable) this.other.transport.end()
    setTimeout(() => this.other.transport.destroy(), closingMs).unref()
  }
}
