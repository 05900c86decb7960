import type { Instruments } from '@ringset/base'
import type { Background } from '@ringset/base/collections'
import type { ClusterConfig } from '@ringset/control/config'
import type { EndpointId } from '@ringset/protocol'
import type { AnswerKind, Packet, PayloadOf, RequestKind } from '@ringset/protocol/packets'
import type { Router } from '@ringset/router'
import type { TableView } from '@ringset/routing-table'
import type { Budgets, Forwarder } from '@ringset/services/foundation'
import type { Records } from '@ringset/services/records'

/**
 * The low-level access that every node gives to features. Code that serves users should prefer
 * `ServiceContext`, which applies their permissions.
 */
export interface NodeContext extends Instruments {
  readonly nodeId: string
  /** A random id, generated each time the process starts. */
  readonly bootId: number
  /** The live configuration, which is updated in place. */
  readonly config: ClusterConfig
  readonly records: Records
  readonly budgets: Budgets
  readonly forwarder: Forwarder
  /** The process's time budget for work that no request waits for. */
  readonly background: Background
  table(): TableView
  /** Sends a request to the set that owns a name. Rejects with the error of the response. */
  readonly call: CallRouter
  /** Like `call`, but addresses a set by its id. */
  readonly callSet: CallRouter
  /** Adds an endpoint to this node. A packet that `onPacket` returns is sent as the response. */
  serve(
    endpoint: EndpointId,
    onPacket: (from: EndpointId, packet: Packet) => Packet | undefined
  ): void
}

type CallRouter = <K extends RequestKind>(
  target: string,
  kind: K,
  payload: PayloadOf<K>
) => Promise<PayloadOf<AnswerKind<K>>>

/** A read-only view of a router replica in this process. */
export interface LocalRouter {
  readonly setId: string
  readonly figures: ReturnType<Router['figures']>
  /** Returns the current term if this replica is the leader, and 0 otherwise. */
  ledTerm(): number
  /** The approximate size on disk of the rows between two keys. */
  estimateBytes(firstKey: string, lastKey: string): Promise<number>
}
