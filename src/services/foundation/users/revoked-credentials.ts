import {
  type AccessChange,
  type Account,
  accountRecords,
  type CollectionFormat,
  pushRecords,
  voidLink
} from '@ringset/protocol/records'
import {
  collections,
  permissionsIn,
  type RecordFields,
  subjectOfSecret
} from '@ringset/protocol/server'
import { newAccountId } from '../accounts/accounts.ts'
import type { ServiceContext } from '../context/context.ts'

/** Deletes a revoked secret, if its record still has it. The secret that replaced it is lost. */
export async function revokeCredential(
  { name: owner, subject, place }: AccessChange,
  { records, accounts }: ServiceContext
): Promise<void> {
  const declared = collections.find(({ name }) => name === place?.collection)
  if (place === undefined || declared === undefined) return
  const { key, path } = place
  const holdsSecret = (value: RecordFields): boolean =>
    permissionsIn({ ...place, owner }, value).some(held => held.subject === subject)
  if (declared !== accountRecords.account) {
    const { deletes } = declared.credentials?.[path] ?? {}
    await records
      .collection(declared as CollectionFormat<RecordFields>)
      .update(owner, key, value => {
        if (!holdsSecret(value)) return value
        if (deletes === 'record') return undefined
        return { ...value, [path.split('.')[0]!]: deletes === 'text' ? '' : undefined }
      })
    return
  }
  const isKept = (secret: unknown): boolean => subjectOfSecret(place, secret) !== subject
  await records.collection(accountRecords.account).update(owner, key, async before => {
    if (before === undefined || !holdsSecret(before)) return before
    const after = withoutSecret(before, path, isKept)
    if (after.id === before.id) return after
    // A new id invalidates all sign-ins, but a push subscription records only the time of its
    // sign-in.
    const subscriptions = records.collection(pushRecords.device)
    for await (const { key } of subscriptions.all(owner)) await subscriptions.delete(owner, key)
    for (const factor of before.factors ?? []) {
      if (!isKept(factor)) await accounts.passkeys.delete(owner, factor.id)
    }
    return after
  })
}

function withoutSecret(
  account: Account,
  path: string,
  isKept: (secret: unknown) => boolean
): Account {
  const { link, factorSecrets: secrets } = account
  if (path === 'link.hash') return { ...account, link: { ...link!, ...voidLink } }
  if (path === 'factorSecrets.recovery') {
    return {
      ...account,
      factorSecrets: { ...secrets!, recovery: secrets!.recovery.filter(isKept) }
    }
  }
  if (path !== 'factors') return withoutPassword(account)
  const factors = account.factors!.filter(isKept)
  // If no factor remains, remove the password too. Otherwise it alone would admit the user, which
  // this history never allowed.
  if (factors.length === 0)
    return withoutPassword({ ...account, factors, factorSecrets: undefined })
  const totp = factors.some(({ kind }) => kind === 'totp') ? secrets!.totp : undefined
  return { ...account, id: newAccountId(), factors, factorSecrets: { ...secrets!, totp } }
}

/** Removes the password. The user then needs a new link to choose another. */
function withoutPassword({ passwordHash, ...account }: Account): Account {
  const isReset = passwordHash !== undefined || account.link?.isReset === true
  return { ...(account as Account), id: newAccountId(), link: { ...voidLink, isReset } }
}
