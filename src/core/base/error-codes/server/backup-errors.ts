import { type ErrorCodeEntry, refusal, temporaryRefusal } from '../error-code-entry.ts'

/** Errors of backups, restores and copied data folders. */
export const backupErrors = {
  NODE_DUPLICATE: refusal(
    375,
    'Another process is running as this node.',
    'Stop one of the two. To make a second cluster, use `ringset backup create` and `ringset restore --trial`.'
  ),
  NODE_COPIED: refusal(
    376,
    'The data folder is a copy of a node that is running elsewhere.',
    'To make a second cluster, use `ringset backup create` and `ringset restore --trial`. To move a node, stop it and copy its folder again.'
  ),
  BACKUP_INTERRUPTED: temporaryRefusal(
    377,
    'The backup was interrupted by a change of a leader, a restart or a timeout.',
    'Retry the command. `ringset doctor` shows problems of the cluster.'
  ),
  BACKUP_INCOMPLETE: refusal(
    378,
    'The folder does not contain a complete backup.',
    'Copy the whole folder again, or use another backup.'
  ),
  BACKUP_DAMAGED: refusal(
    379,
    'A file of the backup does not match its checksum.',
    'Use another copy of the backup, or an older backup.'
  ),
  BACKUP_LACKS_FILES: refusal(
    603,
    'Files of messages were missing in their store when the backup was made.',
    'Mount the store, or put the files back with `ringset restore BACKUP --stores-only`. If they are lost permanently, run `backup create` once with `--accept-loss`.'
  ),
  REPOSITORY_FAILED: refusal(
    760,
    'The folder or the bucket of the scheduled backups cannot be used.',
    'Check `backup.to` and its credentials. The earlier backups are unchanged.'
  ),
  BACKUP_KEY_MISSING: refusal(
    761,
    'The backup is encrypted, and no matching private key was given.',
    'Name the recovery key with `--recovery-key`. It is the file from `ringset deploy init` or `ringset backup keygen`.'
  ),
  TAKEOVER_REFUSED: refusal(
    601,
    'A store or the backup belongs to an unrelated cluster, or data would be missing.',
    'Check the stores in the configuration, and the backup. See docs/operate/backup.md.'
  ),
  FOLDER_NOT_EMPTY: refusal(
    380,
    'The folder already contains data.',
    'Choose a new folder. Backups and restores never overwrite data.'
  )
} as const satisfies Record<string, ErrorCodeEntry>
