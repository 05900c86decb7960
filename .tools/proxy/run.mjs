#!/usr/bin/env node
/*
 * Each command in `bin` of package.json is a link to this file. It installs the tools if necessary,
 * and then runs the real command of the same name. Under its own name, it only installs them.
 */

import { realpathSync } from 'node:fs'
import { basename, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { tsImport } from 'tsx/esm/api'

const { installTools, toolModules } = await tsImport('./install.ts', import.meta.url)
await installTools().catch(error => {
  console.error(error.message)
  process.exit(1)
})
const command = basename(process.argv[1])
if (command !== 'run.mjs') {
  // All these commands are scripts for Node. In this process, they get its signals and streams.
  process.argv[1] = realpathSync(join(toolModules, '.bin', command))
  await import(pathToFileURL(process.argv[1]).href)
}
