import { maskedNumber } from '@ringset/control/config'
import { mustBeProduction } from '@ringset/routing-table'
import { smsScope } from '@ringset/routing-table/access'
import { type ApiExtension, type Call, requireScope } from '@ringset/services/api'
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
      callers: [],
      reveals: 'anything',
      names: { to: 'text' },
      retry: 'once',
      paging: 'none',
      example: { needs: 'an SMS provider', request: ({ text }) => ({ to: '+12025550100', text }) },
      audit: { of: 'people', title: ({ to }) => `Send an SMS to ${maskedNumber(to)}` },
      run: async ({ to, text }, call, sms) => await senderTo(to, call, sms)(text)
    }
  }
}
