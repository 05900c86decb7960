import { refusal } from '@ringset/core/base/error-codes/error-code-entry.ts'

/** Errors of reminders and scheduled messages. No gateway sends them. */
export const errors = {
  SCHEDULED_NOT_FOUND: {
    ...refusal(
      961,
      'The user has no reminder or scheduled message with this id.',
      'List them again. The cluster remembers one that was sent or cancelled for a day.'
    ),
    routeStatus: 404,
    apiStatus: 404
  },
  ALREADY_SENT: {
    ...refusal(
      962,
      'The reminder or scheduled message has already been sent.',
      'Edit or recall the message instead.'
    ),
    routeStatus: 409
  },
  SCHEDULE_MISSED: refusal(
    963,
    'The scheduled message could not be sent within a day after its time.',
    'Give it a new time, or cancel it.'
  ),
  SCHEDULE_RESTORED: refusal(
    964,
    'The scheduled message is from a backup or a recovered set, and may have been sent, changed or cancelled since.',
    'Change it to confirm it, or cancel it.'
  ),
  SCHEDULE_SIGNED_OUT: refusal(
    1012,
    'The message was scheduled on a device that has been signed out since.',
    'Change it to confirm it, or cancel it.'
  )
}
