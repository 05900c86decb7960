import { refusal } from '@ringset/base'

/** The error codes for reminders and scheduled messages. No gateway sends them. */
export const errors = {
  SCHEDULED_NOT_FOUND: {
    ...refusal(
      961,
      'The user has no reminder or scheduled message with this id.',
      'List the items again to check the id. Sent and cancelled items are kept for one day.'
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
    'The message could not be sent within a day of its scheduled time.',
    'Reschedule or cancel the message.'
  ),
  SCHEDULE_RESTORED: refusal(
    964,
    'The scheduled message was restored from a backup or a recovered set, and may have been sent, changed or cancelled since.',
    'Edit the message to confirm it, or cancel it.'
  ),
  SCHEDULE_SIGNED_OUT: refusal(
    1012,
    'The message was scheduled on a device that has since been signed out, or with a leaked API key.',
    'Edit the message to confirm it, or cancel it.'
  )
}
