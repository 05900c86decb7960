import { existsSync, readdirSync } from 'node:fs'
import { basename, join } from 'node:path'
import { parseJson } from '@ringset/base/input'
import type { MessageHop } from '@ringset/protocol/server'
import { parseHistory } from '../../check/history.ts'
import { follow } from '../../follow/follow.ts'
import type { Note, Recording } from '../../follow/journey.ts'
import { blocksOf, linesOf } from '../observe/file-lines.ts'
import type { ChaosReport } from './report.ts'
import { historyFile, hopFolder, logFolder } from './report-folder.ts'

/** How many messages to trace for each check, and from the list of slowest messages. */
const journeysPerList = 5
/** Frequent events that add nothing to the faults and hops. */
const routineEvents = ['link_open', 'link_closed', 'signed_in']

/**
 * Loads the recording from a report directory.
 * @param logs each node's log file. Defaults to the logs in that directory.
 */
export function recordingOf(
  directory: string,
  { program }: Pick<ChaosReport, 'program'>,
  logs: ReadonlyMap<string, string> = filesIn(logFolder(directory), '.log')
): Recording {
  return {
    historyStartMs: program.historyStartMs,
    startMs: Date.parse(program.startedAt),
    history: () => parseHistory(blocksOf(historyFile(directory))),
    *hops() {
      for (const file of filesIn(hopFolder(directory), '.jsonl').values()) {
        yield* objectsIn<MessageHop>(file)
      }
    },
    *notes() {
      for (const [who, file] of logs) yield* notesIn(who, file)
    }
  }
}

/** The journeys of the messages mentioned in violations, and of the slowest messages. */
export function journeysOf(report: ChaosReport, recording: Recording): ChaosReport['journeys'] {
  const open = report.checks.filter(({ ok }) => ok !== true)
  // Trace nothing if the history is invalid, because it cannot be read.
  if (open.some(({ name }) => name === 'history')) return []
  const lists = [
    ...open.map(({ examples }) => examples),
    report.worst.map(({ number }) => `${number}`)
  ]
  const texts = [...new Set(lists.flatMap(list => list.slice(0, journeysPerList)))]
  return follow(recording, texts).flatMap((journey, i) =>
    journey === undefined ? [] : [{ of: texts[i]!, ...journey }]
  )
}

/** The paths of the files in a folder, by their names without the extension. */
function filesIn(folder: string, extension: string): Map<string, string> {
  const names = existsSync(folder)
    ? readdirSync(folder).filter(name => name.endsWith(extension))
    : []
  return new Map(names.map(name => [basename(name, extension), join(folder, name)]))
}

/** Skips invalid lines, such as a partial line from a killed process. */
function* objectsIn<T>(file: string): Generator<T> {
  for (const line of linesOf(file)) {
    const value = line.startsWith('{') ? parseJson<T>(line) : undefined
    if (value !== undefined) yield value
  }
}

function* notesIn(who: string, file: string): Generator<Note> {
  for (const line of objectsIn<{ [field: string]: unknown; time: string; event: string }>(file)) {
    const { time, event, level: _level, node: _node, ...facts } = line
    if (routineEvents.includes(event)) continue
    yield { atMs: Date.parse(time), who, text: `${event} ${JSON.stringify(facts)}` }
  }
}
