import { type ErrorCode, RingsetError } from '@ringset/base'
import { expiryIn, type HistoryPage } from '@ringset/protocol/packets'
import type { HistoryLine, LineType } from '../check/history.ts'
import { pageValue } from '../check/page-value.ts'
import { PresenceRecorder } from '../check/presence-recorder.ts'
import { SimFailure } from './invariants/invariants.ts'

/**
 * Errors that indicate a defect here: all ids are fresh, all requests valid, and all users members.
 */
const unexpectedErrors: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'MESSAGE_ID_REUSED',
  'DUPLICATE_EXPIRED',
  'BAD_PACKET',
  'BODY_TOO_LARGE',
  'FORBIDDEN',
  'INTERNAL'
])

/** Records the history of a run in the format of `ringset chaos check`. */
export class SimHistory {
  readonly lines: HistoryLine[] = []
  readonly presence = new PresenceRecorder()
  readonly #nowMs: () => number

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  add(process: string, type: LineType, f: string, key: string | null, value: unknown): void {
    this.lines.push({ time: Math.floor(this.#nowMs() * 1e6), process, type, f, key, value })
  }

  /** Records the end of a failed operation: `fail` if it certainly had no effect. */
  failed(process: string, f: string, key: string, error: RingsetError): void {
    if (unexpectedErrors.has(error.code)) {
      throw new SimFailure('errors', `${f} of ${process} in ${key} failed with ${error.code}`)
    }
    this.lines.push({
      time: Math.floor(this.#nowMs() * 1e6),
      process,
      type: error.outcome === 'not-done' ? 'fail' : 'info',
      f,
      key,
      value: null,
      error: error.code
    })
  }
}

export function isFailure<T>(result: T | RingsetError): result is RingsetError {
  return result instanceof RingsetError
}

/** Converts a page to the recorded result of a `history` operation. */
export function recordedPage(page: HistoryPage) {
  const messages = page.messages.map(message => ({ ...message, first: expiryIn(message)?.first }))
  return pageValue({ ...page, messages })
}
