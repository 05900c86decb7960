import { readFileSync } from 'node:fs'

/**
 * The major Node version used in the archive, the image and the measurements. It is kept in a plain
 * file, so that CI workflows can read it.
 */
export const shippedNode = readFileSync(new URL('node-version', import.meta.url), 'utf8').trim()

export const runsOnShippedNode = process.versions.node.startsWith(`${shippedNode}.`)
