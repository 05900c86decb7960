import { type ErrorCode, errorCodes } from '../base/error-codes/error-codes.ts'
import { RingsetError } from '../base/errors.ts'
import type { PeerLink } from './peers/peer-link.ts'

export interface DialFailure {
  readonly error: RingsetError
  /** Another attempt would fail with the same error. */
  readonly final: boolean
}

/**
 * Errors of the handshake when the address belongs to another program or to another port of a node.
 */
const notPeerPort = new Set<ErrorCode>([
  'BAD_FRAME',
  'FRAME_TOO_LARGE',
  'BAD_PACKET',
  'UNKNOWN_KIND',
  'UNEXPECTED_PACKET',
  'WRONG_PORT'
])

/** The reason why an outgoing connection closed before its handshake was complete. */
export function dialFailure({ failure, remote, socket }: PeerLink): DialFailure {
  const { errored, connecting } = socket
  const facts = { address: remote }
  if (failure === undefined || (failure === 'HANDSHAKE_TIMEOUT' && connecting)) {
    const cause = errored?.message ?? (connecting ? 'no response' : 'the connection was closed')
    const text = `cannot connect to a node at ${remote}: ${cause}`
    return { error: new RingsetError('UNREACHABLE', text, facts, errored), final: false }
  }
  // Other ports answer the ping that follows a silence. A paused or overloaded node does not.
  if (failure === 'HANDSHAKE_TIMEOUT') {
    const text = `${remote} accepts connections but does not respond`
    return { error: new RingsetError('UNREACHABLE', text, facts), final: false }
  }
  if (notPeerPort.has(failure)) {
    const text = `${remote} is not the peer port of a node`
    return { error: new RingsetError('WRONG_PORT', text, facts), final: true }
  }
  const { summary, retry } = errorCodes[failure]
  const text =
    failure === 'UNAUTHENTICATED'
      ? `the node at ${remote} rejects the secret`
      : `${remote}: ${summary}`
  return { error: new RingsetError(failure, text, facts), final: !retry }
}
