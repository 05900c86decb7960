/** The transport interface and packet streams, which browsers also use. */

export { ClientConnection, type ClientTransports } from '../clients/client-connection.ts'
export { type TurnEnd, WriteTurn } from '../packet-stream.ts'
export { isBusyStatus, retryAfterMsOf } from '../retry-after.ts'
export {
  dropBytes,
  encodePollingRequest,
  exchangeFields,
  firstBytes,
  offsetBytes,
  pollingContentType,
  pollingDataBytes,
  pollingHeader,
  pollingHeaderDataBytes,
  pollingOperations,
  pollingParameter,
  pollingStatuses,
  readOffset,
  secretBytes
} from '../transports/polling-protocol.ts'
export type { Transport, TransportOwner } from '../transports/transport.ts'
