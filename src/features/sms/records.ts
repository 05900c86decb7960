import { collection } from '@ringset/core/protocol/records/declaration.ts'
import { z } from 'zod'

export const smsRecords = {
  /** By day: the parts of text messages that one caller has sent. */
  budget: collection({
    name: 'sms-budget',
    schema: z.number(),
    erasure: 'kept',
    export: 'operational'
  })
}
