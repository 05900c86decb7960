import {
  causedBy,
  type ErrorCodeEntry,
  entry,
  refusal,
  temporaryRefusal
} from '../error-code-entry.ts'

/**
 * Link, routing and replication errors. Gateways never send them to clients. The numbers 83, 86 and
 * 87 are retired.
 */
export const routingErrors = {
  UNAUTHENTICATED: refusal(
    42,
    "One side of the connection rejected the other's certificate.",
    'Use a valid credential for this cluster. `ringset deploy pki show` lists certificate authorities and expiry dates.'
  ),
  WRONG_NODE: temporaryRefusal(
    45,
    'The process at this address is not the expected node.',
    'Check the address: the node may have moved, and another node may be using its address now.'
  ),
  NO_LEADER: temporaryRefusal(
    61,
    'The Raft group currently has no leader.',
    'Retry shortly. If the error persists, the group has lost its majority.'
  ),
  PROPOSAL_DROPPED: entry(
    66,
    'unknown',
    true,
    'Leadership changed while the request was being replicated.',
    'Retry with the same message id.'
  ),
  REPLACED: refusal(
    71,
    'This process was replaced by a newer process with the same id.',
    'Stop one of the two processes, or give each a different id.'
  ),
  USER_CHANGED: causedBy(
    'caller',
    entry(
      48,
      'unknown',
      false,
      "A concurrent request changed the user's access.",
      'Check the user with `ringset user show UID`, and retry the command if it is still needed.'
    )
  ),
  NOT_LEADER: temporaryRefusal(
    60,
    'This replica is not the leader of its Raft group.',
    'Send the request to the leader given in the response.'
  ),
  STALE_SLOT: temporaryRefusal(
    62,
    'The request was routed using stale slot ownership.',
    'Reroute the request using the newer routing table in the response.'
  ),
  SLOT_SEALED: temporaryRefusal(
    64,
    'The slot is in the last phase of its move to another set.',
    'Retry after the delay given in the response.'
  ),
  ROUTER_BEHIND: temporaryRefusal(
    65,
    'The request was routed using a routing table that this router has not received yet.',
    'Retry after the delay given in the response. The router fetches the new table automatically.'
  ),
  TRANSFER_EXPIRED: refusal(
    69,
    "The gateway instance's lease has expired, and its routes were removed.",
    'No action is needed: the gateway starts a new instance, and its clients reconnect.'
  ),
  EPOCH_CONFLICT: causedBy(
    'cluster',
    refusal(
      70,
      'The nodes have a routing table that the arbiter group did not issue.',
      "If the arbiters have all their data, stop all nodes, delete `table.bin` in each node's directory, and start the nodes. If they have lost data, run `ringset recover`."
    )
  ),
  QUOTA_NEEDED: refusal(
    342,
    "The message starts a new conversation that has not yet been counted against the sender's quota.",
    "No action is needed: the logic sends QUOTA to the sender's set and retries the message."
  )
} as const satisfies Record<string, ErrorCodeEntry>
