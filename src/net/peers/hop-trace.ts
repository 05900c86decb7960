import { errorCodeOf } from '@ringset/base'
import { noSlot, type Packet } from '@ringset/protocol/packets'

/** A newer routing table that arrived with a packet. */
export interface TableArrival {
  readonly epoch: number
  /** The node that sent the table. */
  readonly from: string
  /** The kind of packet that carried the table. */
  readonly carriedBy: string
  readonly sizeBytes: number
  /** Whether the table was sent as a delta from an earlier table. */
  readonly isDelta: boolean
}

/** A packet as its receiver saw it, without its content. See `Hop` in control.proto. */
export interface Hop {
  readonly atMs: number
  readonly from: string
  readonly to: string
  readonly kind: string
  readonly epoch: number
  readonly slot?: number | undefined
  readonly slotEpoch: number
  readonly term: number
  readonly error: string
  readonly leader: string
  readonly table?: TableArrival | undefined
}

/** Hops of one `send --trace` trace at a node. At the limit: later hops are not recorded. */
const hopsMax = 500

/**
 * Records the packets of one session that arrive at a process, and the responses to the process's
 * own requests.
 */
export class HopTrace {
  /** The first `hopsMax` hops. */
  readonly hops: Hop[] = []
  readonly #session: string
  readonly #requests = new Set<string>()
  #carried: { readonly packet: Packet; readonly arrival: TableArrival } | undefined

  constructor(session: string) {
    this.#session = session
  }

  sent(packet: Packet): void {
    if (packet.bootId === 0 || this.#requests.size >= hopsMax) return
    if (namesSession(packet.payload, this.#session)) this.#requests.add(idOf(packet))
  }

  /** Records that a packet carried a newer table. Call it before `received` for that packet. */
  adopted(packet: Packet, arrival: TableArrival): void {
    this.#carried = { packet, arrival }
  }

  received(to: string, from: string, packet: Packet): void {
    const { kind, epoch, slot, slotEpoch, term, payload } = packet
    const isAnswer = kind === 'ERROR' || kind.endsWith('_OK')
    const belongs = isAnswer
      ? this.#requests.has(idOf(packet))
      : namesSession(payload, this.#session)
    if (!belongs || this.hops.length >= hopsMax) return
    const refusal = packet.kind === 'ERROR' ? packet.payload : undefined
    const hint = refusal?.hint
    this.hops.push({
      atMs: preciseWallMs(),
      from,
      to,
      kind,
      epoch,
      slot: slot === noSlot ? undefined : slot,
      slotEpoch,
      term,
      error: refusal === undefined ? '' : errorCodeOf(refusal.code),
      leader: hint === undefined ? '' : `router/${hint.setId}/${hint.replicaId}`,
      table: this.#carried?.packet === packet ? this.#carried.arrival : undefined
    })
  }
}

/**
 * Returns the wall-clock time, with sub-millisecond precision unless the clock has been adjusted
 * since the process started.
 */
export function preciseWallMs(): number {
  const preciseMs = performance.timeOrigin + performance.now()
  const wallMs = Date.now()
  return Math.abs(preciseMs - wallMs) < 2 ? preciseMs : wallMs
}

function idOf({ bootId, sequence }: Packet): string {
  return `${bootId}/${sequence}`
}

interface Named {
  readonly session?: unknown
  readonly page?: Named
  readonly items?: readonly Named[]
}

function namesSession(payload: unknown, session: string): boolean {
  const { session: own, page, items } = payload as Named
  if ((own ?? page?.session) === session) return true
  return Array.isArray(items) && items.some(item => namesSession(item, session))
}
