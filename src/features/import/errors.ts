import { entry, refusal } from '@ringset/base'

export const errors = {
  USER_ERASED: refusal(
    831,
    'The sender was erased.',
    'An import does not restore the messages of an erased user.'
  ),
  EXPORT_INVALID: {
    ...refusal(
      832,
      'The file is not a valid export.',
      'Download the export again, and pass the ZIP file unchanged.'
    ),
    isToolOnly: true
  },
  IMPORT_STOPPED: {
    ...entry(
      833,
      'unknown',
      false,
      'The import stopped before it was complete.',
      'Fix the problem and rerun the command; the import resumes where it left off.'
    ),
    isToolOnly: true
  },
  CONVERSATION_IN_USE: refusal(
    838,
    'History cannot be imported into a conversation that is already in use.',
    'Call `ImportConversation` again, and continue in the archived group that it returns.'
  ),
  TIME_ADJUSTED: refusal(
    837,
    'An imported message was stored with another time, because its own was in the future or before that of the previous message.',
    'Give the messages positions in the order of their times.'
  ),
  IMPORT_INCOMPLETE: {
    ...entry(
      839,
      'unknown',
      false,
      'The import finished, but some history is missing.',
      'See the report for what is missing and why. Keep the export file.'
    ),
    isToolOnly: true
  }
}
