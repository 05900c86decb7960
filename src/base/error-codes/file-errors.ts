import { causedBy, refusal, temporaryRefusal } from './error-code-entry.ts'

/** File errors. */
export const fileErrors = {
  FILE_NOT_FOUND: refusal(
    550,
    'The file does not exist, or the user is not allowed to read the message it is attached to.',
    'Attachments are deleted along with their message. Ask the sender to resend the file.'
  ),
  FILE_NOT_ATTACHABLE: refusal(
    551,
    'An attachment is already in use, or was not uploaded to this conversation by the sender.',
    'Upload the file again. Each upload can be attached to only one message.'
  ),
  FILE_TOO_LARGE: refusal(552, 'The file is larger than `files.maxBytes`.', 'Send a smaller file.'),
  FILE_TYPE_REFUSED: refusal(
    553,
    'The cluster does not accept this type of file.',
    'Use one of the file types listed in `files.types`.'
  ),
  FILE_QUOTA_EXCEEDED: refusal(
    554,
    "The upload would exceed the user's file quota (`files.bytesPerUser`).",
    'Recall messages with attachments, or ask the operator for a larger quota.'
  ),
  FILE_ALREADY_USED: refusal(
    555,
    'The file has already been uploaded or attached to a message.',
    'Start a new upload, or recall the message.'
  ),
  TRANSFER_TOO_SLOW: causedBy(
    'caller',
    temporaryRefusal(
      556,
      'The upload or download was too slow.',
      'Try again with a faster connection.'
    )
  ),
  FILE_UPLOADS_OFF: refusal(
    559,
    'File uploads are disabled on this cluster.',
    'An operator can enable them with `ringset config set files.enabled true`.'
  ),
  FILE_STORE_MISSING: refusal(
    557,
    'No file store is configured.',
    'An operator can configure one in the `files` section.'
  ),
  NOT_IN_PRODUCTION: refusal(
    600,
    'The cluster is a trial restore or has been replaced, so it cannot write to external systems.',
    'Use the production cluster. To return a replaced cluster to production, run `ringset restore --stores-only`.'
  ),
  FILE_STORE_NOT_OWNED: causedBy(
    'file-store',
    refusal(
      602,
      'The file store is not owned by this cluster.',
      'An operator must mount or configure the correct store. `ringset restore --stores-only` shows how to take over the current one.'
    )
  ),
  FILE_STORE_FAILED: causedBy(
    'file-store',
    temporaryRefusal(
      558,
      'The file store is full or unavailable.',
      'Try again later. An operator can diagnose the problem with `ringset doctor`.'
    )
  )
} as const
