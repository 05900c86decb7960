import * as z from 'zod'
import { collection } from './declaration.ts'

/** The collections that keep indexes usable while a set is down (ADR 113). */
export const indexRecords = {
  /** The user's copy of an index entry, keyed by the entry's collection, owner and key. */
  copy: collection({
    name: 'local-entry',
    schema: z.unknown(),
    holds: 'content',
    grantsAccess: false,
    erasure: 'owner',
    export: 'derived'
  }),
  /** Marks a copy whose index entry may be out of sync. `key` is the entry's stored key. */
  change: collection({
    name: 'index-change',
    schema: z.object({ owner: z.string(), key: z.string() }),
    holds: 'internal',
    grantsAccess: false,
    hasTasks: true,
    erasure: 'service',
    export: 'derived'
  })
}
