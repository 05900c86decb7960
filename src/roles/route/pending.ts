import type { ErrorCode } from '../../base/error-codes/error-codes.ts'
import type { PendingEntry } from '../../base/pending-table.ts'
import type { EndpointId } from '../../protocol/endpoint.ts'
import type { PayloadOf, RequestKind } from '../../protocol/packets/kinds.ts'
import { type Packet, packet } from '../../protocol/packets/packet.ts'
import type { RouteResult } from './route-types.ts'
import type { SetFlow } from './set-flow.ts'
import type { SetQuota } from './set-quotas.ts'

/** One request of a route client, from `request` to `onDone`. */
export class Pending implements PendingEntry {
  wakeAtMs = 0
  wakeTick = -1
  readonly sequence: number
  readonly slot: number
  /** Set for a request to a set's group instead of a slot's owner. */
  readonly setId: string | undefined
  /** Limits of the set that the request was for when it was created. */
  readonly quota: SetQuota
  readonly kind: RequestKind
  readonly payload: Packet['payload']
  readonly priority: number
  readonly deadlineAtMs: number
  readonly onDone: (result: RouteResult<RequestKind>) => void

  /** Flow of the set that owns the slot now. */
  flow: SetFlow | undefined
  /** `queued`: waits for the window. `sent`: an answer may arrive. `waiting`: in a backoff. */
  phase: 'queued' | 'sent' | 'waiting' = 'waiting'
  sends = 0
  /** Number of attempts without an answer; determines timeouts and backoff. */
  failures = 0
  /** Hops since the last backoff. */
  hops = 0
  sentTo: EndpointId = ''
  sentReplica = 0
  sentAtMs = 0
  sentEpoch = 0
  sentTerm = 0
  /** A replica that just failed this request; 0 = none. */
  avoid = 0
  /** The outcome of an attempt is unknown, and therefore that of the request. */
  maybeDone = false
  /** The last failure. */
  code: ErrorCode = 'NO_TABLE'

  constructor(
    sequence: number,
    target: { slot: number; setId: string | undefined },
    quota: SetQuota,
    kind: RequestKind,
    payload: Packet['payload'],
    priority: number,
    deadlineAtMs: number,
    onDone: (result: RouteResult<RequestKind>) => void
  ) {
    this.sequence = sequence
    this.slot = target.slot
    this.setId = target.setId
    this.quota = quota
    this.kind = kind
    this.payload = payload
    this.priority = priority
    this.deadlineAtMs = deadlineAtMs
    this.onDone = onDone
  }
  /** The packet of one attempt; all attempts carry the same ids. */
  packet(bootId: number, nowMs: number, slotEpoch: number, term: number): Packet {
    const { kind, priority, sequence, slot } = this
    const leftMs = Math.floor(this.deadlineAtMs - nowMs)
    const deadlineMs = Math.min(Math.max(leftMs, 1), 0xffff)
    const header = { priority, bootId, sequence, deadlineMs, slot, slotEpoch, term }
    return packet(kind, this.payload as PayloadOf<RequestKind>, header)
  }

  sent(to: EndpointId, replicaId: number, nowMs: number, term: number): void {
    this.phase = 'sent'
    this.sends++
    this.sentTo = to
    this.sentReplica = replicaId
    this.sentAtMs = nowMs
    this.sentTerm = term
  }
}
