import { type ErrorCode, errorCodeOf } from '@ringset/base/error-codes/error-codes.ts'
import { RingsetError } from '@ringset/base/errors.ts'
import type { Packet } from '@ringset/protocol/packets/packet.ts'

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
