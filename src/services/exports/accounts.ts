/** Accounts and the user directory. */

export { accountService } from '../foundation/accounts/account-service.ts'
export { Accounts, accountNameOrUid } from '../foundation/accounts/accounts.ts'
export { mailAddressOf } from '../foundation/accounts/link-mail.ts'
export { userOfAddress } from '../foundation/accounts/verified-addresses.ts'
export { Directory } from '../foundation/directory/directory.ts'
export { directoryService } from '../foundation/directory/directory-service.ts'
export { checkedName, checkedStatus, nameFrom } from '../foundation/directory/names.ts'
export { termEraOf } from '../foundation/directory/term-migration.ts'
