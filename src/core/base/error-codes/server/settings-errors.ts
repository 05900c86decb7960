import { type ErrorCodeEntry, refusal, temporaryRefusal } from '../error-code-entry.ts'

/** Errors related to cluster-wide settings. */
export const settingsErrors = {
  SETTING_INVALID: refusal(
    405,
    'A cluster-wide setting is unknown, or its value is not allowed.',
    'Nothing was changed. `ringset config get` lists the settings, and `ringset config explain FIELD` the allowed values.'
  ),
  SETTINGS_VERSION_UNKNOWN: refusal(
    406,
    'The history of the settings does not have that version.',
    '`ringset config history` lists the versions.'
  ),
  DELETION_UNCONFIRMED: refusal(
    621,
    'The change would delete data.',
    'Nothing was changed. If you want that, rerun the command with `--yes`. A duration without a unit is in milliseconds.'
  ),
  SETTINGS_CHANGED: temporaryRefusal(
    407,
    'Another change of the settings came first.',
    'Retry the command.'
  )
} as const satisfies Record<string, ErrorCodeEntry>
