import { entry } from '../error-code-entry.ts'

/** Errors of the journal and its sinks. */
export const eventErrors = {
  JOURNAL_OFF: entry(
    430,
    'not-done',
    false,
    'The cluster keeps no journal of events.',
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
    'Give this cluster its own `schema` or database. Keep the other schema: it may have the only copy of its messages.'
  ),
  ARCHIVE_BEHIND: entry(
    434,
    'not-done',
    false,
    'The archive lacks messages that the cluster has written to it.',
    'A cluster in production refills it from the routers. `ringset archive status` then names what is still missing.'
  ),
  ARCHIVE_NOT_OWNED: entry(
    435,
    'not-done',
    false,
    'The archive belongs to the original of this cluster, or to a restored copy of it.',
    'If this cluster is to be the one in production, run `ringset takeover`.'
  ),
  ARCHIVE_UNSUITABLE: entry(
    436,
    'not-done',
    false,
    'A setting or a missing privilege of the database prevents the durable storage of messages.',
    'Correct what the message names, and run `ringset events test`. Until then messages stay on the routers.'
  ),
  ARCHIVE_INCOMPLETE: entry(
    437,
    'not-done',
    false,
    'The archive has lost messages that have left the routers.',
    'Check that the sink has the right address. Put them back with `ringset archive refill BACKUP`. If no backup has them, run `ringset archive accept-loss`.'
  ),
  ARCHIVE_NOT_CONFIGURED: entry(
    438,
    'not-done',
    false,
    'The configuration has no archive.',
    'Add its sink of the type `postgres` to `events.sinks`, and restart the nodes. If you have given up the archive, back up with --no-archive.'
  )
} as const
