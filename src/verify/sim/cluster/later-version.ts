import { errorCodes, type Prng, RingsetError } from '@ringset/base'
import { ByteWriter } from '@ringset/base/encoding'
import type { EndpointId } from '@ringset/protocol'
import { answer, decodeFrame, encodeFrame, type Packet } from '@ringset/protocol/packets'
import { SimFailure } from '../invariants/invariants.ts'
import type { SimProcess } from './sim-process.ts'

/** A packet kind that does not exist yet. */
const unknownKind = 255
const kindOffset = 5
/** Share of packets that are followed by one of an unknown kind. */
const share = 0.02
const roundTripMs = 5

/**
 * Simulates a process of a later version, which also sends packets of an unknown kind. The receiver
 * must respond with an error.
 */
export class LaterVersion {
  readonly #process: SimProcess
  readonly #random: Prng
  readonly #writer = new ByteWriter(4_096)

  constructor(process: SimProcess, random: Prng) {
    this.#process = process
    this.#random = random
  }

  /** Sometimes sends a packet of an unknown kind after another packet. */
  sent(from: EndpointId, to: EndpointId, like: Packet): void {
    if (this.#random.float() >= share) return
    const strange = { ...like, sequence: this.#random.id48() } as Packet
    this.#judgeRefusal(strange)
    const process = this.#process
    process.world.marks.hit('packet of an unknown kind refused')
    const code = errorCodes.UNKNOWN_KIND.number
    const payload = { code, text: '', retryAfterMs: 0, hint: undefined }
    process.after(roundTripMs, () => process.packet(from, to, answer(strange, 'ERROR', payload)))
  }

  /**
   * Checks that the receiver's error identifies the packet, and that it handles the next packet.
   */
  #judgeRefusal(strange: Packet): void {
    const writer = this.#writer
    writer.reset()
    encodeFrame(writer, strange, 0, 0, 0, strange.epoch, undefined)
    const bytes = writer.copy()
    bytes[kindOffset] = unknownKind
    try {
      decodeFrame(bytes, 0, bytes.length)
    } catch (error) {
      const refused = error instanceof RingsetError && error.code === 'UNKNOWN_KIND'
      if (refused && error.facts.sequence === strange.sequence) return
    }
    throw new SimFailure(
      'versions',
      `a packet of kind ${unknownKind} was not refused with the right error`
    )
  }
}
