/** The unpublished Node.js transports of the client. */

export { MeteredClient } from '../client/node/metered-client.ts'
export { webSockets } from '../client/node/node-web-sockets.ts'
export { createWebClient } from '../client/node/web-client.ts'
