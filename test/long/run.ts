/* Starts a long run: `run.ts gate|explore|bench [PART OF A PATH...] [OPTION OF VITEST...]`. */

import { randomInt } from 'node:crypto'
import { parseCLI, startVitest } from 'vitest/node'
import { filesOfRun } from '../support/long-runs.ts'

const [kind = '', ...words] = process.argv.slice(2)
const { filter, options } = parseCLI(['vitest', 'run', ...words])
const files = filesOfRun(kind).filter(
  file => filter.length === 0 || filter.some(part => file.includes(part))
)
if (files.length === 0) throw new Error(`no file of test:${kind} matches ${filter.join(' or ')}`)

process.env.RINGSET_RUN = kind
if (kind === 'explore') process.env.RINGSET_SEED ??= `${randomInt(1_000_000_000)}`
const seed = process.env.RINGSET_SEED
const command = `${seed === undefined ? '' : `RINGSET_SEED=${seed} `}npm run test:${kind}`
console.log(command)

const vitest = await startVitest('test', files, { ...options, run: true })
// The tests of a file may depend on each other, so the command repeats the whole file.
for (const module of vitest.state.getTestModules()) {
  if (!module.ok()) console.log(`To reproduce: ${command} -- ${module.relativeModuleId}`)
}
await vitest.exit()
