import { type ErrorCode, errorCodeOf, RingsetError } from '@ringset/base'
import type { Packet } from '@ringset/protocol/packets'

/** The code of a response. */
export function codeOf(answer: Packet): ErrorCode | 'OK' {
  return answer.kind === 'ERROR' ? errorCodeOf(answer.payload.code) : 'OK'
}

/**
 * The code of the error that `run` throws; `none` if it does not throw. Other errors are rethrown.
 */
export function thrownBy(run: () => unknown): ErrorCode | 'none' {
  try {
    run()
  } catch (error) {
    if (error instanceof RingsetError) return error.code
    throw error
  }
  return 'none'
}
