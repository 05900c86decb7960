import { refusal } from '../error-code-entry.ts'

/** Errors about certificates, the cluster secret and accounts. */
export const securityErrors = {
  SECRET_MISSING: refusal(
    360,
    'A cluster secret, credential or certificate authority file is missing or unreadable.',
    'Copy it from the directory where the cluster was created, and check its owner. If this is a new cluster, run `ringset deploy pki init`.'
  ),
  BAD_CREDENTIAL: refusal(
    361,
    'The credential is malformed, has expired, or belongs to another node.',
    'Inspect it with `ringset deploy pki show FILE`. Get a new one with `ringset deploy pki issue` or `ringset deploy pki renew`.'
  ),
  ROTATION_OUT_OF_ORDER: refusal(
    362,
    'It is not yet safe to run this step of the certificate authority or cluster secret rotation.',
    'The steps are `begin`, `switch` and `finish`. Copy the changed files to all machines after each one. `ringset deploy pki show` prints the next step.'
  ),
  ACCOUNT_NOT_FOUND: refusal(
    516,
    'There is no built-in account with this name.',
    '`ringset user list` shows the accounts, and `ringset user invite NAME` creates one.'
  )
} as const
