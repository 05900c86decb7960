import { RingsetError, reasonOf } from '@ringset/core/base/errors.ts'
import { smsScope } from '@ringset/core/protocol/table/api-keys.ts'
import { mustBeProduction } from '@ringset/core/protocol/table/lineage.ts'
import type { MailedLink } from '../../foundation/accounts/link-mail.ts'
import type { Call, Methods } from '../method.ts'

/** The audit log has only the beginning and the end of a number. */
export const maskedNumber = (to: string): string => `${to.slice(0, 4)}…${to.slice(-2)}`

/** Checks the caller and the number, and returns the function that sends. */
function senderTo({ caller, sms, table }: Call, to: string) {
  if (!caller.hasScope(smsScope))
    throw new RingsetError('SCOPE_MISSING', `an SMS needs the scope ${smsScope}`)
  sms.checkRecipient(to)
  mustBeProduction(table().table)
  const payer = `${caller.tenant?.prefix ?? ''}#sms/${caller.key?.name ?? ''}`
  return (text: string) => sms.send(payer, to, text)
}

/** Call it before the account changes. The result sends an invitation, and never rejects. */
export function invitationTexter(call: Call, phone: string | undefined) {
  const send = phone === undefined ? undefined : senderTo(call, phone)
  const page = call.config.entry.publicUrl?.replace(/\/+$/, '')
  if (send && !page) throw new RingsetError('BAD_REQUEST', 'a link needs `entry.publicUrl`')
  return async <Link extends Pick<MailedLink, 'code'>>(link: Link) => ({
    ...link,
    ...(await send?.(`You are invited: ${page}/#invitation=${link.code}`).then(
      () => ({ texted: true }),
      error => ({ texted: false, smsError: reasonOf(error).slice(0, 200) })
    ))
  })
}

export const smsMethods = {
  sendSms: {
    audit: { of: 'people', title: ({ to }) => `Send an SMS to ${maskedNumber(to)}` },
    names: () => [],
    run: async ({ to, text }, call) => await senderTo(call, to)(text)
  }
} satisfies Partial<Methods>
