import { type ErrorCode, errorCodes } from '#base/error-codes/error-codes.ts'
import type { KindName, PayloadOf } from './kinds.ts'

/** Slot number of a packet that is not for a slot. */
export const noSlot = 0xffff

/**
 * The header of all packets. The last five fields are the stamp, the sender's routing information:
 * see docs/reference/protocol.md.
 */
export interface PacketHeader {
  /** Number of hops between routers; more than 3 are refused. */
  hop: number
  /** From 0 (most urgent) to 15. */
  priority: number
  /**
   * With `sequence`: the idempotency id. Retries do not change it, and a response repeats that of
   * its request. 0 when no response is expected.
   */
  bootId: number
  sequence: number
  /**
   * Remaining time of the request in ms, at most 65,535; 0 = none given. A response has no
   * deadline, and reports its work in this field: see `workOf`.
   */
  deadlineMs: number
  /**
   * Low 16 bits of the cluster id: a cheap check of each packet, because only the handshake
   * compares the whole id. 0 = unknown.
   */
  clusterTag: number
  /** Epoch of the sender's routing table; 0 = it has none. Filled in by the link. */
  epoch: number
  /** Slot that determines the route of this packet, or `noSlot`. */
  slot: number
  /** Ownership epoch of the slot as the sender knows it. */
  slotEpoch: number
  /** Newest Raft term of the group that the sender has seen. */
  term: number
}

/**
 * An in-memory packet, which roles of one process exchange without encoding. Immutable once sent.
 */
export type Packet<K extends KindName = KindName> = K extends KindName
  ? PacketHeader & { readonly kind: K; readonly payload: PayloadOf<K> }
  : never

/**
 * `urgent` is used only for RAFT, see `isUrgent`. `low`: the packet is dropped first when a queue
 * grows. `unhurried`: see `mayWait`.
 */
export const priorities = { urgent: 0, normal: 8, unhurried: 12, low: 15 } as const

/**
 * Whether a link between nodes may hold the packet until its next write, for about 100 ms at most.
 * On a CHANNEL, the priority applies only to the response.
 */
export function mayWait({ kind, priority }: Packet): boolean {
  if (kind === 'RECEIPTS') return true
  return priority === priorities.unhurried && (kind === 'CHANNEL_OK' || kind === 'NOTIFY')
}

const plain: Partial<PacketHeader> = {}

/** A packet with the given header fields, and defaults for the others. */
export function packet<K extends KindName>(
  kind: K,
  payload: PayloadOf<K>,
  header: Partial<PacketHeader> = plain
): Packet<K> {
  // One object literal gives all packets the same shape, and is several times faster than spreading
  // two objects.
  return {
    hop: header.hop ?? 0,
    priority: header.priority ?? priorities.normal,
    bootId: header.bootId ?? 0,
    sequence: header.sequence ?? 0,
    deadlineMs: header.deadlineMs ?? 0,
    clusterTag: header.clusterTag ?? 0,
    epoch: header.epoch ?? 0,
    slot: header.slot ?? noSlot,
    slotEpoch: header.slotEpoch ?? 0,
    term: header.term ?? 0,
    kind,
    payload
  } as unknown as Packet<K>
}

const workUnitBytes = 256
const workUnitsMax = 0xffff

/** The work that the sets have done for a response, in bytes: see `prices`. */
export function workOf({ deadlineMs }: PacketHeader): number {
  return deadlineMs * workUnitBytes
}

/** The response to `request`: same idempotency id, same slot. @param workBytes see `workOf`. */
export function answer<K extends KindName>(
  request: PacketHeader,
  kind: K,
  payload: PayloadOf<K>,
  term = 0,
  workBytes = 0
): Packet<K> {
  const { priority, bootId, sequence, slot, slotEpoch } = request
  return {
    hop: 0,
    priority,
    bootId,
    sequence,
    deadlineMs: Math.min(Math.round(workBytes / workUnitBytes), workUnitsMax),
    clusterTag: 0,
    epoch: 0,
    slot,
    slotEpoch,
    term,
    kind,
    payload
  } as unknown as Packet<K>
}

/**
 * Packets for elections, leases and health, and for finding endpoints. When a connection is
 * congested, they are sent before all others. RAFT packets are urgent if the sender sets priority
 * 0. Logic clients and other clients may not send any of these.
 */
export function isUrgent({ kind, priority }: Packet): boolean {
  switch (kind) {
    case 'RAFT':
      return priority === priorities.urgent
    case 'RENEW':
    case 'RENEW_OK':
    case 'ANNOUNCE':
    case 'ANNOUNCE_OK':
    case 'OBSERVE':
    case 'OBSERVE_OK':
    case 'PROBE':
    case 'PROBE_OK':
    case 'WELCOME':
      return true
    default:
      return false
  }
}

/** The payload of an ERROR without a hint. The default text is the summary of the code. */
export function errorPayload(code: ErrorCode, text?: string, retryAfterMs = 0): PayloadOf<'ERROR'> {
  const { number, summary } = errorCodes[code]
  return { code: number, text: text ?? summary, retryAfterMs, hint: undefined }
}
