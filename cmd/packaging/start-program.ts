#!/usr/bin/env node
/** The program's entry file, which is built into `dist/bin/ringset.js`. */
import { subscribe } from 'node:diagnostics_channel'
import { CachingLoader } from './caching-loader.ts'

/** Defined at build time. */
declare const MAIN_FILE: string
declare const NODE_FILE: string
declare const LEAST_NODE: number

// An older Node would only report a syntax error in the program.
if (Number.parseInt(process.versions.node, 10) < LEAST_NODE) {
  console.error(`ringset needs Node.js ${LEAST_NODE} or newer, but this is ${process.version}.`)
  process.exit(1)
}

const folder = import.meta.dirname
const loader = new CachingLoader(folder, process.env.RINGSET_CODE_CACHE ?? `${folder}/cache`)
const save = (): void => loader.save()
process.once('exit', save)
// Save a node's cache early, because the node may be killed, and later changes V8's flags.
subscribe('ringset:started', () => {
  process.off('exit', save)
  save()
})
loader.load(process.argv[2] === 'node' && process.argv[3] === 'run' ? NODE_FILE : MAIN_FILE)
