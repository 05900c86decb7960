import { type ErrorCode, RingsetError } from '@ringset/base'
import { damagedKey, rowDamage } from '@ringset/raft'

/** The errors of assertions and decoders. Others, such as a failed disk, say nothing about rows. */
const symptoms: readonly ErrorCode[] = [
  'INTERNAL',
  'BAD_PACKET',
  'BAD_SESSION',
  'BAD_UID',
  'ROW_VERSION_UNKNOWN'
]

/**
 * Returns the DATA_DAMAGED for an error of code that works on rows, or rethrows any other error.
 *
 * A row can be decodable and still wrong, and no list of checks covers all that it may contradict.
 * So a failed assertion, or an access to something that is missing, counts as damage too. It is
 * blamed on the assertion's fact `key`, or else on the row that was read last.
 */
export function asDamage(error: unknown, lastKey: string): RingsetError {
  if (damagedKey(error) !== undefined) return error as RingsetError
  if (error instanceof TypeError || error instanceof RangeError) {
    return rowDamage(lastKey, 'the rows contradict each other', error)
  }
  if (!(error instanceof RingsetError) || !symptoms.includes(error.code)) throw error
  return rowDamage(String(error.facts.key ?? lastKey), error.message, error)
}
