import { collection } from '@ringset/protocol/records'
import { z } from 'zod'

export const smsRecords = {
  /** The SMS segments that one caller has sent, by day. */
  budget: collection({
    name: 'sms-budget',
    schema: z.number(),
    holds: 'internal',
    grantsAccess: false,
    erasure: 'kept',
    export: 'operational'
  })
}
