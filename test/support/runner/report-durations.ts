/*
 * `node test/support/runner/report-durations.ts`: lists the slowest test files, and updates
 * test/durations.json.
 */

import { Command } from 'commander'
import { writtenFiles } from '../../tidy/files.ts'
import { filesOfRun, slowIntegration } from '../long-runs.ts'
import {
  committedPath,
  type Durations,
  durationText,
  longestFirst,
  measuredPath,
  readTable,
  sum,
  writeTable
} from './durations.ts'

const command = new Command('node test/support/runner/report-durations.ts')
  .description('Lists the slowest test files. Times measured in this clone replace committed ones.')
  .argument('[words...]', 'list only the files with one of these words in their path')
  .option('--top <count>', 'the number of files in each list', '15')
  .option('--save', 'write the times to test/durations.json, by which runs are scheduled')
  .parse()
const { top, save } = command.opts<{ top: string; save?: boolean }>()
if (!/^\d+$/.test(top)) command.error(`error: --top needs a whole number, not "${top}"`)

const [committed, measured] = [readTable(committedPath), readTable(measuredPath)]
const ciFiles = writtenFiles().filter(file => !slowIntegration.includes(file))
const gateFiles = filesOfRun('gate')

/** Omits the files that no longer exist. */
function merged(kind: 'ci' | 'gate', files: readonly string[]): Durations {
  const all = { ...committed[kind], ...measured[kind] }
  return Object.fromEntries(files.flatMap(file => (file in all ? [[file, all[file]!]] : [])))
}

const isChosen = (file: string): boolean =>
  command.args.length === 0 || command.args.some(word => file.includes(word))

function list(title: string, durations: Durations): void {
  const files = longestFirst(Object.keys(durations).filter(isChosen), durations)
  const totalSeconds = sum(files.map(file => durations[file]!))
  console.log(`${title}: ${files.length} files, ${durationText(totalSeconds)} in total`)
  for (const file of files.slice(0, Number(top))) {
    console.log(`${durationText(durations[file]!).padStart(9)}  ${file}`)
  }
}

const table = { ci: merged('ci', ciFiles), gate: merged('gate', gateFiles) }
list('.ci/run', table.ci)
list('\nThe gate', table.gate)
const unknown = gateFiles.filter(file => isChosen(file) && !(file in table.gate))
if (unknown.length > 0) console.log(`${unknown.length} more files have no recorded duration.`)
if (save) {
  writeTable(committedPath, table)
  console.log('\nSaved test/durations.json.')
}
