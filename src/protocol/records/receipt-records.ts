import * as z from 'zod'
import { collection } from './declaration.ts'

/**
 * The number of a user's or bot's unexpired receipts.
 * @limit Server API: unexpired receipts of calls with a key, per user or bot → `TOO_MANY_KEYS`,
 * except for a revocation
 */
const receiptsOfUser = 100_000

const rules = {
  schema: z.object({
    /** The attempt that is presumed to be running, and until when. */
    claim: z.object({ attempt: z.number(), untilMs: z.number() }).optional(),
    /** Encrypted: the request's hash and the answer. A long one continues in further records. */
    sealed: z.string()
  }),
  holds: 'copies',
  grantsAccess: false,
  erasure: 'service',
  export: 'operational'
} as const

/** What calls with an `Idempotency-Key` have done: see services/api/receipts.ts. All expire. */
export const receiptRecords = {
  /** Only their rate limits bound the calls of API keys and operators. */
  ofBackEnd: collection({ name: 'receipt', ...rules }),
  ofUser: collection({ name: 'user-receipt', ...rules, quota: receiptsOfUser })
}
