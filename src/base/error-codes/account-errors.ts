import { refusal } from './error-code-entry.ts'

/** Sign-in errors returned to users. */
export const accountErrors = {
  INVITATION_INVALID: refusal(
    510,
    'The link was already used, has expired, or was replaced by a newer one.',
    'Sign in with your password, or ask an administrator for a new link.'
  ),
  UID_RETIRED: refusal(
    795,
    'The uid belongs to an erased user or a deleted bot, and is never reused.',
    "Use a different uid. Inviting the erased account's user name again creates a new uid."
  ),
  ACCOUNT_EXISTS: refusal(
    515,
    'An account with this name already exists.',
    'Choose another name, or use the existing account.'
  ),
  PASSWORD_WEAK: refusal(
    511,
    'The password is too short or too easy to guess.',
    'Choose a longer password, such as a phrase of several words.'
  ),
  SECOND_FACTOR_REQUIRED: refusal(
    680,
    'The account requires a second factor.',
    'Call `SecondFactor` with the ticket to finish signing in.'
  ),
  SECOND_FACTOR_REFUSED: refusal(
    681,
    'The code or passkey is incorrect or has already been used.',
    'Try the next code.'
  ),
  CODES_PAUSED: refusal(
    682,
    'Too many incorrect codes were entered.',
    'Wait, or use a passkey or a recovery code.'
  ),
  TICKET_EXPIRED: refusal(683, 'The ticket has expired.', 'Enter the password again.'),
  NOT_ADMITTED: refusal(
    512,
    'Your identity provider account is not allowed to use this service.',
    'Ask an administrator for access.'
  )
} as const
