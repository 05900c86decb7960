#!/usr/bin/env node
/*
 * Each command in `bin` of package.json is a link to this file. It installs the tools if necessary,
 * and then runs the real command of the same name. Under its own name, it only installs them.
 */

import { realpathSync } from 'node:fs'
import { basename, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { setup } from './setup.mjs'

await setup().catch(error => {
  console.error(error.message)
  process.exit(1)
})
const command = basename(process.argv[1])
if (command !== 'run.mjs') {
  // All these commands are scripts for Node. In this process, they get its signals and streams.
  process.argv[1] = realpathSync(join(import.meta.dirname, '../node_modules/.bin', command))
  await import(pathToFileURL(process.argv[1]).href)
}
