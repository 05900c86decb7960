import { errorCodes, RingsetError } from '@ringset/base'
import type { PeerLink } from './peers/peer-link.ts'

export interface DialFailure {
  readonly error: RingsetError
  /** True if a retry would fail with the same error. */
  readonly final: boolean
}

/** Creates the failure for a connection attempt that hit a network error. */
export function unreachable(address: string, cause: Error): DialFailure {
  const text = `cannot connect to a node at ${address}: ${cause.message}`
  return { error: new RingsetError('UNREACHABLE', text, { address }, cause), final: false }
}

/** The reason why an outgoing connection closed before its handshake was complete. */
export function dialFailure({ failure, failureText, remote, socket }: PeerLink): DialFailure {
  const facts = { address: remote }
  if (failure === undefined || failure === 'HANDSHAKE_TIMEOUT') {
    const reason = failure ? 'no response' : 'the connection was closed'
    return unreachable(remote, socket.errored ?? new Error(reason))
  }
  const { summary, retry } = errorCodes[failure]
  const text = `${remote}: ${failureText || summary}`
  return { error: new RingsetError(failure, text, facts), final: !retry }
}
