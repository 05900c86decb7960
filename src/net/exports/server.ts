/** The listeners for clients and relays. */

export {
  type AllowedPages,
  isAllowedAtGateway,
  isAllowedPage,
  originRefusal
} from '../clients/allowed-pages.ts'
export { defaultClientLimits } from '../clients/client-limits.ts'
export { ClientListener, type ClientPort, type Translate } from '../clients/client-listener.ts'
export {
  type ClientOrigin,
  ClientOrigins,
  type OriginLimits,
  withoutPort
} from '../clients/client-origins.ts'
export { readToken, signToken, type TokenCluster } from '../clients/cluster-tokens.ts'
export type { HttpTimeouts } from '../clients/http-protocol.ts'
export { type HttpLimits, HttpServer, type HttpServerOptions } from '../clients/http-server.ts'
export { SocketPacer, stopPacing } from '../clients/paced-socket.ts'
export { gatewayTag, type PollingPeers } from '../clients/polling-links.ts'
export { resetHeapFlags } from '../heap-flags.ts'
export { PieceBudget, pieceLimits } from '../piece-budget.ts'
export { type Directory, encodeDirectory, type ListedGateway } from '../relay/link-protocol.ts'
export { RelayLink } from '../relay/relay-link.ts'
export { RelayPort } from '../relay/relay-port.ts'
export { WebSocketAcceptor } from '../transports/web-socket-acceptor.ts'
export { WebSocketTransport } from '../transports/web-socket-transport.ts'
