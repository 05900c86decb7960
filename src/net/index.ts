/** The interface of addresses, certificates, transports, and outgoing HTTP requests. */

export {
  type HostPort,
  isDialable,
  listenFailure,
  listenOn,
  parseAddress,
  parseDialed
} from './address.ts'
export { textOfBody } from './body-text.ts'
export { Certificate, type CertificateFiles } from './certificate.ts'
export type { DialFailure } from './dial-failure.ts'
export { FailureLog } from './failure-log.ts'
export {
  type HttpAnswer,
  HttpClient,
  outboundFetch,
  PublicHttpClient
} from './http-client.ts'
export { HttpConnections, openTunnel, proxyFor, TunnelAgent } from './http-proxy.ts'
export { type TurnEnd, WriteTurn } from './packet-stream.ts'
export { Periodic } from './periodic.ts'
export { PieceBudget, pieceLimits } from './piece-budget.ts'
export { type Current, constant, Reloaded } from './reloaded.ts'
export { retryAfterMsOf } from './retry-after.ts'
export { S3Client, type S3Failure, type S3Request } from './s3-client.ts'
export { AcceptedConnections } from './tls/accepted-connections.ts'
export {
  authorityId,
  type Credential,
  type CredentialRole,
  credentialRoles,
  type Identity,
  issuerOf,
  type KeyCredential,
  keyCredential,
  nodeServerName,
  parseCredential,
  pemBlocks,
  refuseExpired
} from './tls/credential.ts'
export { dialOptions, forwardProtocol, handshakeError } from './tls/tls-dial.ts'
export { TlsListener } from './tls/tls-listener.ts'
export { pollingDataBytes } from './transports/polling-protocol.ts'
export {
  closeOnError,
  ignoreError,
  SocketTransport,
  StreamTransport
} from './transports/socket-transport.ts'
export type { Transport, TransportOwner } from './transports/transport.ts'
export { WebSocketAcceptor } from './transports/web-socket-acceptor.ts'
export { WebSocketTransport } from './transports/web-socket-transport.ts'
export { turnEnd } from './turn-end.ts'
