import { callLimits, type SignallingChunk } from '@ringset/protocol/features'
import type { Collection, Records } from '@ringset/services/records'
import { callTargetOf } from './call-access.ts'
import { callRecords, type StoredCall } from './records.ts'

/**
 * How long a chunk is kept. This exceeds the time that a device may stay silent, even with an
 * outage of several minutes.
 */
const keptMs = 600_000
const readChunks = 60

/**
 * Carries offers and candidates from one device to another. A chunk is stored until its receiver
 * acknowledges it. Each sender's chunks share a ring of keys, which limits their number.
 */
export class SignallingChannel {
  readonly #records: Records
  readonly #pieces: Collection<SignallingChunk>

  constructor(records: Records) {
    this.#records = records
    this.#pieces = records.collection(callRecords.chunk)
  }

  /**
   * Stores a chunk. Returns false if the ring is full.
   * @param chunk the chunk, whose `leg` identifies the receiver.
   */
  async put({ id, place }: StoredCall, from: string, chunk: SignallingChunk): Promise<boolean> {
    const { owner } = callTargetOf(place)
    const key = `${id}/${chunk.leg}/${from}/${chunk.number % callLimits.waitingChunks}`
    const options = { version: 0, dueAtMs: this.#records.wallMs() + keptMs }
    if (await this.#pieces.put(owner, key, { ...chunk, leg: from }, options)) return true
    return (await this.#pieces.get(owner, key))?.value.number === chunk.number
  }

  /** Deletes the chunks that a device has received, and returns the others. */
  async take(
    { id, place }: StoredCall,
    leg: string,
    isReceived: (chunk: SignallingChunk) => boolean
  ): Promise<SignallingChunk[]> {
    const { owner } = callTargetOf(place)
    const { items } = await this.#pieces.list(owner, { prefix: `${id}/${leg}/`, limit: readChunks })
    const done = items.filter(({ value }) => isReceived(value))
    if (done.length > 0)
      await this.#records.write(
        owner,
        done.map(({ key, version }) => this.#pieces.deleting(key, version))
      )
    return items
      .flatMap(item => (done.includes(item) ? [] : item.value))
      .sort((a, b) => a.number - b.number)
  }
}
