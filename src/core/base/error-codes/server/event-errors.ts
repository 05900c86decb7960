import { entry, refusal } from '../error-code-entry.ts'

/** Journal and sink errors. */
export const eventErrors = {
  JOURNAL_OFF: refusal(
    430,
    'The cluster keeps no journal of events.',
    'Keep events for a day with `ringset config set events.keepMs 1d`.'
  ),
  SINK_UNKNOWN: refusal(
    431,
    'The configuration has no sink of this name.',
    '`ringset app events sinks` lists them. After a change of `events.sinks`, restart all nodes.'
  ),
  SINK_FAILED: entry(
    432,
    'unknown',
    false,
    'The receiver of a sink could not be reached, or has refused the events.',
    'Repair the receiver; the events wait for it. `ringset app events attempts` shows the last errors.'
  ),
  ARCHIVE_FOREIGN: refusal(
    433,
    'The schema of the archive has the messages of another cluster.',
    'Give this cluster its own `schema` or database. Keep the other schema: it may have the only copy of its messages.'
  ),
  ARCHIVE_BEHIND: refusal(
    434,
    'The archive lacks messages that the cluster has written to it.',
    'A cluster in production refills it from the routers. `ringset backup archive status` then names what is still missing.'
  ),
  ARCHIVE_NOT_OWNED: refusal(
    435,
    'The archive belongs to the original of this cluster, or to a restored copy of it.',
    'If this cluster is to be the one in production, run `ringset restore --stores-only`.'
  ),
  ARCHIVE_UNSUITABLE: refusal(
    436,
    'A setting or a missing privilege of the database prevents the durable storage of messages.',
    'Correct what the message names, and run `ringset app events test`. Until then messages stay on the routers.'
  ),
  ARCHIVE_INCOMPLETE: refusal(
    437,
    'The archive has lost messages that have left the routers.',
    'Check that the sink has the right address. Put them back with `ringset backup archive refill BACKUP`. If no backup has them, run `ringset backup archive accept-loss`.'
  ),
  ARCHIVE_NOT_CONFIGURED: refusal(
    438,
    'The configuration has no archive.',
    'Add its sink of the type `postgres` to `events.sinks`, and restart the nodes. If you have given up the archive, back up with --no-archive.'
  )
} as const
