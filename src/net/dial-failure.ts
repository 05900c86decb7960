import { errorCodes } from '@ringset/core/base/error-codes/error-codes.ts'
import { RingsetError } from '@ringset/core/base/errors.ts'
import type { PeerLink } from './peers/peer-link.ts'

export interface DialFailure {
  readonly error: RingsetError
  /** Another attempt would fail with the same error. */
  readonly final: boolean
}

/** The reason why an outgoing connection closed before its handshake was complete. */
export function dialFailure({ failure, failureText, remote, socket }: PeerLink): DialFailure {
  const facts = { address: remote }
  if (failure === undefined || failure === 'HANDSHAKE_TIMEOUT') {
    const { errored } = socket
    const cause = errored?.message ?? (failure ? 'no response' : 'the connection was closed')
    const text = `cannot connect to a node at ${remote}: ${cause}`
    return { error: new RingsetError('UNREACHABLE', text, facts, errored), final: false }
  }
  const { summary, retry } = errorCodes[failure]
  const text = `${remote}: ${failureText || summary}`
  return { error: new RingsetError(failure, text, facts), final: !retry }
}
