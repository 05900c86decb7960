/** The interface of the ports for clients: listeners, connections, limits and tokens. */

export {
  type AllowedPages,
  isAllowedAtGateway,
  isAllowedPage,
  originRefusal
} from './allowed-pages.ts'
export type { ClientTransports } from './client-connection.ts'
export { type ClientLimits, defaultClientLimits } from './client-limits.ts'
export { ClientListener, type ClientPort, type Translate } from './client-listener.ts'
export {
  type ClientOrigin,
  ClientOrigins,
  type OriginLimits,
  withoutPort
} from './client-origins.ts'
export { readToken, signToken, type TokenCluster } from './cluster-tokens.ts'
export { contextTrusting, gatewaySockets } from './gateway-sockets.ts'
export type { HttpTimeouts } from './http-protocol.ts'
export { type HttpLimits, HttpServer, type HttpServerOptions } from './http-server.ts'
export { NetworkBlock } from './network-block.ts'
export { SocketPacer, stopPacing } from './paced-socket.ts'
export { gatewayTag, type PollingPeers } from './polling-links.ts'
export {
  apiOrigin,
  consoleSecret,
  createApiKey,
  createToken,
  hashOfApiKey,
  operatorOrigin,
  verifyToken
} from './token.ts'
