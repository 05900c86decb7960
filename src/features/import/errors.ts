import { entry, refusal } from '@ringset/core/base/error-codes/error-code-entry.ts'

export const errors = {
  USER_ERASED: refusal(
    831,
    'The sender was erased.',
    'An import does not restore the messages of an erased user.'
  ),
  EXPORT_INVALID: {
    ...refusal(
      832,
      'The file is not a usable export.',
      'Download the export again, and pass the ZIP file unchanged.'
    ),
    isToolOnly: true
  },
  IMPORT_STOPPED: {
    ...entry(
      833,
      'unknown',
      false,
      'The import has stopped before its end.',
      'Remove the cause and retry the command, which continues where it has stopped.'
    ),
    isToolOnly: true
  },
  CONVERSATION_IN_USE: refusal(
    838,
    'People have used the conversation, so it takes no more history.',
    'Call `ImportConversation` again, and continue in the archived group that it returns.'
  ),
  IMPORT_INCOMPLETE: {
    ...entry(
      839,
      'unknown',
      false,
      'The import has ended, but a part of the history is missing.',
      'The report lists each part with its reason. Keep the export.'
    ),
    isToolOnly: true
  }
}
