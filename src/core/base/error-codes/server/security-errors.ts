import { refusal } from '../error-code-entry.ts'

/** Errors about certificates, the cluster secret and accounts. */
export const securityErrors = {
  SECRET_MISSING: refusal(
    360,
    'A file with the cluster secret, a credential or the certificate authority is missing or cannot be read.',
    'Copy it from the folder in which the cluster was created, and check its owner. Only for a new cluster: `ringset deploy pki init`.'
  ),
  BAD_CREDENTIAL: refusal(
    361,
    'The credential is malformed, has expired, or belongs to another node.',
    'Inspect it with `ringset deploy pki show FILE`. Get a new one with `ringset deploy pki issue` or `ringset deploy pki renew`.'
  ),
  ROTATION_OUT_OF_ORDER: refusal(
    362,
    'This step of replacing the certificate authority or the cluster secret is not safe yet.',
    'The steps are `begin`, `switch` and `finish`. Copy the changed files to all machines after each one. `ringset deploy pki show` names the next step.'
  ),
  ACCOUNT_NOT_FOUND: refusal(
    516,
    'There is no built-in account with this name.',
    '`ringset user list` shows the accounts, and `ringset user invite NAME` creates one.'
  )
} as const
