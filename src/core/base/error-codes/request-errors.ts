import { type ErrorCodeEntry, entry, refusal, temporaryRefusal } from './error-code-entry.ts'

/** Request errors, from the connection to the disk. */
export const requestErrors = {
  INTERNAL: entry(
    1,
    'unknown',
    false,
    'A ringset process is in a state that should be impossible: this is a bug.',
    'Report the error with the lines of the node log around its time.'
  ),
  TIMEOUT: entry(
    2,
    'unknown',
    true,
    'No response arrived before the timeout. The request may still take effect.',
    'Retry; a message needs the same key or id. If the error persists, check `ringset status`.'
  ),
  UNREACHABLE: temporaryRefusal(
    3,
    'The peer could not be reached.',
    'Check that the process runs and that the address is correct.'
  ),
  CANCELLED: entry(
    4,
    'unknown',
    false,
    'The caller or the process stopped before a response arrived.',
    'Retry it if it is still needed. If it was a message, use the same key or id.'
  ),
  OVERLOADED: temporaryRefusal(
    5,
    'A bounded queue is full.',
    'Send more slowly, and retry after the time that the response gives.'
  ),
  UNSUPPORTED: refusal(
    6,
    'This process does not support the request.',
    'Use a process with the right role or a newer version.'
  ),
  FEATURE_DISABLED: refusal(
    19,
    'This feature needs a newer cluster version.',
    'Upgrade all nodes, then run `ringset upgrade --finalize`. `ringset doctor` names the nodes that are missing.'
  ),
  FRAME_TOO_LARGE: refusal(
    20,
    'A frame announced more bytes than the limit.',
    'Split the message or raise `limits.frameBytes`.'
  ),
  BAD_FRAME: refusal(
    21,
    'The connection received bytes that are not a ringset frame, or very many invalid packets.',
    'Check that the client speaks this protocol version.'
  ),
  BAD_PACKET: refusal(
    22,
    'A packet of a known kind has malformed or out-of-range fields.',
    'Compare the packet with docs/reference/protocol.md.'
  ),
  UNKNOWN_KIND: refusal(
    23,
    'The process does not know this packet kind.',
    'Check the versions of both processes. The connection stays open.'
  ),
  UNEXPECTED_PACKET: refusal(
    24,
    'The packet is not allowed in the current state of the connection.',
    'Send CONNECT (or HELLO) first.'
  ),
  HANDSHAKE_TIMEOUT: temporaryRefusal(
    25,
    'The first packet did not arrive in time.',
    'Send CONNECT as soon as the connection is open.'
  ),
  SLOW_CONSUMER: temporaryRefusal(
    26,
    'The client reads too slowly, and its backlog exceeded a limit.',
    'Reconnect. No message is lost: the client catches up from its cursors.'
  ),
  IDLE_TIMEOUT: temporaryRefusal(
    27,
    'No data was received for twice the announced heartbeat interval.',
    'Send PING at the announced interval.'
  ),
  TOO_MANY_CONNECTIONS: temporaryRefusal(
    28,
    'The gateway has reached its limit of connections, in total or from the address of the client.',
    'Connect to another gateway. If many clients share an address, raise the limits for addresses.'
  ),
  BAD_TOKEN: refusal(
    40,
    'The connect token is malformed or its signature is wrong.',
    'Get a new token from your auth service (`ringset user token UID`).'
  ),
  TOKEN_EXPIRED: refusal(41, 'The connect token has expired.', 'Get a new token.'),
  FORBIDDEN: refusal(
    43,
    'The caller is not a member of the session or not allowed to do this.',
    'Use a user who has this permission, such as a member of the session.'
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
    'The sign-in was refused: the user is unknown, or the credentials are wrong.',
    'Ask the user to sign in again.'
  ),
  SIGNED_OUT: refusal(
    57,
    'The user has signed out, in this tab of the browser or in another one, or an operator has signed the user out.',
    'Ask the user to sign in again.'
  ),
  TOKEN_REVOKED: refusal(
    58,
    'The token or renewal secret was issued before the user was signed out or banned.',
    'Sign in again, or get a new token.'
  ),
  ORIGIN_REFUSED: refusal(
    59,
    'The web page has an origin that may not use the cluster.',
    'Add the origin of the page to `cluster.origins`.'
  ),
  MOVED: temporaryRefusal(
    63,
    'This set does not own the slot.',
    'Route the request again with the table in the response.'
  ),
  SET_UNAVAILABLE: temporaryRefusal(
    67,
    'The set that has this user, group or room is down.',
    'Retry later. Other sets may still be available.'
  ),
  SET_OVERLOADED: temporaryRefusal(
    91,
    'The home set of the session is overloaded.',
    'Retry after the time that the response gives. Other sets are not affected.'
  ),
  NO_TABLE: temporaryRefusal(
    68,
    'The process has no routing table yet.',
    'Wait until the arbiter has a leader.'
  ),
  DISK_NEARLY_FULL: temporaryRefusal(
    73,
    'The free space for the data folder of the leader is below `storage.reserveBytes`.',
    'Free space on the disk, or lower `storage.reserveBytes`. See docs/operate/troubleshooting.md.'
  ),
  BODY_TOO_LARGE: refusal(
    80,
    'The message body exceeds `limits.bodyBytes`.',
    'Send media by URL, or raise `limits.bodyBytes`.'
  ),
  UNSUPPORTED_MESSAGE: refusal(
    188,
    'The header of the message asks for a feature that this cluster does not have.',
    'Send the message with an empty header: of the kind content, without a target and without mentions.'
  ),
  BAD_UID: refusal(
    81,
    'A uid is empty, longer than 64 bytes, not well-formed Unicode, or contains control characters. At an entry point, it may also not contain invisible characters, and must have the Unicode form NFC.',
    'Use 1 to 64 bytes of UTF-8 without control characters, invisible characters, and spaces at the ends.'
  ),
  BAD_SESSION: refusal(
    82,
    'The session id is malformed.',
    'Build p2p ids with the SDK (`p2pSession(a, b)`).'
  ),
  DUPLICATE_EXPIRED: refusal(
    84,
    'The message id is older than the deduplication window of its device, or a later message of its stream is stored. The message was either stored or abandoned before.',
    'Increase clientMsgId with each message, also across restarts. Do not retry a message that has left the window: `order.window` messages, or 64 without an order.'
  ),
  MESSAGE_ID_REUSED: refusal(
    85,
    'The message id or idempotency key was used before with different content.',
    'Use a new key for each message. Increase clientMsgId with each message and persist it across restarts, or use a new deviceId.'
  ),
  TOO_MANY_KEYS: refusal(
    622,
    'The sender has reached the limit of unexpired idempotency keys in this conversation.',
    'Send the message when older keys have expired. Operators can raise `limits.idempotencyKeys` or shorten `limits.idempotencyWindowMs`.'
  ),
  OUT_OF_ORDER: entry(
    90,
    'unknown',
    true,
    'The message arrived before its predecessor was stored, or a newer connection of its device has written to the session. An earlier attempt may still succeed.',
    'Send the message again after its predecessor, with the present `order.after`. The SDK does this automatically.'
  ),
  MESSAGE_REFUSED: refusal(
    466,
    'The message is not allowed.',
    'Show the text of the error: it is the reason from the hook.'
  ),
  HOOK_FAILED: refusal(
    467,
    'The message could not be examined.',
    'Send it again later. Operators: see `hook_failed` in the logs.'
  ),
  RATE_LIMITED: temporaryRefusal(
    88,
    'The connection sends faster than its limit.',
    'Send more slowly, and retry after the time that the response gives.'
  ),
  KICKED: refusal(
    89,
    'A newer connection of the same device replaced this one, or an operator ended it.',
    'Do not reconnect automatically. Ask the user.'
  ),
  DEVICE_REPLACED: refusal(
    99,
    'The user has connected with another device, and the number of connected devices of this class is limited.',
    'Do not reconnect automatically. Ask the user. `devices` in the configuration sets the limits.'
  ),
  WRONG_PORT: refusal(
    94,
    'The address belongs to a port of another kind than the client needs.',
    'A LogicClient needs the peer port of a node, `--connect` the control port, and a messenger client the client port of a gateway. The configuration lists them.'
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
  STORE_FAILED: entry(
    167,
    'unknown',
    false,
    'The store of the SDK client could not be read or written.',
    'Check that the path is that of a file in a writable folder, and that the disk has free space. `cause` is the error of the store.'
  ),
  STORE_DAMAGED: refusal(
    168,
    'The store of the SDK client does not contain the state of a client.',
    'Check the path: the file may belong to another program. A damaged store can be deleted. The client then begins as a new device.'
  ),
  STORE_OF_OTHER_SERVER: refusal(
    1002,
    'The store of the SDK client belongs to a server at another address.',
    'Use a separate store for each server. If the server has moved, pass its former address as `movedFrom`.'
  ),
  BAD_REQUEST: refusal(
    96,
    'An HTTP request is malformed or too large, or its path does not exist.',
    'Compare it with `GET /v1/openapi.json` of the entry point.'
  ),
  REQUEST_TOO_LARGE: refusal(
    460,
    'The HTTP request is larger than the server API (1 MiB) or a proxy accepts, or the JSON of a request has too many levels or values.',
    'Send smaller batches, or raise the limit of the proxy, such as `client_max_body_size` of nginx.'
  ),
  NO_ENTRY_POINT: temporaryRefusal(
    97,
    'The HTTP entry point, which signs users in, does not respond.',
    'Check the URL and the network. The client retries automatically.'
  ),
  NO_GATEWAY: temporaryRefusal(
    98,
    'No gateway has accepted the client before the timeout.',
    'Check the addresses and `ringset status`. `cause` is the error of the last attempt.'
  ),
  INVALID_ARGUMENT: refusal(
    93,
    'An SDK call has a missing or invalid argument.',
    'The message names the argument and its valid values. See docs/build/client.md.'
  ),
  CONFIG_INVALID: refusal(
    100,
    'The configuration breaks a rule.',
    'The message names file, line, field and rule.'
  ),
  FORMAT_TOO_NEW: refusal(
    211,
    'A later version of ringset has written the data. It was not changed.',
    'Use that version or a later one.'
  )
} as const satisfies Record<string, ErrorCodeEntry>
