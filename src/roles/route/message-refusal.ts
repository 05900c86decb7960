import { RingsetError } from '../../base/errors.ts'

/**
 * The final error of a message.
 * @param maybeDone an earlier attempt had no answer. If the caller then assumed that the message
 * was not stored, it would send it again under a new id, and the session would have it twice.
 */
export function refusal(error: RingsetError, maybeDone: boolean): RingsetError {
  if (!maybeDone || error.outcome === 'unknown') return error
  const text = `cancelled, but it may have taken effect: ${error.message}`
  return new RingsetError('CANCELLED', text, { reason: error.code }, error)
}
