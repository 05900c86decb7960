import { type ErrorCode, errorCodes } from '@ringset/base'
import type { EndpointId, RoleEnv } from '@ringset/protocol'
import {
  answer,
  type KindName,
  type LeaderHint,
  type Packet,
  type PacketHeader,
  type PayloadOf
} from '@ringset/protocol/packets'
import type { ReplicaApi } from '@ringset/raft'
import type { RowWork } from '../state/rows/row-work.ts'

/** The retry delay that each error suggests, in ms. Errors that are not listed suggest no delay. */
const retryAfterMs: Partial<Record<ErrorCode, number>> = {
  OVERLOADED: 50,
  DISK_NEARLY_FULL: 200,
  NO_LEADER: 30,
  NO_TABLE: 100,
  SET_UNAVAILABLE: 250,
  SLOT_SEALED: 50,
  ROUTER_BEHIND: 20,
  PROPOSAL_DROPPED: 10
}

/**
 * Sends the router's responses. Each carries the Raft term and the work spent on the request
 * (`RowWork`), which the caller charges to the user's rate limit. Transient errors suggest a retry
 * delay. A packet with sequence 0 is one-way, and gets no response.
 */
export class Replies {
  readonly #env: RoleEnv
  readonly #replica: ReplicaApi
  readonly #work: RowWork

  constructor(env: RoleEnv, replica: ReplicaApi, work: RowWork) {
    this.#work = work
    this.#env = env
    this.#replica = replica
  }

  ok<K extends KindName>(
    to: EndpointId,
    request: PacketHeader,
    kind: K,
    payload: PayloadOf<K>
  ): void {
    if (request.sequence === 0) return
    const term = this.#replica.term()
    this.#env.send(to, answer(request, kind, payload, term, this.#work.ofRequest) as Packet)
  }

  error(
    to: EndpointId,
    request: PacketHeader,
    cause: ErrorCode,
    hint?: LeaderHint,
    text = ''
  ): void {
    // DATA_DAMAGED is final, so the caller first retries while a sound replica may take over.
    const code = cause === 'DATA_DAMAGED' && this.#replica.awaitsRepair() ? 'ROUTER_BEHIND' : cause
    this.#env.metrics.count(`router_refused_${code.toLowerCase()}_total`)
    this.ok(to, request, 'ERROR', {
      code: errorCodes[code].number,
      text,
      retryAfterMs: retryAfterMs[code] ?? 0,
      hint
    })
  }
}

/** Copies a request's header for a later response, so that the payload can be freed. */
export function headerOf(request: PacketHeader): PacketHeader {
  const { hop, priority, bootId, sequence, deadlineMs, clusterTag } = request
  const { epoch, slot, slotEpoch, term } = request
  return { hop, priority, bootId, sequence, deadlineMs, clusterTag, epoch, slot, slotEpoch, term }
}

/**
 * Whether a packet is a response. A router never replies to a response, or two processes could
 * reply to each other forever.
 */
export function isAnswer({ kind }: Packet): boolean {
  return kind === 'ERROR' || kind === 'TABLE' || kind === 'RAFT' || kind.endsWith('_OK')
}
