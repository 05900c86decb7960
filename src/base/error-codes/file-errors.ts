import { entry } from './error-code-entry.ts'

/** Errors of files. */
export const fileErrors = {
  FILE_NOT_FOUND: entry(
    550,
    'not-done',
    false,
    'The file does not exist, or the user may not read its message.',
    'A file is deleted with its message. Ask the sender for it again.'
  ),
  FILE_NOT_ATTACHABLE: entry(
    551,
    'not-done',
    false,
    'A file of the message is not an unused upload of its sender to this conversation.',
    'Upload the file again. Each upload serves one message.'
  ),
  FILE_TOO_LARGE: entry(
    552,
    'not-done',
    false,
    'The file is larger than `files.maxBytes`.',
    'Send a smaller file.'
  ),
  FILE_TYPE_REFUSED: entry(
    553,
    'not-done',
    false,
    'The cluster does not accept this type of file.',
    'Send a file of one of the types in `files.types`.'
  ),
  FILE_QUOTA_EXCEEDED: entry(
    554,
    'not-done',
    false,
    'The files of the user would exceed `files.bytesPerUser`.',
    'Recall messages with files, or ask the operator for a larger quota.'
  ),
  FILE_ALREADY_USED: entry(
    555,
    'not-done',
    false,
    'The file has its content already, or belongs to a message.',
    'Begin another upload, or recall the message.'
  ),
  TRANSFER_TOO_SLOW: entry(
    556,
    'not-done',
    true,
    'The upload or download was too slow.',
    'Try again with a faster connection.'
  ),
  FILE_UPLOADS_OFF: entry(
    559,
    'not-done',
    false,
    'The cluster accepts no files.',
    'An operator can allow them: `ringset config set files.enabled true`.'
  ),
  FILE_STORE_MISSING: entry(
    557,
    'not-done',
    false,
    'The cluster has no store for files.',
    'An operator can configure one in the section `files`.'
  ),
  NOT_IN_PRODUCTION: entry(
    600,
    'not-done',
    false,
    'The cluster is a trial restore or was replaced, so it changes no other system.',
    'Use the cluster that is in production. An operator can put this one into production with `ringset takeover`.'
  ),
  FILE_STORE_NOT_OWNED: entry(
    602,
    'not-done',
    false,
    'The store for files does not name this cluster as its owner.',
    'An operator must mount or configure the right store. `ringset takeover` shows how to use the present one.'
  ),
  FILE_STORE_FAILED: entry(
    558,
    'not-done',
    true,
    'The store for files is full or has failed.',
    'Try again later. An operator finds the reason with `ringset doctor`.'
  )
} as const
