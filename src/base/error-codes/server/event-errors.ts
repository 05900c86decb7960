import { entry, refusal } from '../error-code-entry.ts'

/** Journal and sink errors. */
export const eventErrors = {
  JOURNAL_OFF: refusal(
    430,
    'The event journal is disabled.',
    'Enable it by setting a retention period, for example `ringset config set events.keepMs 1d`.'
  ),
  SINK_UNKNOWN: refusal(
    431,
    'No sink with this name is configured.',
    '`ringset app events sinks` lists the sinks. After changing `events.sinks`, restart all nodes.'
  ),
  SINK_FAILED: entry(
    432,
    'unknown',
    false,
    "The sink's receiver is unreachable or rejected the events.",
    'Fix the receiver; events are queued until it recovers. `ringset app events attempts` shows the latest errors.'
  ),
  ARCHIVE_FOREIGN: refusal(
    433,
    'The archive schema contains messages from another cluster.',
    'Give this cluster its own `schema` or database. Keep the other schema: it may hold the only copy of those messages.'
  ),
  ARCHIVE_BEHIND: refusal(
    434,
    'The archive is missing messages that the cluster wrote to it.',
    'A production cluster refills the archive from the routers automatically. `ringset backup archive status` then lists what is still missing.'
  ),
  ARCHIVE_NOT_OWNED: refusal(
    435,
    'The archive is owned by the cluster that this one was restored from, or by a restored copy of this cluster.',
    'To make this the production cluster, run `ringset restore --stores-only`.'
  ),
  ARCHIVE_UNSUITABLE: refusal(
    436,
    'A database setting or a missing privilege prevents messages from being stored durably.',
    'Fix the reported problem, then run `ringset app events test`. Until then, messages stay on the routers.'
  ),
  ARCHIVE_INCOMPLETE: refusal(
    437,
    'The archive has lost messages that are no longer on the routers.',
    "Check the sink's address. Restore the messages with `ringset backup archive refill BACKUP`. If no backup contains them, run `ringset backup archive accept-loss`."
  ),
  ARCHIVE_NOT_CONFIGURED: refusal(
    438,
    'No archive is configured.',
    'Add a `postgres` sink to `events.sinks`, and restart the nodes. If you no longer use the archive, back up with --no-archive.'
  )
} as const
