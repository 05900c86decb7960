#!/usr/bin/env node
/*
 * Each command in `bin` of package.json is a link to this file, which runs the tool of that name.
 */

import { realpathSync } from 'node:fs'
import { basename, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { requireTools, toolModules } from './installed.ts'

try {
  requireTools()
} catch (error) {
  console.error(error.message)
  process.exit(1)
}
// All these commands are scripts for Node. In this process, they get its signals and streams.
process.argv[1] = realpathSync(join(toolModules, '.bin', basename(process.argv[1])))
await import(pathToFileURL(process.argv[1]).href)
