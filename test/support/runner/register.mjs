/*
 * With `node --import` and this file, Node imports the TypeScript sources as native modules. They
 * then run as fast as the build. In contrast, Vite's module runner calls a getter for each use of
 * an import.
 */

import { registerHooks } from 'node:module'
import { isMainThread } from 'node:worker_threads'

// Worker threads inherit `--import`, but do not need the hooks.
if (isMainThread) {
  process.setSourceMapsEnabled(true)
  registerHooks(await import('./hooks.mjs'))
}
