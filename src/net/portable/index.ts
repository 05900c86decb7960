/** The part of the network for code that also runs in browsers and React Native. */

export { ClientConnection, type ClientTransports } from '../clients/client-connection.ts'
export { WriteTurn } from '../packet-stream.ts'
export { isBusyStatus, retryAfterMsOf } from '../retry-after.ts'
export type { ApiResponse } from '../rpc/api-calls.ts'
export type { InputOf, OutputOf, Plain } from '../rpc/plain.ts'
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
