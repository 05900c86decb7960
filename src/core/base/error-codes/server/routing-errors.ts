import { type ErrorCodeEntry, entry, refusal, temporaryRefusal } from '../error-code-entry.ts'

/**
 * Link, routing and replication errors. Gateways never send them to clients. The numbers 83, 86 and
 * 87 are retired.
 */
export const routingErrors = {
  UNAUTHENTICATED: refusal(
    42,
    'One side of a connection does not accept the certificate of the other.',
    'Use a current credential of this cluster. `ringset deploy pki show` lists authorities and expiry dates.'
  ),
  WRONG_NODE: temporaryRefusal(
    45,
    'The process at this address is not the expected node.',
    'Check the address: the node may have moved, and another node may have its address now.'
  ),
  NO_LEADER: temporaryRefusal(
    61,
    'The group has no leader at the moment.',
    'Retry after a short time. If the error persists, the group has lost its majority.'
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
    'A process that started later with the same id has replaced this one in the cluster.',
    'Stop one of the two processes, or give each a different id.'
  ),
  USER_CHANGED: entry(
    48,
    'unknown',
    false,
    'Another request changed the access of the user at the same time.',
    'Check the user with `ringset user show UID`, and retry the command if it is still needed.'
  ),
  NOT_LEADER: temporaryRefusal(
    60,
    'This replica is not the leader of its group.',
    'Send the request to the leader that the response names.'
  ),
  STALE_SLOT: temporaryRefusal(
    62,
    'The request was routed with an outdated owner of its slot.',
    'Route the request again with the newer table in the response.'
  ),
  SLOT_SEALED: temporaryRefusal(
    64,
    'The slot is in the last phase of its move to another set.',
    'Retry after the time that the response gives.'
  ),
  ROUTER_BEHIND: temporaryRefusal(
    65,
    'The request was routed with a newer table than this router has.',
    'Retry after the time that the response gives. The router fetches the table.'
  ),
  TRANSFER_EXPIRED: refusal(
    69,
    'The lease of this gateway instance has expired, and its routes were removed.',
    'Nothing: the gateway starts a new instance, and its clients reconnect.'
  ),
  EPOCH_CONFLICT: refusal(
    70,
    'The nodes have a routing table that the arbiter group did not issue.',
    'If the arbiters have all their data, stop all nodes, delete `table.bin` in the folder of each node, and start the nodes. If they have lost data, run `ringset recover`.'
  ),
  QUOTA_NEEDED: refusal(
    342,
    'The message begins a conversation, which the set of its sender has not counted yet.',
    'The logic sends QUOTA to that set, and retries the message.'
  )
} as const satisfies Record<string, ErrorCodeEntry>
