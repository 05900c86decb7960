import { accountRecords, keyIn, recordFields, revokedLink } from '@ringset/protocol/records'
import { noAccountId } from '@ringset/routing-table/access'
import type { RecordOwner, Records } from '#conversation/records/state/records.ts'
import type { RowReader } from '#kernel/state/rows/row-table.ts'

const accountKey = keyIn(accountRecords.account)

/** Returns a local user's account id, or `noAccountId`. */
export function accountIdOf(records: Records, rows: RowReader, user: RecordOwner): string {
  const stored = records.get(rows, user, accountKey)
  return (stored && recordFields(accountRecords.account, stored.value)?.id) ?? noAccountId
}

/** Returns a local user's role in the console, as the account has it. */
export function roleOf(records: Records, rows: RowReader, user: RecordOwner): string {
  const stored = records.get(rows, user, accountKey)
  return (stored && recordFields(accountRecords.account, stored.value)?.role) ?? 'none'
}

/** The state of a local user's invitation. Undefined if there is none, or it was accepted. */
export function invitationOf(
  records: Records,
  rows: RowReader,
  user: RecordOwner
): 'pending' | 'revoked' | undefined {
  const stored = records.get(rows, user, accountKey)
  const link = stored && recordFields(accountRecords.account, stored.value)?.link
  if (link?.isReset !== false) return undefined
  return link.hash === revokedLink.hash ? 'revoked' : 'pending'
}
