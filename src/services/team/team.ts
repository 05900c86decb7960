import { Limiter, limiterEnv } from '@ringset/limits'
import { z } from 'zod'
import { checkPassword } from '../foundation/accounts/passwords.ts'
import { consoleIsOff } from '../foundation/callers/callers.ts'
import type { ServiceContext } from '../foundation/context/context.ts'
import {
  type ServedMethod,
  type ServedMethods,
  serveMethods
} from '../foundation/routes/method-routes.ts'
import { attemptKey } from '../foundation/routes/route-schemas.ts'
import type { EntryContext, EntryService } from '../foundation/routes/service.ts'
import { Creations } from '../foundation/users/creations.ts'
import { Deactivations } from '../foundation/users/deactivations.ts'
import { Guests } from '../foundation/users/guests.ts'
import { administratorMethods } from './administrators.ts'
import { type ChangeSettings, namingOf, prepareNewTeam } from './new-team.ts'
import { TeamLinks } from './team-links.ts'
import { handleTenantTasks } from './tenant-tasks.ts'

interface TeamOptions extends ServiceContext {
  /** Undefined in a node without the console. */
  readonly changeSettings: ChangeSettings | undefined
}

/** The rate limit for group searches, each of which queries every set. */
const groupSearchesPerMinute = 120

/** The rate limit for exports of a user's own data, each of which gets an audit log entry. */
const exportsPerMinute = 12

const text = z.string().max(256)

const personalMethods: ServedMethods = {
  findGroupsWithGuests: { fields: ['groups'] },
  saveMessage: { fields: ['session', 'msgid', 'isSaved'] },
  listSaved: { fields: [] }
}

/** The routes and tasks described in docs/reference/rules.md. */
export function teamService(options: TeamOptions): EntryService {
  return context => {
    new Deactivations(options).handleTasks()
    new Guests(options).handleTasks()
    handleTenantTasks(options)
    const stop = new Creations(options).handleTasks()
    context.routes.app.addHook('onClose', async () => stop())
    serveUserMethods(context, options)
    const { signIn } = options.config.entry
    if (signIn !== 'oidc' && signIn !== 'accounts') return
    serveMethods(context, administratorMethods(options))
    serveExport(context, options)
    if (signIn !== 'accounts') return
    addJoining(context, options)
    addNaming(context, options)
  }
}

function serveUserMethods(context: EntryContext, options: TeamOptions): void {
  const searches = new Limiter('groupSearches', limiterEnv(options), groupSearchesPerMinute)
  const findGroups: ServedMethod = {
    fields: ['text', 'after', 'pageToken'],
    complete(request, { uid }) {
      searches.of(uid).take()
      return request
    }
  }
  serveMethods(context, { findGroups, ...personalMethods })
}

function serveExport(context: EntryContext, options: TeamOptions): void {
  const exports = new Limiter('exports', limiterEnv(options), exportsPerMinute)
  const exportUser: ServedMethod = {
    fields: ['pageToken'],
    complete(request, { uid }) {
      if (!request.pageToken) exports.of(uid).take()
      return request
    }
  }
  serveMethods(context, { exportUser })
}

function addJoining({ routes }: EntryContext, options: TeamOptions): void {
  const links = new TeamLinks(options)
  const code = text.describe('The text after `#team=` in the link.')
  routes.add(
    {
      method: 'POST',
      path: '/team-link',
      access: 'public',
      summary: 'Check a team link, without using it',
      body: z.object({ code }),
      answer: z.object({
        prefix: text.describe("The prefix of new users' uids."),
        teamName: text.optional()
      })
    },
    async ({ body }) => ({
      prefix: (await links.open(body.code)).link.prefix,
      teamName: options.config.directory.teamName
    })
  )
  routes.add(
    {
      method: 'POST',
      path: '/team-link/join',
      access: 'public',
      summary:
        'Create an account with a team link. `POST /v1/invitation/accept` then sets the password',
      body: z.object({
        code,
        user: text,
        name: text,
        password: z.string().max(1_024).describe('Only validated, not stored.'),
        attempt: attemptKey
      }),
      answer: z.object({ uid: text, code: text })
    },
    async ({ body, request }) => {
      const { passwordMinLength } = options.config.entry.accounts
      const { id, ...account } = await links.join(body, uid =>
        checkPassword(body.password, uid, passwordMinLength)
      )
      options.log.info('team_link_used', { link: id, uid: account.uid, address: request.ip })
      return account
    }
  )
}

function addNaming({ routes }: EntryContext, options: TeamOptions): void {
  routes.add(
    {
      method: 'POST',
      path: '/admin/team',
      access: 'administrator',
      summary: 'Name the team',
      body: z.strictObject({
        name: z.string().trim().min(1).max(64),
        ifNew: z
          .boolean()
          .optional()
          .describe('Only if no other account is in use. The team then also gets `general`.')
      }),
      answer: z.object({ isChanged: z.boolean() })
    },
    async ({ caller: { uid }, body: { name, ifNew } }) => {
      const { changeSettings, config } = options
      if (!config.console.enabled || !changeSettings) throw consoleIsOff()
      const values = ifNew ? await prepareNewTeam(options, uid, name) : namingOf(options, name)
      if (values) await changeSettings(uid, ifNew ? 'Set up the team' : 'Rename the team', values)
      return { isChanged: values !== undefined }
    }
  )
}
