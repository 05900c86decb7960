import { type ErrorCodeEntry, entry } from '../error-code-entry.ts'

/** Errors of backups, restores and copied data folders. */
export const backupErrors = {
  NODE_DUPLICATE: entry(
    375,
    'not-done',
    false,
    'Another process is running as this node.',
    'Stop one of the two. To make a second cluster, use `ringset backup create` and `ringset restore`.'
  ),
  NODE_COPIED: entry(
    376,
    'not-done',
    false,
    'The data folder is a copy of a node that is running elsewhere.',
    'To make a second cluster, use `ringset backup create` and `ringset restore`. To move a node, stop it and copy its folder again.'
  ),
  BACKUP_INTERRUPTED: entry(
    377,
    'not-done',
    true,
    'The backup was interrupted by a change of a leader, a restart or a timeout.',
    'Repeat the command. `ringset doctor` shows problems of the cluster.'
  ),
  BACKUP_INCOMPLETE: entry(
    378,
    'not-done',
    false,
    'The folder does not contain a complete backup.',
    'Copy the whole folder again, or use another backup.'
  ),
  BACKUP_DAMAGED: entry(
    379,
    'not-done',
    false,
    'A file of the backup does not match its checksum.',
    'Use another copy of the backup, or an older backup.'
  ),
  BACKUP_LACKS_FILES: entry(
    603,
    'not-done',
    false,
    'Files of messages were missing in their store when the backup was made.',
    'Mount the store, or put the files back with `ringset takeover --from BACKUP`. If they are lost permanently, run `backup create` once with `--accept-loss`.'
  ),
  REPOSITORY_FAILED: entry(
    760,
    'not-done',
    false,
    'The folder or the bucket of the scheduled backups cannot be used.',
    'Check `backup.to` and its credentials. The earlier backups are unchanged.'
  ),
  BACKUP_KEY_MISSING: entry(
    761,
    'not-done',
    false,
    'The backup is encrypted, and no matching private key was given.',
    'Name the file of `ringset backup keygen` with `--identity`.'
  ),
  TAKEOVER_REFUSED: entry(
    601,
    'not-done',
    false,
    'A store or the backup belongs to an unrelated cluster, or data would be missing.',
    'Check the stores in the configuration, and name the backup with `--from`. See docs/operate/backup.md.'
  ),
  FOLDER_NOT_EMPTY: entry(
    380,
    'not-done',
    false,
    'The folder already contains data.',
    'Choose a new folder. Backups and restores never overwrite data.'
  )
} as const satisfies Record<string, ErrorCodeEntry>
