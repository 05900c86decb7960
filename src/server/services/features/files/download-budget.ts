import { RingsetError } from '@ringset/core/base/errors.ts'
import { RateLimit } from '@ringset/core/base/rate-limit.ts'
import type { ClusterConfig } from '#config/schema/schema.ts'

/** A page may load many thumbnails at once. */
export const downloadsPerReader = 128

/** Limits the downloads of each reader at one entry point. */
export class DownloadBudget {
  readonly #requests: RateLimit
  readonly #bytes: RateLimit
  readonly #open = new Map<string, number>()

  /** @param settings change in place. */
  constructor(settings: ClusterConfig['files'], nowMs: () => number) {
    this.#requests = new RateLimit(() => settings.downloadsPerMinute, nowMs)
    this.#bytes = new RateLimit(() => settings.downloadBytesPerMinute, nowMs)
  }

  /** Counts a download until `leave`. Throws RATE_LIMITED. */
  enter(reader: string): void {
    const open = this.#open.get(reader) ?? 0
    if (open >= downloadsPerReader) {
      throw new RingsetError('RATE_LIMITED', 'too many downloads', { retryAfterMs: 1_000 })
    }
    this.#bytes.take(reader)
    this.#requests.take(reader)
    this.#open.set(reader, open + 1)
  }

  /** Only sent bytes count: a player asks for the rest of a video, and reads a part of it. */
  sent(reader: string, sizeBytes: number): void {
    this.#bytes.charge(reader, sizeBytes)
  }

  leave(reader: string): void {
    const left = this.#open.get(reader)! - 1
    if (left === 0) this.#open.delete(reader)
    else this.#open.set(reader, left)
  }
}
