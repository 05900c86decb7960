import {
  type ErrorCode,
  errorCodeOf,
  type Log,
  type Metrics,
  type RingsetError
} from '@ringset/base'
import type { EndpointId } from '@ringset/protocol'
import {
  answer,
  errorPayload,
  type Frame,
  type KindName,
  linkIndex,
  type Packet,
  packet,
  requestsWith
} from '@ringset/protocol/packets'
import { confine, mayUseRecord } from '@ringset/protocol/server'
import type { TableKeeper } from '@ringset/routing-table'
import { isDelta } from '@ringset/routing-table/codec'
import type { TableArrival } from './hop-trace.ts'
import type { PeerLink } from './peer-link.ts'
import type { AnnouncedEndpoint, PeerProcess } from './peer-process.ts'
import { frameOf } from './raft-frames.ts'

/** The packets that an instance with only an API key may send, besides its offers. */
const instanceKinds: ReadonlySet<KindName> = new Set<KindName>([
  'HANDLE_OK',
  'TABLE_PULL',
  'LINK_PING',
  'LINK_PONG',
  'ERROR'
])
/** The packets that a logic client may send. All others are rejected with FORBIDDEN. */
const clientKinds: ReadonlySet<KindName> = new Set([...requestsWith('clients'), ...instanceKinds])

/**
 * Whether a logic client may send a packet.
 * @param role the role from the client's `Principal`.
 */
function maySend(role: string, { kind, payload }: Packet): boolean {
  // The gateway checks the key. Operators need no key, because they could create any key.
  if (kind === 'OFFER') return payload.key !== '' || role === 'admin' || role === 'node'
  if (role === 'instance') return instanceKinds.has(kind)
  if (kind === 'RECORDS_READ') return mayUseRecord(role, 'read', payload.key)
  if (kind !== 'RECORDS_WRITE') return clientKinds.has(kind)
  // Refuse empty writes, which would evict the ids used to deduplicate other writes.
  const { changes } = payload
  return changes.length > 0 && changes.every(({ key }) => mayUseRecord(role, 'write', key))
}

export interface ReceiverContext {
  readonly keeper: TableKeeper
  readonly metrics: Metrics
  readonly log: Log
  /** Endpoints of this process by index. */
  readonly localIds: readonly EndpointId[]
  nowMs(): number
  bind(link: PeerLink, endpoints: readonly AnnouncedEndpoint[]): void
  onPacket(to: EndpointId, from: EndpointId, packet: Packet): void
  onTable(packet: Packet, arrival: TableArrival): void
}

/**
 * Handles the frames of an open link: first the stamp and the table, then link-level packets, then
 * packets for endpoints.
 */
export class PeerReceiver {
  readonly #context: ReceiverContext

  constructor(context: ReceiverContext) {
    this.#context = context
  }

  receive(process: PeerProcess, link: PeerLink, frame: Frame): void {
    const { packet: received } = frame
    if (link.trusted) this.#readStamp(process, link, frame)
    else process.carrier.onEpoch(received.epoch)
    const own = this.#context.keeper.view().clusterTag
    if (own !== 0 && received.clusterTag !== 0 && own !== received.clusterTag) {
      this.#refuse(process, link, frame, 'WRONG_CLUSTER')
      // One side had no table during the handshake. The next handshake fails, which tells the
      // dialer that the refusal is permanent.
      link.fail('WRONG_CLUSTER')
    } else if (!link.trusted && !maySend(link.peer?.role ?? '', received)) {
      this.#refuse(process, link, frame, 'FORBIDDEN')
    } else if (!this.#isForLink(process, link, frame)) {
      if (received.kind === 'OFFER' && !link.trusted) link.isInstance = true
      const allowed = this.#confined(link, received)
      if (typeof allowed === 'string') this.#refuse(process, link, frame, allowed)
      else
        this.#deliver(process, link, allowed === received ? frame : { ...frame, packet: allowed })
    }
  }

  /** Applies the tenant and the scopes in a logic client's certificate. */
  #confined({ peer }: PeerLink, received: Packet): Packet | ErrorCode {
    if (peer?.role !== 'backend' || peer.confinement === undefined) return received
    // An offer has its own API key, which the gateway checks.
    if (received.kind === 'OFFER' || instanceKinds.has(received.kind)) return received
    return confine(peer.confinement, this.#context.keeper.view().table, received)
  }

  /**
   * Replies with an error to a packet that could not be decoded. Never replies to a response,
   * because that could cause a loop.
   */
  refused(process: PeerProcess, link: PeerLink, error: RingsetError): void {
    const { kind, to, from, ...ids } = error.facts
    this.#context.metrics.count('link_refused_total')
    if (kind === 'ERROR') return
    const payload = errorPayload(error.code, error.message.slice(0, 200))
    const { bootId, sequence } = ids as { bootId: number; sequence: number }
    const sent = packet('ERROR', payload, { bootId, sequence })
    process.send(sent, from as number, to as number, link)
  }

  #refuse(process: PeerProcess, link: PeerLink, frame: Frame, code: ErrorCode): void {
    const { packet: received, to, from } = frame
    this.#context.metrics.count('link_refused_total')
    if (received.kind === 'ERROR') return
    process.send(answer(received, 'ERROR', errorPayload(code)), from, to, link)
  }

  /**
   * The table is adopted before the packet is delivered. A role never handles a packet using a
   * table older than the packet's stamp (E-8).
   */
  #readStamp(process: PeerProcess, link: PeerLink, frame: Frame): void {
    const { keeper, metrics, log } = this.#context
    const { carrier } = process
    carrier.onEpoch(frame.packet.epoch)
    const { table } = frame
    if (table !== undefined && !table.equals(keeper.view().encoded)) {
      const adoption = keeper.adopt(Buffer.from(table))
      metrics.count(`link_tables_${adoption}_total`)
      if (adoption === 'adopted') {
        const way = { from: link.nodeId, carriedBy: frame.packet.kind, sizeBytes: table.length }
        const { epoch } = keeper.view()
        this.#context.onTable(frame.packet, { epoch, ...way, isDelta: isDelta(table) })
      }
      // Other results are harmless: the process already has the table, or lacks the base of a
      // delta.
      if (adoption === 'malformed' || adoption === 'foreign' || adoption === 'conflict') {
        log.warn('link_table_refused', { nodeId: link.nodeId, adoption })
      }
    }
    this.catchUp(process, link)
  }

  /**
   * Requests the peer's table if it is newer and was not sent automatically. A logic client without
   * a table calls this after connecting, because it would not otherwise receive one.
   */
  catchUp(process: PeerProcess, link: PeerLink): void {
    const { epoch } = this.#context.keeper.view()
    const { carrier } = process
    if (carrier.shownEpoch > epoch && carrier.shouldPull(epoch, this.#context.nowMs())) {
      process.sendOwn(packet('TABLE_PULL', {}), link)
    }
  }

  /** Returns true when the packet was for the link itself and has been handled. */
  #isForLink(process: PeerProcess, link: PeerLink, frame: Frame): boolean {
    const { packet: received, to, from } = frame
    switch (received.kind) {
      case 'LINK_PING':
        process.sendPong(link, received.sequence)
        return true
      case 'LINK_PONG':
        if (link.trusted) process.onPong(link, received)
        return true
      case 'LINK_RAFT':
        for (const item of received.payload.items) {
          this.#deliver(process, link, frameOf(received, item))
        }
        return true
      case 'TABLE_PULL':
        process.carrier.onPull()
        process.send(answer(received, 'TABLE', {}), from, to, link)
        return true
      case 'TABLE':
        return to === linkIndex
      case 'WELCOME':
        if (received.payload.bootId === process.bootId) {
          this.#context.bind(link, received.payload.endpoints)
        }
        return true
      case 'HELLO':
        this.#refuse(process, link, frame, 'UNEXPECTED_PACKET')
        return true
      case 'ERROR':
        if (to !== linkIndex) return false
        link.failure = errorCodeOf(received.payload.code)
        return true
      default:
        return false
    }
  }

  #deliver(process: PeerProcess, link: PeerLink, frame: Frame): void {
    const from = process.endpoints[frame.from]
    const to = this.#context.localIds[frame.to]
    if (from === undefined) this.#refuse(process, link, frame, 'FORBIDDEN')
    else if (to === undefined) this.#refuse(process, link, frame, 'UNREACHABLE')
    else this.#context.onPacket(to, from, frame.packet)
  }
}
