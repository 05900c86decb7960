/** The interface of the link between a relay and a cluster. */

export { type Directory, encodeDirectory, type ListedGateway } from './link-protocol.ts'
export { RelayLink } from './relay-link.ts'
export { RelayPort } from './relay-port.ts'
