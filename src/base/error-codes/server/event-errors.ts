import { entry } from '../error-code-entry.ts'

/** Errors of the journal and its sinks. */
export const eventErrors = {
  JOURNAL_OFF: entry(
    430,
    'not-done',
    false,
    'The cluster keeps no journal of events, or its upgrade is not complete.',
    'Keep events for a day with `ringset config set events.keepMs 1d`.'
  ),
  SINK_UNKNOWN: entry(
    431,
    'not-done',
    false,
    'The configuration has no sink of this name.',
    '`ringset events sinks` lists them. After a change of `events.sinks`, restart all nodes.'
  ),
  SINK_FAILED: entry(
    432,
    'unknown',
    false,
    'The receiver of a sink could not be reached, or has refused the events.',
    'Repair the receiver; the events wait for it. `ringset events attempts` shows the last errors.'
  ),
  ARCHIVE_FOREIGN: entry(
    433,
    'not-done',
    false,
    'The schema of the archive has the messages of another cluster.',
    'Give each cluster its own `schema` or database, or drop the old schema.'
  )
} as const
