import { causedBy, refusal, temporaryRefusal } from './error-code-entry.ts'

/** Profile, directory and tenant errors. */
export const directoryErrors = {
  OUTSIDE_TENANT: refusal(
    458,
    "The request refers to a user, group or room outside the caller's tenant.",
    "Use only names that start with the tenant's prefix."
  ),
  TENANT_SUSPENDED: causedBy(
    'caller',
    temporaryRefusal(
      793,
      'The operator has suspended this tenant.',
      'Contact the operator. Credentials work again after `ringset tenant resume`.'
    )
  ),
  BANNED_BY_OPERATOR: refusal(
    794,
    'The operator has banned this user, so a tenant API key cannot lift the ban or act as the user.',
    'Contact the operator.'
  ),
  USER_UNKNOWN: refusal(
    530,
    'No user has this uid or handle.',
    'Check the spelling. Users appear in the directory after their first sign-in.'
  ),
  USER_DEACTIVATED: refusal(
    791,
    'The user is deactivated.',
    'An administrator can reactivate the user.'
  ),
  BAD_PROFILE: refusal(
    531,
    'The name, handle, status or picture is not allowed.',
    'See the error message for the reason.'
  ),
  HANDLE_TAKEN: refusal(
    532,
    'This handle, or one that looks like it, is already taken.',
    'Choose another handle.'
  ),
  DIRECTORY_SEARCH_OFF: refusal(
    533,
    'People search is disabled.',
    'Use the uid. Operators can allow `find` in `permissions.default`, and enable `directory.search`.'
  )
} as const
