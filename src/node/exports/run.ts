/** Starting a node. */

export { awaitDisk } from '../guards/await-disk.ts'
export { runNode } from '../run-node.ts'
