#!/usr/bin/env node
/** Becomes `dist/bin/ringset.js`. */
import { subscribe } from 'node:diagnostics_channel'
import { CachingLoader } from './caching-loader.ts'

/** Defined at build time. */
declare const MAIN_FILE: string

const folder = import.meta.dirname
const loader = new CachingLoader(folder, process.env.RINGSET_CODE_CACHE ?? `${folder}/cache`)
const save = (): void => loader.save()
process.once('exit', save)
// A node may be killed, and it changes V8's flags after startup.
subscribe('ringset:started', () => {
  process.off('exit', save)
  save()
})
loader.load(MAIN_FILE)
