import { maskedNumber } from '@ringset/control/config/schema/phone-numbers.ts'
import { smsScope } from '@ringset/routing-table/api-keys.ts'
import { mustBeProduction } from '@ringset/routing-table/lineage.ts'
import { type ApiExtension, type Call, requireScope } from '@ringset/services/api/method.ts'
import { SmsGateway } from './sms-gateway.ts'

/** Checks the caller and the number, and returns the function that sends. */
function senderTo(to: string, call: Call, sms: SmsGateway) {
  const { caller, table } = call
  requireScope(call, smsScope, 'sending an SMS')
  sms.checkRecipient(to)
  mustBeProduction(table().table)
  const payer = `${caller.tenant?.prefix ?? ''}#sms/${caller.key?.name ?? ''}`
  return (text: string) => sms.send(payer, to, text)
}

export const smsApi: ApiExtension<SmsGateway> = {
  open: ({ config, records, clock }) => new SmsGateway(config, records, clock.wallMs),
  textSender: senderTo,
  methods: {
    sendSms: {
      audit: { of: 'people', title: ({ to }) => `Send an SMS to ${maskedNumber(to)}` },
      names: () => [],
      run: async ({ to, text }, call, sms) => await senderTo(to, call, sms)(text)
    }
  }
}
