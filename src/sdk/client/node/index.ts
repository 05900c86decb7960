/** The clients for Node.js that benchmarks and drills use. Applications get node.ts. */

export { MeteredClient } from './metered-client.ts'
export { webSockets } from './node-web-sockets.ts'
export { createWebClient } from './web-client.ts'
