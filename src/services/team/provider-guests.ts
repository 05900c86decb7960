import { isFinalRefusal, RingsetError } from '@ringset/base'
import { accountUid } from '@ringset/base/input'
import { userNameOf } from '@ringset/protocol'
import {
  notAdmitted,
  type ProviderUser,
  restrictsMembers
} from '../foundation/accounts/oidc-provider.ts'
import type { ServiceContext } from '../foundation/context/context.ts'
import { Guests } from '../foundation/users/guests.ts'
import { currentUid, isBanned } from '../foundation/users/retired-uids.ts'

/**
 * The uid under which the invitation of an e-mail address is stored, in the tenant of the
 * provider's users. Undefined if the address cannot be invited.
 */
export function invitedUid(
  { config, directory }: ServiceContext,
  address: string
): string | undefined {
  // Require an ASCII local part, because `accountUid` would map some other letters to ASCII and so
  // merge different mailboxes.
  if (!/^[!-~]+@[^@]+$/.test(address)) return undefined
  return accountUid(directory.prefixOf(config.entry.oidc.uidPrefix) + address)
}

/**
 * Makes a user of the identity provider a guest if an invitation or a claim says so, and refuses a
 * user who is neither a guest nor a member. It runs before the user gets a token or joins a default
 * group. Rejects with NOT_ADMITTED and BANNED, and with router errors: an invited guest must not
 * become a member during an outage.
 */
export async function applyGuestRole(context: ServiceContext, user: ProviderUser): Promise<void> {
  const { uid, claims, statedAddress = '' } = user
  const guests = new Guests(context)
  const isNew = (await context.accounts.get(uid)) === undefined
  const invitedName = isNew ? invitedUid(context, statedAddress) : undefined
  const address = invitedName && (await currentUid(context, invitedName))
  // A deactivation, an expiry and a running erasure are bans too.
  if (address && (await isBanned(context, address))) throw new RingsetError('BANNED')
  const invitation = address ? await guests.invitationOf(address) : undefined
  // Neither an erased user nor an erased invitee gets a new account just by signing in.
  const wasErased =
    uid !== userNameOf(uid) || (address !== invitedName && user.membership !== 'member')
  const isReturning = isNew && wasErased && !(await guests.has(uid))
  if (isReturning && invitation === undefined) throw new RingsetError('BANNED')
  if (invitation && (await guests.hasLostInviter(address!))) {
    throw notAdmitted('the user who invited this address is no longer allowed to invite guests')
  }
  if (invitation === undefined) {
    if (await guests.has(uid)) return
    if (user.membership !== 'guest') return await requireMembership(context, user, isNew)
  }
  if (invitation && user.address === undefined) {
    throw notAdmitted('the provider has not verified the invited address')
  }
  await guests.demote(uid, invitation ?? { groups: [], untilMs: 0, invitedBy: 'identity provider' })
  await guests.ensureProfile(uid, claims?.name, claims?.userName ?? '')
  if (invitation === undefined) return
  for (const group of invitation.groups) {
    // The group may have been archived or deleted since the invitation.
    await guests.addToGroups(uid, [group], '').catch(error => {
      if (!isFinalRefusal(error)) throw error
    })
  }
  // Promoting the address deletes its record, so that the invitation can be used only once.
  await guests.promote(address!)
}

/**
 * Rejects with NOT_ADMITTED unless the claims show that the user is a member. Users can withhold
 * any claim by editing `scope=` in the address bar. So if everyone but guests is a member, each
 * claim that could have marked this user as a guest must be present.
 */
async function requireMembership(
  context: ServiceContext,
  { membership, address }: ProviderUser,
  isNew: boolean
): Promise<void> {
  if (membership === 'member') return
  const { roles, uidPrefix } = context.config.entry.oidc
  if (restrictsMembers(roles)) {
    throw notAdmitted(`the claim "${roles.claim}" matches no value in entry.oidc.roles.member`)
  }
  if (membership === 'missing' && roles.guest.length > 0) {
    throw notAdmitted(`the claim "${roles.claim}" is missing, and entry.oidc.roles.guest needs it`)
  }
  if (!isNew || address !== undefined) return
  if (await new Guests(context).hasInvitations(context.directory.prefixOf(uidPrefix))) {
    throw notAdmitted(
      'while a guest invitation is pending, a new user needs a verified "email" claim or a value of entry.oidc.roles.member'
    )
  }
}
