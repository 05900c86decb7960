import {
  type Account,
  accountRecords,
  credentialsOf,
  type UserRole,
  userRoles,
  voidLink
} from '@ringset/core/protocol/records/account-records.ts'
import { pushRecords } from '@ringset/core/protocol/records/device-records.ts'
import { teamRecords } from '@ringset/core/protocol/records/team-records.ts'
import { type Comparison, type Ending, recordStep } from './comparison.ts'
import type { Found } from './set-state.ts'

const isLower = (a: UserRole, b: UserRole): boolean => userRoles.indexOf(a) < userRoles.indexOf(b)

/**
 * Whether only the present account has changed, as it may in a trial, by the times of the changes
 * on both sides. `--until` omits no change of an account: a late one is often the operator's
 * response to the intruder, and to repeat it costs only a link.
 */
function isOwnChange(ownMs: readonly number[] = [], newerMs: readonly number[] = []): boolean {
  return newerMs.every(atMs => ownMs.includes(atMs)) && ownMs.some(atMs => !newerMs.includes(atMs))
}

/**
 * Deletes a password. The newer one is never copied, because an intruder may have chosen it.
 * @param newer if its second factors differ, those of the account are deleted too.
 */
export function lockedAccount(uid: string, account: Account, newer = account): Ending {
  const factorsOf = (state: Account): string => credentialsOf({ ...state, passwordHash: undefined })
  const withFactors = account.factorSecrets !== undefined && factorsOf(account) !== factorsOf(newer)
  return {
    action: `delete the password${withFactors ? ' and the second factors' : ''} of`,
    subject: uid,
    steps: [
      { type: 'lockAccount', name: uid, withFactors, changesMs: newer.credentialChangesMs ?? [] }
    ]
  }
}

export function* loweredRole(
  uid: string,
  account: Account,
  newer: Pick<Account, 'role' | 'roleChangesMs'>
): Generator<Ending> {
  const { role, roleChangesMs } = newer
  if (!isLower(role, account.role) || isOwnChange(account.roleChangesMs, roleChangesMs)) return
  const steps = [
    recordStep(accountRecords.account, { owner: uid, key: '' }, { role, roleChangesMs })
  ]
  yield { action: `take the role ${account.role} from`, subject: uid, steps }
}

/** Ends the unused invitation or reset link of an account, if it has one. */
export function* voidedLink(comparison: Comparison, found: Found<Account>): Generator<Ending> {
  const { link } = found.value
  if (link === undefined || link.hash === voidLink.hash) return
  if (comparison.isOwn(link.createdAtMs ?? 0)) return
  const steps = [recordStep(accountRecords.account, found, { link: { ...link, ...voidLink } })]
  yield { action: voidLinkAction, subject: found.owner, steps }
}

export const voidLinkAction = 'void the invitation or reset link of'

export const revokedTeamLink = (found: Found<unknown>): Ending => ({
  action: 'revoke the team link',
  subject: found.key,
  steps: [recordStep(teamRecords.link, found)]
})

/** Passwords, factors, roles and links of accounts that a newer state has replaced. */
export function* endedAccounts(comparison: Comparison): Generator<Ending> {
  for (const found of comparison.pairs(accountRecords.account)) {
    const { owner: uid, value: account, newer } = found
    // Otherwise the account was created here or erased there. `endedUsers` finds the erasure.
    if (newer?.createdAtMs !== account.createdAtMs) continue
    yield* loweredRole(uid, account, newer)
    if (account.link?.hash !== newer.link?.hash) yield* voidedLink(comparison, found)
    const { passwordHash, factorSecrets } = account
    const recovery = factorSecrets?.recovery.filter(hash =>
      newer.factorSecrets?.recovery.includes(hash)
    )
    if (
      factorSecrets?.epoch === newer.factorSecrets?.epoch &&
      recovery?.length !== factorSecrets?.recovery.length
    ) {
      const steps = [
        recordStep(accountRecords.account, found, { factorSecrets: { ...factorSecrets, recovery } })
      ]
      yield { action: 'void used or replaced recovery codes of', subject: uid, steps }
    }
    if (
      (passwordHash ?? factorSecrets) === undefined ||
      credentialsOf(account) === credentialsOf(newer)
    )
      continue
    const [ownMs = [], newerMs = []] = [account.credentialChangesMs, newer.credentialChangesMs]
    // The opening of a side branch deletes a password for a change that the closed data has.
    const isKnown = comparison.hasSideBranch && newerMs.every(atMs => ownMs.includes(atMs))
    if (!isKnown && !isOwnChange(ownMs, newerMs)) yield lockedAccount(uid, account, newer)
  }
}

/** What has ended within sign-ins that continue. */
export function* endedOnDevices(comparison: Comparison): Generator<Ending> {
  for (const found of comparison.pairs(accountRecords.signIn)) {
    const { owner, value, newer } = found
    if (newer === undefined || newer.lastUsedAtMs === 0) continue
    const fields = {
      ...((newer.used?.step ?? 0) > (value.used?.step ?? 0) && { used: newer.used }),
      // An identity provider accepts only its last refresh token.
      ...(newer.proof !== value.proof &&
        newer.lastUsedAtMs > value.lastUsedAtMs && { proof: newer.proof }),
      ...(isLower(newer.role, value.role) && { role: newer.role }),
      ...(newer.isRoleWithdrawn && !value.isRoleWithdrawn && { isRoleWithdrawn: true })
    }
    if (Object.keys(fields).length === 0) continue
    const action = 'void the renewal secrets that were replaced on devices of'
    yield { action, subject: owner, steps: [recordStep(accountRecords.signIn, found, fields)] }
  }
  for (const found of comparison.closedRecords(accountRecords.ticket)) {
    yield {
      action: 'cancel an unfinished sign-in of',
      subject: found.owner,
      steps: [recordStep(accountRecords.ticket, found)]
    }
  }
  for (const found of comparison.pairs(pushRecords.device)) {
    if (found.newer?.address === found.value.address || comparison.isOwn(found.value.signInId))
      continue
    yield {
      action: 'end a push subscription of',
      subject: found.owner,
      steps: [recordStep(pushRecords.device, found)]
    }
  }
}

/** Team links that a newer state has revoked or used. */
export function* endedTeamLinks(comparison: Comparison): Generator<Ending> {
  for (const found of comparison.pairs(teamRecords.link)) {
    const { key, value, newer } = found
    if (newer === undefined) yield revokedTeamLink(found)
    else if (newer.used > value.used) {
      const steps = [recordStep(teamRecords.link, found, { used: newer.used })]
      yield { action: 'count the later uses of the team link', subject: key, steps }
    }
  }
}
