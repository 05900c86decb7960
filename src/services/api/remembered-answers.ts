import { RingsetError } from '@ringset/base'

/** Limits on the responses that one server caches. */
export const answerLimits = { bytes: 32 * 1024 * 1024, ageMs: 86_400_000 } as const
const entryBytes = 400

interface RememberedAnswer {
  readonly contentId: string
  readonly atMs: number
  /** The response as JSON. Undefined while the call is in progress. */
  answer: string | undefined
}

/** The entries of one API key, oldest first. */
interface Share {
  readonly entries: Map<string, RememberedAnswer>
  bytes: number
}

/**
 * Caches responses to calls with an `Idempotency-Key`. When it is full, it evicts from the key with
 * the largest share.
 */
export class RememberedAnswers {
  readonly #shares = new Map<string, Share>()
  readonly #limitBytes: number
  #bytes = 0

  constructor(limitBytes = answerLimits.bytes) {
    this.#limitBytes = limitBytes
  }

  /**
   * Returns the earlier response, or else marks the call as in progress; in that case, the caller
   * must call `end` afterwards. Throws IDEMPOTENCY_KEY_REUSED and IDEMPOTENCY_KEY_IN_USE.
   */
  begin(owner: string, id: string, contentId: string, nowMs: number): string | undefined {
    const known = this.#shares.get(owner)?.entries.get(id)
    if (known !== undefined && nowMs - known.atMs < answerLimits.ageMs) {
      if (known.contentId !== contentId) throw new RingsetError('IDEMPOTENCY_KEY_REUSED')
      if (known.answer === undefined) throw new RingsetError('IDEMPOTENCY_KEY_IN_USE')
      return known.answer
    }
    this.#remove(owner, id)
    this.#add(owner, id, { contentId, atMs: nowMs, answer: undefined })
    return undefined
  }

  /** @param answer the response to cache, or undefined if a retry must be executed again. */
  end(owner: string, id: string, answer: string | undefined): void {
    const entry = this.#remove(owner, id)
    if (entry !== undefined && answer !== undefined) this.#add(owner, id, { ...entry, answer })
  }

  #add(owner: string, id: string, entry: RememberedAnswer): void {
    const share = this.#shares.get(owner) ?? { entries: new Map(), bytes: 0 }
    this.#shares.set(owner, share)
    share.entries.set(id, entry)
    share.bytes += sizeOf(entry)
    this.#bytes += sizeOf(entry)
    while (this.#bytes > this.#limitBytes) {
      const [name, { entries }] = [...this.#shares].reduce((a, b) =>
        b[1].bytes > a[1].bytes ? b : a
      )
      this.#remove(name, entries.keys().next().value!)
    }
  }

  #remove(owner: string, id: string): RememberedAnswer | undefined {
    const share = this.#shares.get(owner)
    const entry = share?.entries.get(id)
    if (share === undefined || entry === undefined) return undefined
    share.entries.delete(id)
    share.bytes -= sizeOf(entry)
    this.#bytes -= sizeOf(entry)
    if (share.entries.size === 0) this.#shares.delete(owner)
    return entry
  }
}

const sizeOf = ({ answer = '' }: RememberedAnswer): number => entryBytes + answer.length
