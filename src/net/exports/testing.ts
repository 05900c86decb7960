/** What only other packages' unit tests need. */

export type { ClientLimits } from '../clients/client-limits.ts'
export { verifyToken } from '../clients/token.ts'
export { issuerOf } from '../tls/credential.ts'
