import { type ErrorCodeEntry, refusal, temporaryRefusal } from '../error-code-entry.ts'

/** Errors related to backups, restores and copied data directories. */
export const backupErrors = {
  NODE_DUPLICATE: refusal(
    375,
    'Another process is running as this node.',
    'Stop one of the two processes. To create a second cluster, use `ringset backup create` and `ringset restore --trial`.'
  ),
  NODE_COPIED: refusal(
    376,
    'The data directory is a copy of a node that is running elsewhere.',
    'To create a second cluster, use `ringset backup create` and `ringset restore --trial`. To move a node, stop it and copy its data directory again.'
  ),
  BACKUP_INTERRUPTED: temporaryRefusal(
    377,
    'The backup was interrupted by a leader change, a restart or a timeout.',
    'Retry the command. Run `ringset doctor` to check the cluster for problems.'
  )
} as const satisfies Record<string, ErrorCodeEntry>
