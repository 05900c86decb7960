import {
  causedBy,
  type ErrorCodeEntry,
  entry,
  refusal,
  temporaryRefusal
} from './error-code-entry.ts'

/** Errors that a request can hit anywhere between the connection and the disk. */
export const requestErrors = {
  INTERNAL: entry(
    1,
    'unknown',
    false,
    'A ringset process reached an invalid internal state. This is a bug.',
    'Report the error, and include the surrounding lines of the node log.'
  ),
  TIMEOUT: entry(
    2,
    'unknown',
    true,
    'No response arrived before the timeout. The request may still take effect.',
    'Retry, reusing the same key or id if the request was a message. If the error persists, check `ringset status`.'
  ),
  UNREACHABLE: temporaryRefusal(
    3,
    'The peer could not be reached.',
    'Check that the process is running and that the address is correct.'
  ),
  CANCELLED: causedBy(
    'caller',
    entry(
      4,
      'unknown',
      false,
      'The caller or the process stopped before a response arrived.',
      'Retry the request if it is still needed. If it was a message, use the same key or id.'
    )
  ),
  OVERLOADED: temporaryRefusal(
    5,
    'The request was rejected because a queue is full.',
    'Reduce the request rate, and retry after the delay given in the response.'
  ),
  UNSUPPORTED: refusal(
    6,
    'This process does not support the request.',
    'Send the request to a process with the required role, or upgrade this one.'
  ),
  FEATURE_DISABLED: refusal(
    19,
    'This feature requires a newer cluster version.',
    'Upgrade all nodes, then run `ringset upgrade --finalize`. `ringset doctor` lists the nodes that still need upgrading.'
  ),
  FRAME_TOO_LARGE: refusal(
    20,
    'A frame exceeds the size limit.',
    'Split the message or raise `limits.frameBytes`.'
  ),
  BAD_FRAME: refusal(
    21,
    'The connection received data that is not a ringset frame, or too many invalid packets.',
    'Check that the client speaks this protocol version.'
  ),
  BAD_PACKET: refusal(
    22,
    'A packet has malformed or out-of-range fields.',
    'Check the packet against docs/reference/protocol.md.'
  ),
  UNKNOWN_KIND: refusal(
    23,
    'The process does not recognize this packet kind.',
    'Check the versions of both processes. The connection stays open.'
  ),
  UNEXPECTED_PACKET: refusal(
    24,
    'The packet is not allowed in the current state of the connection.',
    'Send CONNECT (or HELLO) first.'
  ),
  HANDSHAKE_TIMEOUT: causedBy(
    'caller',
    temporaryRefusal(
      25,
      'The first packet did not arrive in time.',
      'Send CONNECT as soon as the connection is open.'
    )
  ),
  SLOW_CONSUMER: causedBy(
    'caller',
    temporaryRefusal(
      26,
      'The client is reading too slowly, and its backlog exceeded a limit.',
      'Reconnect. No messages are lost: the client catches up from its cursors.'
    )
  ),
  IDLE_TIMEOUT: causedBy(
    'caller',
    temporaryRefusal(
      27,
      'No data was received for twice the announced heartbeat interval.',
      'Send PING at the announced interval.'
    )
  ),
  TOO_MANY_CONNECTIONS: causedBy(
    'caller',
    temporaryRefusal(
      28,
      'The gateway has reached its total or per-address connection limit.',
      'Connect to another gateway. If many clients share an address, raise the per-address limits.'
    )
  ),
  BAD_TOKEN: refusal(
    40,
    'The connect token is malformed or its signature is invalid.',
    'Get a new token from your auth service (`ringset user token UID`).'
  ),
  TOKEN_EXPIRED: refusal(41, 'The connect token has expired.', 'Get a new token.'),
  FORBIDDEN: refusal(
    43,
    'The caller is not a member of the session or lacks the required permission.',
    'If the message names a rule, an operator can allow the action under `permissions`. Otherwise, make the request as a user who has this permission.'
  ),
  WRONG_CLUSTER: refusal(
    44,
    'The peer belongs to another cluster.',
    'Check `--data` / `--connect`; cluster ids must match. After a restore, restart the back ends that use a logic client.'
  ),
  BANNED: refusal(
    47,
    'The user is banned and may not connect.',
    'An operator can unban the user: `ringset user unban UID`. An erased user needs a new uid.'
  ),
  SIGN_IN_REFUSED: refusal(
    49,
    'Sign-in failed: unknown user or incorrect credentials.',
    'Ask the user to sign in again.'
  ),
  SIGNED_OUT: refusal(
    57,
    'The user signed out in this or another browser tab, or was signed out by an operator.',
    'Ask the user to sign in again.'
  ),
  TOKEN_REVOKED: refusal(
    58,
    'The token or renewal secret was issued before the user was signed out or banned.',
    'Sign in again, or get a new token.'
  ),
  ORIGIN_REFUSED: refusal(
    59,
    "The web page's origin is not allowed to access the cluster.",
    "Add the page's origin to `cluster.origins`."
  ),
  MOVED: temporaryRefusal(
    63,
    'This set does not own the slot.',
    'Reroute the request using the routing table in the response.'
  ),
  SET_UNAVAILABLE: temporaryRefusal(
    67,
    'The set that hosts this user, group or room is down.',
    'Retry later. Other sets may still be available.'
  ),
  SET_INTERRUPTED: entry(
    1059,
    'unknown',
    true,
    'The set went down while the request was on its way. The request may have taken effect.',
    'Retry later, with the same key if it was a message, or pass `waitForSet`.'
  ),
  SET_OVERLOADED: temporaryRefusal(
    91,
    "The session's home set is overloaded.",
    'Retry after the delay given in the response. Other sets are not affected.'
  ),
  NO_TABLE: temporaryRefusal(
    68,
    'The process has no routing table yet.',
    'Wait for the arbiters to elect a leader.'
  ),
  DISK_NEARLY_FULL: temporaryRefusal(
    73,
    'Free disk space on the leader is below `storage.reserveBytes`.',
    'Free up disk space, or lower `storage.reserveBytes`. See docs/operate/troubleshooting.md.'
  ),
  BODY_TOO_LARGE: refusal(
    80,
    'The message body exceeds `limits.bodyBytes`.',
    'Send media by URL, or raise `limits.bodyBytes`.'
  ),
  UNSUPPORTED_MESSAGE: refusal(
    188,
    'The message header uses a feature that this cluster does not support.',
    'Send a plain content message, with no target or mentions in its header.'
  ),
  BAD_UID: refusal(
    81,
    'A uid is empty, longer than 64 bytes, not well-formed Unicode, or contains control characters. Entry points also reject uids that contain invisible characters or are not NFC-normalized.',
    'Use 1 to 64 bytes of UTF-8 without control characters, invisible characters, or leading or trailing spaces.'
  ),
  BAD_SESSION: refusal(
    82,
    'The session id is malformed.',
    'Build p2p ids with the SDK (`p2pSession(a, b)`).'
  ),
  DUPLICATE_EXPIRED: refusal(
    84,
    "The message id is outside the device's deduplication window, or a later message in the same stream has been stored. The message has already been either stored or abandoned.",
    'Increase clientMsgId with each message, even across restarts. Do not retry a message that has left the window: `order.window` messages, or 64 if `order` is omitted.'
  ),
  MESSAGE_ID_REUSED: refusal(
    85,
    'The message id or idempotency key has already been used with different content.',
    'Use a new key for each message. Increase clientMsgId with each message and persist it across restarts, or use a new deviceId.'
  ),
  TOO_MANY_KEYS: refusal(
    622,
    'The sender has reached the limit of unexpired idempotency keys in this conversation, or for other changes.',
    'Retry after older keys have expired. Operators can raise `limits.idempotencyKeys` or shorten `limits.idempotencyWindowMs`.'
  ),
  OUT_OF_ORDER: causedBy(
    'caller',
    entry(
      90,
      'unknown',
      true,
      'The message arrived before its predecessor was stored, or a newer connection from the same device has written to the session. An earlier attempt may still succeed.',
      'Send the message again after its predecessor, with the current `order.after`. The SDK does this automatically.'
    )
  ),
  MESSAGE_REFUSED: refusal(
    466,
    'The message was rejected.',
    'Show the error message to the user: it contains the reason given by the hook.'
  ),
  HOOK_FAILED: causedBy(
    'hook',
    refusal(
      467,
      'The message could not be checked.',
      'Try again later. Operators can look for `hook_failed` in the logs.'
    )
  ),
  RATE_LIMITED: causedBy(
    'caller',
    temporaryRefusal(
      88,
      'The rate limit was exceeded.',
      'Reduce the request rate, and retry after the delay given in the response.'
    )
  ),
  KICKED: refusal(
    89,
    'The connection was replaced by a newer one from the same device, or closed by an operator.',
    'Ask the user before reconnecting.'
  ),
  DEVICE_REPLACED: refusal(
    99,
    'The user connected from another device and exceeded the limit for this device class.',
    'Ask the user before reconnecting. The `devices` section of the configuration sets the limits.'
  ),
  WRONG_PORT: refusal(
    94,
    'The client connected to the wrong kind of port.',
    "Use a node's peer port for a LogicClient, its control port for `--connect`, and a gateway's client port for a messaging client. The ports are listed in the configuration."
  ),
  CLIENT_CLOSED: refusal(
    95,
    'The SDK client was closed before it sent the request.',
    'Create a new client and retry the call.'
  ),
  NOT_CONNECTED: refusal(
    166,
    'The SDK client has not been connected yet.',
    'Await `connect()` before this call.'
  ),
  STORE_FAILED: causedBy(
    'caller',
    entry(
      167,
      'unknown',
      false,
      "The SDK client's store could not be read or written.",
      'Check that the path points to a file in a writable directory, and that the disk has free space. `cause` holds the underlying error.'
    )
  ),
  STORE_DAMAGED: refusal(
    168,
    "The SDK client's store does not contain valid client state.",
    'Check the path: the file may belong to another program. If the store is corrupt, delete it; the client then starts as a new device.'
  ),
  STORE_OF_OTHER_SERVER: refusal(
    1002,
    "The SDK client's store was created for a different server address.",
    'Use a separate store for each server. If the server has moved, pass its former address as `movedFrom`.'
  ),
  BAD_REQUEST: refusal(
    96,
    'An HTTP request is malformed or too large, or its path does not exist.',
    'Check the request against its description: `/openapi.json` for the server API, `/v1/openapi.json` for an entry point.'
  ),
  REQUEST_TOO_LARGE: refusal(
    460,
    'The HTTP request exceeds the size limit of the server API (1 MiB) or of a proxy, or its JSON is nested too deeply or has too many values.',
    "Send smaller batches, or raise the proxy's limit, such as `client_max_body_size` in nginx."
  ),
  NO_ENTRY_POINT: temporaryRefusal(
    97,
    'The HTTP entry point, which signs users in, is not responding.',
    'Check the URL and the network. The client retries automatically.'
  ),
  NO_GATEWAY: temporaryRefusal(
    98,
    'No gateway accepted the connection before the timeout.',
    'Check the addresses and `ringset status`. `cause` holds the error from the last attempt.'
  ),
  INVALID_ARGUMENT: refusal(
    93,
    'An SDK call has a missing or invalid argument.',
    'The error message identifies the argument and its valid values.'
  ),
  CONFIG_INVALID: refusal(
    100,
    'The configuration is invalid.',
    'Correct the field identified in the error message.'
  ),
  FORMAT_TOO_NEW: refusal(
    211,
    'The data was written by a newer version of ringset. It has not been modified.',
    'Use that version or a later one.'
  )
} as const satisfies Record<string, ErrorCodeEntry>
