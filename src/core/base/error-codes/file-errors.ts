import { refusal, temporaryRefusal } from './error-code-entry.ts'

/** File errors. */
export const fileErrors = {
  FILE_NOT_FOUND: refusal(
    550,
    'The file does not exist, or the user may not read its message.',
    'A file is deleted with its message. Ask the sender for it again.'
  ),
  FILE_NOT_ATTACHABLE: refusal(
    551,
    'A file of the message is not an unused upload of its sender to this conversation.',
    'Upload the file again. Each upload serves one message.'
  ),
  FILE_TOO_LARGE: refusal(552, 'The file is larger than `files.maxBytes`.', 'Send a smaller file.'),
  FILE_TYPE_REFUSED: refusal(
    553,
    'The cluster does not accept this type of file.',
    'Send a file of one of the types in `files.types`.'
  ),
  FILE_QUOTA_EXCEEDED: refusal(
    554,
    'The files of the user would exceed `files.bytesPerUser`.',
    'Recall messages with files, or ask the operator for a larger quota.'
  ),
  FILE_ALREADY_USED: refusal(
    555,
    'The file has its content already, or belongs to a message.',
    'Begin another upload, or recall the message.'
  ),
  TRANSFER_TOO_SLOW: temporaryRefusal(
    556,
    'The upload or download was too slow.',
    'Try again with a faster connection.'
  ),
  FILE_UPLOADS_OFF: refusal(
    559,
    'The cluster accepts no files.',
    'An operator can allow them: `ringset config set files.enabled true`.'
  ),
  FILE_STORE_MISSING: refusal(
    557,
    'The cluster has no store for files.',
    'An operator can configure one in the section `files`.'
  ),
  NOT_IN_PRODUCTION: refusal(
    600,
    'The cluster is a trial restore or was replaced, so it changes no other system.',
    'Use the cluster that is in production. A replaced cluster returns to production with `ringset restore --stores-only`.'
  ),
  FILE_STORE_NOT_OWNED: refusal(
    602,
    'The store for files does not name this cluster as its owner.',
    'An operator must mount or configure the right store. `ringset restore --stores-only` shows how to use the present one.'
  ),
  FILE_STORE_FAILED: temporaryRefusal(
    558,
    'The store for files is full or has failed.',
    'Try again later. An operator finds the reason with `ringset doctor`.'
  )
} as const
