/** The interface of the network between the processes of a cluster. */

export { type LinkFault, LinkFaults } from '../faults/link-faults.ts'
export { type Hop, HopTrace, preciseWallMs, type TableArrival } from './hop-trace.ts'
export { defaultPeerLimits, type PeerLimits } from './peer-limits.ts'
export { PeerNetwork } from './peer-network.ts'
