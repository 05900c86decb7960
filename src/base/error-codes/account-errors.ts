import { entry } from './error-code-entry.ts'

/** Errors of sign-in that users get. */
export const accountErrors = {
  INVITATION_INVALID: entry(
    510,
    'not-done',
    false,
    'The link was already used, has expired, or was replaced by a newer one.',
    'Sign in with your password, or ask an administrator for a new link.'
  ),
  ACCOUNT_EXISTS: entry(
    515,
    'not-done',
    false,
    'An account with this name exists.',
    'Choose another name, or reset its password.'
  ),
  PASSWORD_WEAK: entry(
    511,
    'not-done',
    false,
    'The password is too short or too easy to guess.',
    'Choose a longer one, such as several words.'
  ),
  SECOND_FACTOR_REQUIRED: entry(
    680,
    'not-done',
    false,
    'The account needs a second factor.',
    'Continue with `SecondFactor` and the ticket.'
  ),
  SECOND_FACTOR_REFUSED: entry(
    681,
    'not-done',
    false,
    'The code or passkey is wrong or was used.',
    'Try the next code.'
  ),
  CODES_PAUSED: entry(
    682,
    'not-done',
    false,
    'Too many codes were wrong.',
    'Wait, or use a passkey or a recovery code.'
  ),
  TICKET_EXPIRED: entry(
    683,
    'not-done',
    false,
    'The ticket has expired.',
    'Enter the password again.'
  ),
  NOT_ADMITTED: entry(
    512,
    'not-done',
    false,
    'Your account at the identity provider may not use this service.',
    'Ask an administrator for access.'
  )
} as const
