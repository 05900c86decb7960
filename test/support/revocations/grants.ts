import { randomUUID } from 'node:crypto'
import { ignoring } from '@ringset/base'
import { LeakOperator } from '@ringset/operations/backup'
import { KeyOperator, SettingsOperator, TenantOperator } from '@ringset/operations/operators'
import { TOTP } from 'otpauth'
import { expect } from 'vitest'
import { get } from '../entry-harness.ts'
import type { Site } from './site.ts'

/** A grant of access, along with everything that its holder keeps. */
export interface Grant {
  /** Its label in a plan, if that differs from its name. */
  readonly label?: string
  /** Resolves if the access works. Rejects, or resolves with false, if it does not. */
  use(site: Site): Promise<unknown>
  end(site: Site): Promise<unknown>
  /** Grants the same access again. */
  readonly reverse?: ((site: Site) => Promise<unknown>) | undefined
  /** Whether related data, which the revocation must not affect, is still there. */
  isIntact?(site: Site): Promise<boolean>
}

export interface GrantKind {
  /** The rows, collections and fields of the routing table that control it. */
  readonly storedIn: readonly string[]
  /**
   * What happens if it was revoked during a period that no surviving state covers. By default, it
   * works again.
   * - `sign-in`, `link`: it is void in any case.
   * - `listed`: it may work, and the operator then sees it in the plan.
   */
  readonly inGap?: 'sign-in' | 'link' | 'listed'
  /** The operator observes it, which also works while the cluster is closed. */
  readonly isObserved?: true
  /** Its revocation is replayed even if it came after the cut-off. */
  readonly ignoresCutOff?: true
  /** Its removal is not recorded as a revocation, so it works again after a rollback. */
  readonly reverts?: true
  /**
   * @param name a name that has not been used before. The grant uses it for its user, its group or
   *   its key.
   */
  create(site: Site, name: string): Promise<Grant>
}

const password = 'correct horse battery'

async function join(site: Site, invited: Promise<{ code: string }>, chosen = password) {
  const { renewal } = await site.call('invitation/accept', {
    code: (await invited).code,
    password: chosen
  })
  return (await site.call('token', { renewal })) as { token: string; renewal: string }
}

/** Tries a sign-in at each port. It works if any of them admits it. */
async function useSignIn(
  site: Site,
  uid: string,
  { token, renewal }: { token: string; renewal?: string }
) {
  const client = site.test.client(uid, { token })
  const isClosed = (await site.test.newestTable()).closure !== undefined
  // If the set is slow, a renewal returns an unchecked token, which each port must then refuse.
  const useRenewal = async () =>
    site.call('get-profiles', { uids: ['nobody'] }, (await site.call('token', { renewal })).token)
  const attempts = [
    site.call('get-profiles', { uids: ['nobody'] }, token),
    site.callApi('list-conversations', { uid }, token),
    // The SDK would wait until the cluster opens.
    ...(isClosed ? [] : [client.connect()]),
    ...(renewal ? [useRenewal()] : [])
  ]
  await Promise.allSettled(attempts)
  await client.close()
  return await Promise.any(attempts).catch(({ errors }) => Promise.reject(errors[0]))
}

/**
 * Acts through the SDK. The SDK would wait until the cluster opens, so an HTTP call is made first
 * to fail fast.
 */
async function asUser(
  site: Site,
  uid: string,
  act: (client: ReturnType<Site['test']['client']>) => Promise<unknown>
) {
  await site.call('get-profiles', { uids: ['nobody'] }, site.test.token(uid))
  await using client = site.test.client(uid)
  await client.connect()
  return await act(client)
}

export async function erase({ api }: Site, uid: string): Promise<void> {
  await api.eraseUser({ uid, exact: true })
  // This background job visits every slot, and each tenant adds slots.
  await expect
    .poll(async () => (await api.getErasure({ uid })).state, { timeout: 120_000, interval: 250 })
    .toBe('finished')
}

/** False for a retired uid, but not for one that is merely banned. */
async function isUsable({ api }: Site, uid: string): Promise<boolean> {
  return (await api.updateProfile({ uid }).catch(ignoring('UID_RETIRED'))) !== undefined
}

/** A grant that is revoked by this change to a password account. */
const passwordUntil = (end: (site: Site, uid: string) => Promise<unknown>): GrantKind => ({
  storedIn: ['record account'],
  async create(site, uid) {
    await join(site, site.api.inviteAccount({ uid }))
    return { use: site => site.call('login', { user: uid, password }), end: site => end(site, uid) }
  }
})

const tokenOf = async (site: Site, user: string): Promise<string> =>
  (await site.call('login', { user, password })).token

/** A user for whom a back end signs new tokens. */
const userUntil = (
  storedIn: string[],
  end: (site: Site, uid: string) => Promise<unknown>,
  reverse: typeof end
): GrantKind => ({
  storedIn,
  create: async (_, uid) => ({
    use: site => useSignIn(site, uid, { token: site.test.token(uid) }),
    end: site => end(site, uid),
    reverse: site => reverse(site, uid)
  })
})

/** A grant in a group of the users `owner` and `member`. */
const inGroup = (facts: Omit<GrantKind, 'create'>, create: GrantKind['create']): GrantKind => ({
  ...facts,
  async create(site, group) {
    await site.api.createGroup({ group, owner: 'owner', members: ['member'], exact: true })
    const isIntact = async ({ api }: Site) => {
      const { owner, dissolved, settings } = await api.getGroup({ group })
      return owner === 'owner' && !dissolved && settings?.status === 'active'
    }
    return { isIntact, ...(await create(site, group)) }
  }
})

const ofRoster = {
  storedIn: ['group-info', 'group-roster', 'group-bucket'],
  isObserved: true
} as const
const post = ({ api }: Site, group: string) => api.sendMessage({ from: 'member', group, text: 'a' })

const textUntil = (
  end: (site: Site, from: string, msgid: number) => Promise<unknown>
): GrantKind => ({
  storedIn: ['timeline', 'erasures', 'erased-user'],
  isObserved: true,
  async create({ api }, from) {
    const { msgid } = await api.sendMessage({ from, to: 'reader', text: 'a secret' })
    return {
      use: async ({ api }) =>
        JSON.stringify(await api.listMessages({ uid: 'reader', to: from })).includes('a secret'),
      end: site => end(site, from, msgid)
    }
  }
})

const signInKinds: Record<string, GrantKind> = {
  device: {
    storedIn: ['access', 'record sign-in'],
    inGap: 'sign-in',
    async create(site, uid) {
      const signIn = await join(site, site.api.inviteAccount({ uid }))
      return {
        use: site => useSignIn(site, uid, signIn),
        end: site => site.call('logout', { renewal: signIn.renewal })
      }
    }
  },
  'signed-token': {
    storedIn: ['access', 'table cutoffs', 'table closure'],
    inGap: 'sign-in',
    async create(site, uid) {
      const token = site.test.token(uid)
      return {
        use: site => useSignIn(site, uid, { token }),
        end: ({ api }) => api.signOutUser({ uid, exact: true })
      }
    }
  },
  /** The uid of an erased account, whose user name has gone to a new one. */
  'reused-name': {
    storedIn: ['record account', 'erased-user'],
    isObserved: true,
    async create(site, uid) {
      await join(site, site.api.inviteAccount({ uid }))
      return {
        use: site => isUsable(site, uid),
        async end(site) {
          await erase(site, uid)
          await join(site, site.api.inviteAccount({ uid }), `another ${password}`)
        }
      }
    }
  },
  'changed-password': passwordUntil(async (site, uid) =>
    site.call(
      'password',
      { current: password, password: `new ${password}` },
      await tokenOf(site, uid)
    )
  ),
  'reset-password': passwordUntil(({ api }, uid) => api.resetAccount({ uid })),
  'only-password': passwordUntil(async (site, uid) => {
    const { ticket } = await site.call(
      'second-factor/begin',
      { password },
      await tokenOf(site, uid)
    )
    const { secret } = (await site.call('second-factor/state', { ticket })).totp
    await site.call('second-factor/add', { ticket, code: new TOTP({ secret }).generate() })
  }),
  invitation: {
    storedIn: ['record account'],
    inGap: 'link',
    async create({ api }, uid) {
      const { code } = await api.inviteAccount({ uid, role: 'viewer' })
      return {
        use: site => site.call('invitation', { code }),
        end: site => site.call('invitation/accept', { code, password })
      }
    }
  }
}

const userKinds: Record<string, GrantKind> = {
  ban: userUntil(
    ['access'],
    ({ api }, uid) => api.banUser({ uid, exact: true }),
    ({ api }, uid) => api.unbanUser({ uid, exact: true })
  ),
  suspension: {
    storedIn: ['table suspended'],
    async create(site, tenant) {
      const uid = `${tenant}.ann`
      await site.cli.json('tenant', 'add', tenant, '--prefix', `${tenant}.`)
      return {
        use: site => site.call('get-profiles', { uids: ['nobody'] }, site.test.token(uid)),
        end: ({ control }) => new TenantOperator(control).changeSuspension(tenant, 'suspend'),
        reverse: ({ control }) => new TenantOperator(control).changeSuspension(tenant, 'resume')
      }
    }
  },
  tenantErasure: {
    storedIn: ['record local-tenant'],
    async create({ api }, name) {
      const tenant = name.toLowerCase()
      await api.createTenant({ tenant })
      return {
        use: site =>
          site.call('get-profiles', { uids: ['nobody'] }, site.test.token(`${tenant}/ann`)),
        end: ({ api }) => api.eraseTenant({ tenant })
      }
    }
  },
  deactivation: userUntil(
    ['deactivated', 'record local-deactivation'],
    ({ api }, uid) => api.deactivateUser({ uid, exact: true }),
    ({ api }, uid) => api.reactivateUser({ uid, exact: true })
  ),
  guest: inGroup({ storedIn: ['record local-guest'] }, async ({ api }, uid) => {
    await api.inviteGuest({ uid, groups: [uid] })
    return {
      use: site => useSignIn(site, uid, { token: site.test.token(uid) }),
      async end({ api }) {
        // The expiry must still be in the future when a busy node reads the request.
        for (let leftMs = 500; ; leftMs *= 2) {
          const untilMs = Date.now() + leftMs
          try {
            return await api.updateGuest({ uid, untilMs, groups: [] })
          } catch (error) {
            if (Date.now() < untilMs) throw error
          }
        }
      },
      reverse: ({ api }) => api.updateGuest({ uid, untilMs: 0, groups: [] })
    }
  }),
  role: {
    storedIn: ['record account'],
    inGap: 'listed',
    async create(site, uid) {
      await join(site, site.api.inviteAccount({ uid, role: 'viewer' }))
      return {
        async use(site) {
          const { body } = await get(`${site.entryUrl}/v1/me`, {
            authorization: `Bearer ${await tokenOf(site, uid)}`
          })
          return body.role === 'viewer'
        },
        end: ({ api }) => api.setAccountRole({ uid, role: 'none' }),
        reverse: ({ api }) => api.setAccountRole({ uid, role: 'viewer' })
      }
    }
  },
  block: {
    storedIn: ['privacy', 'restriction'],
    isObserved: true,
    async create({ api }, uid) {
      await api.sendMessage({ from: 'stranger', to: uid, text: 'a' })
      return {
        async use({ api }) {
          const { user } = await api.exportUser({ uid, exact: true })
          if (!JSON.stringify(user).includes('stranger')) return true
          // The user's slot lists the block, but the stranger's slot enforces it.
          const text = randomUUID()
          await api.sendMessage({ from: 'stranger', to: uid, text })
          return JSON.stringify(await api.listMessages({ uid, to: 'stranger' })).includes(text)
        },
        end: ({ api }) =>
          api.updateConversation({ uid, to: 'stranger', settings: { blocked: true } }),
        reverse: ({ api }) =>
          api.updateConversation({ uid, to: 'stranger', settings: { blocked: false } })
      }
    }
  },
  room: {
    storedIn: ['room-settings'],
    isObserved: true,
    create: async (_, room) => ({
      use: async ({ api }) => !JSON.stringify(await api.getRoom({ room })).includes('heckler'),
      end: ({ api }) => api.updateRoom({ room, ban: ['heckler'], exact: true }),
      reverse: ({ api }) => api.updateRoom({ room, unban: ['heckler'], exact: true })
    })
  },
  'erased-text': textUntil(erase),
  'recalled-text': textUntil(({ api }, from, msgid) =>
    api.recallMessage({ from, to: 'reader', msgid })
  ),
  'edited-text': textUntil(({ api }, from, msgid) =>
    api.editMessage({ from, to: 'reader', msgid, text: 'harmless' })
  )
}

const groupKinds: Record<string, GrantKind> = {
  membership: inGroup(ofRoster, async (_, group) => ({
    use: site => post(site, group),
    end: ({ api }) => api.removeGroupMembers({ group, uids: ['member'], exact: true }),
    reverse: ({ api }) => api.addGroupMembers({ group, uids: ['member'], exact: true })
  })),
  'group-history': inGroup(ofRoster, async (site, uid) => {
    const kept = `${uid}-kept`
    await join(site, site.api.inviteAccount({ uid }))
    await site.api.addGroupMembers({ group: uid, uids: [uid], exact: true })
    await site.api.createGroup({ group: kept, owner: 'owner', members: [uid], exact: true })
    await site.api.sendMessage({ from: 'owner', group: uid, text: 'a secret' })
    return {
      use: async site =>
        JSON.stringify(
          await site.callApi('list-messages', { uid, group: uid }, site.test.token(uid))
        ).includes('a secret'),
      end: ({ api }) => api.demoteMember({ uid, groups: [kept] })
    }
  }),
  'later-member': inGroup({ ...ofRoster, storedIn: ['group-outsider'] }, async ({ api }, group) => {
    await api.updateGroup({ group, settings: { joining: 'open' } })
    const visitor = { group, uid: 'visitor', exact: true }
    let hasEnded = false
    return {
      // An earlier attempt would leave the visitor in the roster of the backup.
      use: async ({ api }) => !hasEnded || (await api.joinGroup(visitor)),
      async end({ api }) {
        await api.joinGroup(visitor)
        await api.removeGroupMembers({ group, uids: [visitor.uid], exact: true })
        hasEnded = true
      }
    }
  }),
  'cleared-history': inGroup(
    { storedIn: ['settings', 'restriction'], isObserved: true, reverts: true },
    async ({ api }, group) => {
      const { msgid } = await api.sendMessage({ from: 'owner', group, text: 'a secret' })
      const reader = { uid: 'member', group }
      return {
        use: async ({ api }) => JSON.stringify(await api.listMessages(reader)).includes('a secret'),
        end: ({ api }) => api.updateConversation({ ...reader, settings: { clearedTo: msgid } })
      }
    }
  ),
  timer: inGroup(
    { storedIn: ['timers'], isObserved: true, reverts: true },
    async ({ api }, group) => {
      const uid = group
      await api.addGroupMembers({ group, uids: [uid], exact: true })
      await api.setGroupRole({ group, uids: [uid], role: 'admin' })
      return {
        use: site =>
          asUser(site, uid, async client => (await client.retention({ group })).maxAgeMs === 0),
        end: site =>
          asUser(site, uid, client => client.setRetention({ group }, { maxAgeMs: 86_400_000 }))
      }
    }
  ),
  'group-adds': {
    storedIn: ['privacy'],
    reverts: true,
    create: async (_, uid) => ({
      use: site => asUser(site, uid, async client => (await client.privacy()).groupAdds !== 'none'),
      end: site => asUser(site, uid, client => client.updatePrivacy({ groupAdds: 'none' }))
    })
  },
  listing: {
    storedIn: ['record profile'],
    reverts: true,
    isObserved: true,
    async create({ api }, uid) {
      await api.updateProfile({ uid, isListed: true })
      return {
        use: async ({ api }) =>
          JSON.stringify(await api.exportUser({ uid, exact: true })).includes('"isListed":true'),
        end: ({ api }) => api.updateProfile({ uid, isListed: false })
      }
    }
  },
  dissolution: inGroup(ofRoster, async (_, group) => ({
    use: site => post(site, group),
    end: ({ api }) => api.dissolveGroup({ group }),
    isIntact: async ({ api }) => (await api.getGroup({ group })).memberCount === 2
  })),
  'group-deletion': inGroup(ofRoster, async (site, group) => {
    await site.api.updateGroup({ group, settings: { title: 'a secret' } })
    return {
      use: ({ api }) => api.getGroup({ group }),
      end: ({ api }) => api.deleteGroup({ group }),
      isIntact: async () => true
    }
  }),
  ownership: inGroup(ofRoster, async (_, group) => ({
    use: async ({ api }) => (await api.getGroup({ group })).owner === 'owner',
    async end({ api }) {
      await api.addGroupMembers({ group, uids: ['heir'], exact: true })
      await api.setGroupRole({ group, uids: ['heir'], role: 'owner' })
      for (const uid of ['owner', 'member']) await api.leaveGroup({ group, uid, exact: true })
    },
    isIntact: async ({ api }) => !(await api.getGroup({ group })).dissolved
  })),
  /** Its group is older than its membership, so two histories can share the group without it. */
  newcomer: {
    ...ofRoster,
    async create({ api }, uid) {
      const [group, uids] = ['everybody', [uid]]
      await api.createGroup({ group, owner: 'owner', exact: true })
      await api.addGroupMembers({ group, uids, exact: true })
      return {
        use: ({ api }) => api.sendMessage({ from: uid, group, text: 'a' }),
        end: ({ api }) => api.leaveGroup({ group, uid, exact: true }),
        reverse: ({ api }) => api.addGroupMembers({ group, uids, exact: true })
      }
    }
  },
  'group-admin': inGroup(ofRoster, async ({ api }, group) => {
    await api.setGroupRole({ group, uids: ['member'], role: 'admin' })
    return {
      use: async ({ api }) =>
        JSON.stringify(await api.listGroupMembers({ group })).includes('"admin"'),
      end: ({ api }) => api.setGroupRole({ group, uids: ['member'], role: 'member' }),
      reverse: ({ api }) => api.setGroupRole({ group, uids: ['member'], role: 'admin' })
    }
  }),
  'group-invitation': inGroup(
    { storedIn: ['group-home'], inGap: 'listed' },
    async ({ api }, group) => {
      const { code: invitation } = await api.createGroupInvitation({ group })
      let visitors = 0
      return {
        use(site) {
          const uid = `visitor-${visitors++}`
          return site.callApi('join-group', { group, uid, invitation }, site.test.token(uid))
        },
        end: ({ api }) => api.revokeGroupInvitation({ group })
      }
    }
  ),
  webhook: inGroup(
    { storedIn: ['record incoming-webhook'], inGap: 'listed' },
    async (site, group) => {
      const { id, url } = await site.call(
        'create-webhook',
        { group, name: 'CI' },
        site.test.token('owner')
      )
      const request = { method: 'POST', body: '{"text": "a"}' }
      return {
        use: async ({ entryUrl }) =>
          (await (await fetch(entryUrl + new URL(url).pathname, request)).text()) === 'ok',
        end: site => site.call('remove-webhook', { group, id }, site.test.token('owner'))
      }
    }
  )
}

const viewersOf = async ({ control }: Site) =>
  (await new SettingsOperator(control).get()).settings.find(({ name }) => name === 'entry.viewers')!
    .value as string[]

/** Changes of one list must not overlap. */
let lastChange: Promise<unknown> = Promise.resolve()

function changeViewers(site: Site, change: (viewers: string[]) => string[]): Promise<unknown> {
  const run = async () =>
    new SettingsOperator(site.control).set({ 'entry.viewers': change(await viewersOf(site)) })
  lastChange = lastChange.then(run, run)
  return lastChange
}

const operatorKinds: Record<string, GrantKind> = {
  'api-key': {
    storedIn: ['table apiKeys'],
    inGap: 'listed',
    async create({ control }, name) {
      const permissions = {
        name,
        scopes: ['tokens'],
        tenant: '',
        expiresAtMs: 0,
        callsPerSecond: 0
      }
      const { secret } = await new KeyOperator(control).create(permissions)
      return {
        use: site => site.callApi('get-key', {}, secret),
        end: ({ control }) => new KeyOperator(control).revoke(name)
      }
    }
  },
  'key-scope': {
    storedIn: ['table apiKeys'],
    async create({ control }, name) {
      const scopes = ['tokens', 'accounts:write']
      const permissions = { name, scopes, tenant: '', expiresAtMs: 0, callsPerSecond: 0 }
      const { secret } = await new KeyOperator(control).create(permissions)
      const has = (scope: string) => async (site: Site) =>
        JSON.stringify(await site.callApi('get-key', {}, secret)).includes(scope)
      return {
        use: has('accounts:write'),
        end: ({ control }) => new KeyOperator(control).setScopes(name, ['tokens']),
        reverse: ({ control }) => new KeyOperator(control).setScopes(name, scopes),
        isIntact: has('tokens')
      }
    }
  },
  'link-of-key': {
    storedIn: ['table apiKeys'],
    inGap: 'link',
    async create(site, name) {
      const scopes = ['accounts:write']
      const permissions = { name, scopes, tenant: '', expiresAtMs: 0, callsPerSecond: 0 }
      const { secret } = await new KeyOperator(site.control).create(permissions)
      const { code } = await site.callApi('invite-account', { uid: name }, secret)
      return {
        use: site => site.call('invitation', { code }),
        end: ({ control }) => new KeyOperator(control).revoke(name)
      }
    }
  },
  'bot-of-leaked-key': {
    storedIn: ['table leakedKeys'],
    inGap: 'listed',
    async create(site, name) {
      const permissions = { name, scopes: ['bots'], tenant: '', expiresAtMs: 0, callsPerSecond: 0 }
      const { secret } = await new KeyOperator(site.control).create(permissions)
      const { uid, key } = await site.callApi('create-bot', { uid: name }, secret)
      return {
        label: uid,
        use: site => site.callApi('get-key', {}, key),
        async end({ control }) {
          const leaks = new LeakOperator(control)
          await leaks.revoke(await leaks.plan(name))
        }
      }
    },
    ignoresCutOff: true
  },
  'bot-key': {
    storedIn: ['record local-bot'],
    inGap: 'listed',
    async create({ api }, name) {
      const { uid, key } = await api.createBot({ uid: `${name}:bot` })
      return {
        label: uid,
        use: site => site.callApi('get-key', {}, key!),
        end: ({ api }) => api.updateBot({ uid, newKey: true })
      }
    }
  },
  'deleted-bot': {
    storedIn: ['record local-bot', 'record retired-uid'],
    isObserved: true,
    async create({ api }, name) {
      const { uid } = await api.createBot({ uid: `${name}:bot` })
      return {
        label: uid,
        use: async site => (await isUsable(site, uid)) || site.api.updateBot({ uid }),
        end: ({ api }) => api.deleteBot({ uid })
      }
    }
  },
  'team-link': {
    storedIn: ['record local-team-link'],
    inGap: 'listed',
    async create({ api }) {
      const { id, code } = await api.createTeamLink({ prefix: '', limit: 5 })
      return {
        label: id,
        use: site => site.call('team-link', { code }),
        end: ({ api }) => api.revokeTeamLink({ id })
      }
    }
  },
  'used-team-link': {
    storedIn: ['record local-team-link'],
    inGap: 'link',
    async create({ api }, user) {
      const { code } = await api.createTeamLink({ prefix: '', limit: 1 })
      return {
        use: site => site.call('team-link', { code }),
        end: site => site.call('team-link/join', { code, user, name: user, password })
      }
    }
  },
  'listed-viewer': {
    storedIn: ['table settings'],
    inGap: 'listed',
    isObserved: true,
    async create(site, uid) {
      await changeViewers(site, viewers => [...viewers, uid])
      return {
        use: async site => (await viewersOf(site)).includes(uid),
        end: site => changeViewers(site, viewers => viewers.filter(viewer => viewer !== uid)),
        reverse: site => changeViewers(site, viewers => [...viewers, uid])
      }
    }
  }
}

/** All kinds of access that can be revoked. */
export const grantKinds = { ...signInKinds, ...userKinds, ...groupKinds, ...operatorKinds }
