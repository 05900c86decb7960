import { fileURLToPath } from 'node:url'

const mutantNode = fileURLToPath(new URL('mutant-node.ts', import.meta.url))

/** Starts the nodes with the planted leak, if there is one. */
export const spawning = process.env.RINGSET_LEAK ? { program: [mutantNode] } : {}
