import { callLimits, type SignallingChunk } from '@ringset/protocol/features'

/** The size limit of a partially received value. */
const bufferedMax = 256 * 1024

/**
 * An ordered, bidirectional stream of JSON values to another device. Each value is percent-encoded,
 * and followed by a space.
 */
export class Channel<T> {
  /** The number of the last chunk received in sequence. */
  received = 0
  readonly #leg: string
  readonly #onValue: (value: T) => void
  #unstored: SignallingChunk[] = []
  #sent = 0
  #outgoing = ''
  #incoming = ''

  /** @param onValue called with each value from the other device. Values are not validated. */
  constructor(leg: string, onValue: (value: T) => void) {
    this.#leg = leg
    this.#onValue = onValue
  }

  send(value: T): void {
    this.#outgoing += `${encodeURI(JSON.stringify(value))} `
  }

  /** Returns the chunks for the next request, without wrapping the ring past the oldest chunk. */
  pending(): readonly SignallingChunk[] {
    const first = this.#unstored[0]?.number ?? this.#sent + 1
    while (this.#outgoing !== '' && this.#sent + 1 < first + callLimits.waitingChunks) {
      const text = this.#outgoing.slice(0, callLimits.pieceLength)
      this.#outgoing = this.#outgoing.slice(text.length)
      this.#unstored.push({ leg: this.#leg, number: ++this.#sent, text })
    }
    return this.#unstored
  }

  onStored(pieces: readonly SignallingChunk[]): void {
    this.#unstored = this.#unstored.filter(chunk => !pieces.includes(chunk))
  }

  /** @param pieces the chunks, in ascending order. Chunks from other senders are ignored. */
  onChunks(pieces: readonly SignallingChunk[]): void {
    for (const { leg, number, text } of pieces) {
      if (leg !== this.#leg || number !== this.received + 1) continue
      this.received++
      const values = (this.#incoming + text).split(' ')
      this.#incoming = values.pop()!.slice(0, bufferedMax)
      for (const value of values) {
        try {
          this.#onValue(JSON.parse(decodeURI(value)))
        } catch {
          // A malformed value is ignored. It affects only the connection to its sender.
        }
      }
    }
  }
}
