import type { Clock, Log, Metrics, Random } from '../../base/ports.ts'
import type { CarryMode } from '../../protocol/carrier.ts'
import type { EndpointId } from '../../protocol/endpoint.ts'
import type { LeaderHint } from '../../protocol/packets/layouts.ts'
import type { Packet } from '../../protocol/packets/packet.ts'
import type { TableKeeper } from '../../protocol/table/table-keeper.ts'
import type { DialFailure } from '../dial-failure.ts'
import type { LinkFaults } from '../faults/link-faults.ts'
import type { PeerLimits } from './peer-limits.ts'
import type { LinkPurpose } from './peer-link.ts'

export interface PeerNetworkOptions {
  readonly nodeId: string
  /** Random for each start of the process. */
  readonly bootId: number
  /** The cluster secret. For logic clients, `logicClientSecret` is sufficient. */
  readonly secret: Buffer
  readonly purpose: LinkPurpose
  /** Port 0 selects a free one. Without `listen`, the process only opens connections. */
  readonly listen?: { readonly host: string; readonly port: number } | undefined
  readonly carry: CarryMode
  readonly limits?: Partial<PeerLimits> | undefined
  readonly keeper: TableKeeper
  readonly log: Log
  readonly metrics: Metrics
  readonly clock: Clock
  readonly random: Random
  /** Injects faults into links. */
  readonly faults?: LinkFaults | undefined
  /** Leaders to report to a connecting process. At most 1,000 are sent. */
  hints?(): readonly LeaderHint[]
  /** An attempt to connect to an address has ended. */
  onDial?(address: string, failure: DialFailure | undefined): void
  onHints?(hints: readonly LeaderHint[]): void
  /** Never called during `send`. */
  onPacket(to: EndpointId, from: EndpointId, packet: Packet): void
  /** See `Role.onPeer`. Called once per change, and again if `refused` becomes known later. */
  onPeer(endpoint: EndpointId, up: boolean, refused: boolean): void
}
