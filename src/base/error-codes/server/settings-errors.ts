import { causedBy, type ErrorCodeEntry, refusal, temporaryRefusal } from '../error-code-entry.ts'

/** Errors related to cluster-wide settings. */
export const settingsErrors = {
  SETTING_INVALID: refusal(
    405,
    'A cluster-wide setting is unknown, or its value is not allowed.',
    'Nothing was changed. `ringset config get` lists the settings, and `ringset config explain FIELD` shows the allowed values.'
  ),
  SETTINGS_VERSION_UNKNOWN: refusal(
    406,
    'That version is not in the settings history.',
    '`ringset config history` lists the versions.'
  ),
  DELETION_UNCONFIRMED: refusal(
    621,
    'The change would delete data.',
    'Nothing was changed. To proceed, rerun the command with `--yes`. A duration without a unit is in milliseconds.'
  ),
  SETTINGS_CHANGED: causedBy(
    'caller',
    temporaryRefusal(
      407,
      'The settings were changed concurrently by another request.',
      'Retry the command.'
    )
  )
} as const satisfies Record<string, ErrorCodeEntry>
