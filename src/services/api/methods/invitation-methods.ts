import { isInvited } from '../../foundation/accounts/accounts.ts'
import { readAvailable } from '../../foundation/records/sets.ts'
import { Deactivations } from '../../foundation/users/deactivations.ts'
import { confineToGroups } from '../../foundation/users/demotion.ts'
import { Guests } from '../../foundation/users/guests.ts'
import { withLinkState } from '../../foundation/users/link-sources.ts'
import { emptyExample, newUserAfter } from '../example.ts'
import { type Methods, requireIsolation, requireScope } from '../method.ts'
import { listPage } from '../page-token.ts'
import { linkGuard, managedPrefix, manages, resolve } from './account-methods.ts'

export const invitationMethods = {
  listInvitations: {
    callers: ['administrator'],
    reveals: 'anything',
    names: {},
    retry: 'safe',
    paging: { items: 'accounts' },
    example: emptyExample,
    async run({ pageToken }, call) {
      const page = await listPage(call, 'invitations', pageToken, after =>
        call.accounts.list(after, managedPrefix(call), isInvited)
      )
      const { found, hasGaps } = await readAvailable(
        page.accounts.filter(({ uid }) => manages(call, uid)),
        async account =>
          (await new Guests(call).has(account.uid)) ||
          (await new Deactivations(call).has(account.uid))
            ? undefined
            : await withLinkState(call, account)
      )
      return { ...page, accounts: found, isPartial: page.isPartial || hasGaps }
    }
  },
  revokeInvitation: {
    callers: ['administrator'],
    reveals: 'anything',
    names: { uid: 'user' },
    retry: 'revokes',
    paging: 'none',
    example: newUserAfter('inviteAccount'),
    audit: { of: 'all', title: ({ uid }) => `Revoke the invitation of ${uid}` },
    resolve,
    async run({ uid }, call) {
      const guests = new Guests(call)
      if (call.config.entry.signIn === 'oidc') {
        requireIsolation(call)
        return await guests.revokeAddress(uid)
      }
      const isGuest = await guests.has(uid)
      if (isGuest) requireScope(call, 'groups:write', 'removing a guest')
      const { isOfNewUser } = await call.accounts.revokeInvitation(uid, linkGuard(call, uid))
      const isUnseen = (await call.directory.fullProfile(uid))?.state === 'invited'
      // Earlier memberships, such as imported ones, do not come from the invitation.
      if (!isGuest && !isOfNewUser) return
      if (isUnseen) await call.directory.update(uid, { isListed: false })
      await confineToGroups(call, uid, [], isUnseen && isOfNewUser)
    }
  }
} satisfies Partial<Methods>
