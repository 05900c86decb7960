import { crc32 } from '@ringset/base/encoding'
import { type EndpointId, isFrom } from '@ringset/protocol'
import { type Message, messageBytes, type Packet } from '@ringset/protocol/packets'
import type { RaftMessage } from '@ringset/raft'
import { SimFailure } from './invariants.ts'

type Transfer = 'snapshots' | 'logs' | 'channels' | 'copies'

/**
 * The tolerated fraction of retransmitted bytes. Elections repeat work even in a correct cluster.
 */
const repeatedShareMax = 0.3
const repeatedBytesFree = 4_096

/**
 * Checks that slowness prolongs transfers, but does not restart or cancel them (ADR 249). Only for
 * worlds with `scarce`: after a crash or a cut, retries are necessary.
 */
export class TransferWatch {
  /** The bytes of the items that were sent for the first time, and of their retries. */
  readonly bytes: Record<Transfer, { first: number; repeated: number }> = {
    snapshots: { first: 0, repeated: 0 },
    logs: { first: 0, repeated: 0 },
    channels: { first: 0, repeated: 0 },
    copies: { first: 0, repeated: 0 }
  }
  readonly #seen = new Set<string>()
  /**
   * The slot of each SLOT_READ, by its caller and sequence. Moves are independent, so a session
   * between two moving slots may be copied for each of them. That is not a retry.
   */
  readonly #slotsRead = new Map<string, number>()

  raft(group: string, message: RaftMessage): void {
    const follower = `${group} ${message.to}`
    if (message.type === 'snapshot' && message.data.length > 0) {
      // The key excludes the stream number, so that a restart counts as a retry.
      this.#count('snapshots', `${follower} ${message.chunk}`, message.data.length)
    } else if (message.type === 'append') {
      for (const { index, term, data } of message.entries) {
        this.#count('logs', `${follower} ${index} ${term}`, data.length)
      }
    }
  }

  sent(from: EndpointId, to: EndpointId, { kind, payload, sequence }: Packet): void {
    if (kind === 'MOVE_REPORT' && payload.outcome === 'stuck') {
      throw new SimFailure('progress', `${from} cancels the move of slot ${payload.slot}`)
    }
    if (!isFrom(to, 'router')) return
    const set = to.slice(0, to.lastIndexOf('/'))
    if (kind === 'CHANNEL') {
      for (const [i, { session, message }] of payload.items.entries()) {
        const key = `${payload.sourceSet} ${set} ${payload.firstPosition + i}`
        this.#count('channels', key, session.length + message.length)
      }
    } else if (kind === 'SLOT_READ') {
      this.#slotsRead.set(`${from} ${sequence}`, payload.slot)
    } else if (kind === 'SLOT_READ_OK') {
      const move = `${set} ${this.#slotsRead.get(`${to} ${sequence}`)}`
      for (const { session, message } of payload.messages) this.#copied(move, session, message)
      for (const { session, base } of payload.bases ?? []) this.#base(move, session, base)
    } else if (kind === 'HISTORY_READ_OK') {
      for (const message of payload.messages) this.#copied(set, payload.session, message)
      if (payload.base !== undefined) this.#base(set, payload.session, payload.base)
    }
  }

  /** Fails if a transfer retransmitted too many bytes. Call it at the end of the run. */
  check(): void {
    for (const [transfer, { first, repeated }] of Object.entries(this.bytes)) {
      if (repeated <= repeatedShareMax * first + repeatedBytesFree) continue
      throw new SimFailure('repetitions', `${transfer} of ${first} bytes sent ${repeated} again`)
    }
  }

  #copied(reader: string, session: string, message: Message): void {
    this.#count('copies', `${reader} ${session} ${message.msgid}`, messageBytes(message))
  }

  #base(reader: string, session: string, base: Buffer): void {
    this.#count('copies', `${reader} ${session} base ${crc32(base)}`, base.length)
  }

  #count(transfer: Transfer, item: string, sizeBytes: number): void {
    const key = `${transfer} ${item}`
    this.bytes[transfer][this.#seen.has(key) ? 'repeated' : 'first'] += sizeBytes
    this.#seen.add(key)
  }
}
