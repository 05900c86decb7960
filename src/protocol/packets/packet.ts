import { type ErrorCode, errorCodes } from '@ringset/base'
import type { KindName, PayloadOf } from './kinds.ts'

/** Slot number of a packet that is not for a slot. */
export const noSlot = 0xffff

/**
 * The header of all packets. The last five fields are the stamp, the sender's routing information:
 * see docs/reference/protocol.md.
 */
export interface PacketHeader {
  /** The number of hops between routers. Packets with more than 3 are refused. */
  hop: number
  /** From 0 (most urgent) to 15. */
  priority: number
  /**
   * Together with `sequence`, forms the idempotency id. Retries keep the id, and a response echoes
   * its request's id. It is 0 if no response is expected.
   */
  bootId: number
  sequence: number
  /**
   * The request's remaining time in ms, at most 65,535, or 0 for no deadline. A response has no
   * deadline, and reports its work in this field: see `workOf`.
   */
  deadlineMs: number
  /**
   * The low 16 bits of the cluster id, or 0 if unknown. This is a cheap per-packet check; only the
   * handshake compares the full id.
   */
  clusterTag: number
  /** The epoch of the sender's routing table, or 0 if it has none. Filled in by the link. */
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
 * `urgent` is used only for RAFT: see `isUrgent`. `low` packets are dropped first when a queue
 * grows. For `unhurried`, see `mayWait`.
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

/** Creates a packet with the given header fields, and defaults for the others. */
export function packet<K extends KindName>(
  kind: K,
  payload: PayloadOf<K>,
  header: Partial<PacketHeader> = plain
): Packet<K> {
  // Use a single object literal, which gives all packets the same shape, and is several times
  // faster than spreading two objects.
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

/** Returns the work that the sets performed to produce a response, in bytes: see `prices`. */
export function workOf({ deadlineMs }: PacketHeader): number {
  return deadlineMs * workUnitBytes
}

/**
 * Creates the response to `request`, with the same idempotency id and slot.
 * @param workBytes the work that the request caused: see `workOf`.
 */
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
 * Whether a packet serves elections, leases, health checks or endpoint discovery. On a congested
 * connection, such packets are sent before all others. RAFT packets are urgent if the sender sets
 * priority 0. Logic clients and other clients may not send any of these.
 */
export function isUrgent({ kind, priority }: Packet): boolean {
  switch (kind) {
    case 'RAFT':
      return priority === priorities.urgent
    case 'LINK_RAFT':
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

/** Creates an ERROR payload without a leader hint. The text defaults to the code's summary. */
export function errorPayload(code: ErrorCode, text?: string, retryAfterMs = 0): PayloadOf<'ERROR'> {
  const { number, summary } = errorCodes[code]
  return { code: number, text: text ?? summary, retryAfterMs, hint: undefined }
}
