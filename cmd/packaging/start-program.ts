#!/usr/bin/env node
/**
 * The program's entry file, which is built into `dist/bin/ringset.js`. The build puts the check of
 * node-check.ts before it, so it must not import built-in modules.
 */
import { CachingLoader } from './caching-loader.ts'

/** Defined at build time. */
declare const MAIN_FILE: string
declare const NODE_FILE: string

const { subscribe } = process.getBuiltinModule('node:diagnostics_channel')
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
