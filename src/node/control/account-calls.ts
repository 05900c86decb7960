import { RingsetError } from '../../base/errors.ts'
import { userRoles } from '../../protocol/records/account-records.ts'
import { checkUid } from '../../protocol/session.ts'
import { type ControlCalls, changeOf } from '../../services/control/control-source.ts'
import type { Directory } from '../../services/directory/directory.ts'
import type { NodeParts } from '../node-parts.ts'
import type { RouteHandler } from './route-handler.ts'

const changes = ['invite', 'reset', 'reset-factors', 'role'] as const
const lifetimeMaxSeconds = 90 * 86_400
const nameLength = 256

/** The calls of the control interface for accounts. */
export function accountCalls(
  { config, clock, keeper, log }: NodeParts,
  routes: RouteHandler
): Pick<ControlCalls, 'changeAccount' | 'checkUser' | 'listAccounts'> {
  const load = async () => {
    const { Accounts, accountUid } = await import('../../services/accounts/accounts.ts')
    return { accounts: new Accounts(routes.records, clock.wallMs), accountUid, userRoles }
  }
  let loadedDirectory: Promise<Directory> | undefined
  const loadDirectory = async (): Promise<Directory> => {
    const { Directory } = await import('../../services/directory/directory.ts')
    const tenants = () => keeper.view().table?.tenants
    const { records } = routes
    return new Directory({ records, cluster: config.cluster, wallMs: clock.wallMs, tenants })
  }
  return {
    checkUser: async ({ uid }) => {
      checkUid(uid)
      const known = { unknown: false, similarUid: '' }
      if (config.entry.signIn !== 'accounts' && config.entry.signIn !== 'oidc') return known
      loadedDirectory ??= loadDirectory()
      const [{ accounts, accountUid }, directory] = await Promise.all([load(), loadedDirectory])
      if ((await accounts.get(uid)) ?? (await directory.fullProfile(uid))) return known
      const userName = accountUid(uid)
      if (userName && (await accounts.get(userName))) return { unknown: true, similarUid: userName }
      const holder = await directory.resolve(uid).catch(() => undefined)
      return { unknown: true, similarUid: holder?.uid ?? '' }
    },
    listAccounts: async ({ after }) => {
      const { accounts, next = '' } = await (await load()).accounts.list(after || undefined)
      return { accounts, next }
    },
    changeAccount: async request => {
      const { accounts, accountUid, userRoles } = await load()
      const { signIn, accounts: settings } = config.entry
      const { name, ttlSeconds } = request
      const change = changeOf(changes, request.change)
      const uid = accountUid(request.user)
      const role = userRoles.find(one => one === request.role)
      mustBe(signIn === 'accounts', `\`entry.signIn\` is \`${signIn}\`, and must be \`accounts\``)
      mustBe(uid !== undefined, 'a user name has up to 64 of a-z, 0-9 and . _ @ + -')
      const hasRole = role !== undefined || (request.role === '' && change !== 'role')
      mustBe(hasRole, `the roles are ${userRoles.join(', ')}`)
      mustBe(name.length <= nameLength, `a name has at most ${nameLength} characters`)
      mustBe(ttlSeconds <= lifetimeMaxSeconds, `a link lasts at most ${lifetimeMaxSeconds} seconds`)
      // An invitation can also replace the link of a reset.
      const isReset = change !== 'invite' || (await accounts.get(uid))?.link?.isReset
      const lifetimeMs = ttlSeconds * 1_000 || (isReset ? settings.resetLinkMs : settings.linkMs)
      let link = { code: '', expiresAtMs: 0 }
      if (change === 'role') await accounts.setRole(uid, role!)
      else if (change === 'invite') link = await accounts.invite(uid, { name, role }, lifetimeMs)
      else {
        // Also before, so that a crash cannot leave the old sign-ins.
        if ((await accounts.get(uid))?.passwordHash) await routes.changeUser(uid, 'sign-out')
        link = await accounts.reset(uid, lifetimeMs, change === 'reset-factors')
        await routes.changeUser(uid, 'sign-out')
      }
      log.info('account_changed', { uid, change, role })
      return { uid, ...link }
    }
  }
}

function mustBe(valid: boolean, text: string): asserts valid {
  if (!valid) throw new RingsetError('USAGE', text)
}
