import { readFileSync } from 'node:fs'

/**
 * The major version of Node in the archive and the image, which measurements use too. It is in a
 * plain file, so that the workflows can read it.
 */
export const shippedNode = readFileSync(new URL('node-version', import.meta.url), 'utf8').trim()

export const runsOnShippedNode = process.versions.node.startsWith(`${shippedNode}.`)
