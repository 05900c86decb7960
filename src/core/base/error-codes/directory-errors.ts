import { refusal, temporaryRefusal } from './error-code-entry.ts'

/** Profile, directory and tenant errors. */
export const directoryErrors = {
  OUTSIDE_TENANT: refusal(
    458,
    'The request names a user, group or room outside the tenant of the API key or of the user.',
    'Use only names with the prefix of the tenant.'
  ),
  TENANT_SUSPENDED: temporaryRefusal(
    793,
    'The operator has suspended this tenant.',
    'Contact the operator. Credentials work again after `ringset tenant resume`.'
  ),
  BANNED_BY_OPERATOR: refusal(
    794,
    'The operator has banned this user, so the key of a tenant cannot lift the ban or act as the user.',
    'Contact the operator.'
  ),
  USER_UNKNOWN: refusal(
    530,
    'No user has this uid or handle.',
    'Check the spelling. A user is known after the first sign-in.'
  ),
  USER_DEACTIVATED: refusal(
    791,
    'The user is deactivated.',
    'An administrator can reactivate the user.'
  ),
  BAD_PROFILE: refusal(
    531,
    'The name, handle, status or picture is not allowed.',
    'The message says why.'
  ),
  HANDLE_TAKEN: refusal(
    532,
    'Another user has this handle, or one that looks like it.',
    'Choose another handle.'
  ),
  DIRECTORY_SEARCH_OFF: refusal(
    533,
    'The search for people is switched off.',
    'Use the exact handle. Operators set `directory.search`.'
  )
} as const
