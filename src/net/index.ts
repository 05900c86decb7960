/** Addresses, dialing, TLS, tokens and the peer network. */

export {
  type HostPort,
  isDialable,
  listenBacklog,
  listenFailure,
  listenOn,
  parseAddress,
  parseDialed
} from './address.ts'
export { Certificate, type CertificateFiles, chainIn } from './certificate.ts'
export { contextTrusting, gatewaySockets } from './clients/gateway-sockets.ts'
export { NetworkBlock } from './clients/network-block.ts'
export {
  apiOrigin,
  consoleSecret,
  createApiKey,
  createToken,
  hashOfApiKey,
  operatorOrigin
} from './clients/token.ts'
export { avoid, dial } from './dial/dial.ts'
export { dialServer, secured } from './dial/dial-server.ts'
export { type Abortable, DialingAgent } from './dial/dialing-agent.ts'
export type { DialFailure } from './dial-failure.ts'
export { FailureLog } from './failure-log.ts'
export { type LinkFault, LinkFaults } from './faults/link-faults.ts'
export { endHandshake, HttpConnections, openTunnel, proxyFor, TunnelAgent } from './http-proxy.ts'
export { type Hop, HopTrace, preciseWallMs, type TableArrival } from './peers/hop-trace.ts'
export { defaultPeerLimits, type PeerLimits } from './peers/peer-limits.ts'
export { PeerNetwork } from './peers/peer-network.ts'
export { Periodic } from './periodic.ts'
export { type Current, constant, Reloaded } from './reloaded.ts'
export { AcceptedConnections } from './tls/accepted-connections.ts'
export {
  authorityId,
  type Credential,
  type CredentialRole,
  confinedUnit,
  credentialRoles,
  type Identity,
  type KeyCredential,
  keyCredential,
  nodeServerName,
  parseCredential,
  pemBlocks,
  refuseExpired
} from './tls/credential.ts'
export { dialOptions, forwardProtocol, handshakeError } from './tls/tls-dial.ts'
export { TlsListener } from './tls/tls-listener.ts'
export {
  closeOnError,
  ignoreError,
  SocketTransport,
  StreamTransport
} from './transports/socket-transport.ts'
export { turnEnd } from './turn-end.ts'
