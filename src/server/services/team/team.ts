import { RingsetError } from '@ringset/core/base/errors.ts'
import { Limiter, limiterEnv } from '@ringset/core/limits'
import { pagesOf } from '@ringset/net/rpc/api-calls.ts'
import { z } from 'zod'
import { mailAddressOf } from '../foundation/accounts/link-mail.ts'
import { checkPassword } from '../foundation/accounts/passwords.ts'
import type { Caller } from '../foundation/callers/callers.ts'
import { attemptKey } from '../foundation/routes/route-schemas.ts'
import type { EntryContext, EntryService } from '../foundation/routes/service.ts'
import { Deactivations } from '../foundation/users/deactivations.ts'
import { Guests } from '../foundation/users/guests.ts'
import { hasConversations, isTaken } from '../foundation/users/known-users.ts'
import { uidToInvite } from '../foundation/users/retired-uids.ts'
import {
  apiOf,
  consoleIsOff,
  personalLink,
  type TeamOptions,
  uidInTenant
} from './administrators.ts'
import { addGuestAdministration, addGuestMarks } from './guest-routes.ts'
import { namingOf, prepareNewTeam } from './new-team.ts'
import { findOpenGroups } from './open-groups.ts'
import { TeamLinks } from './team-links.ts'

/** Each one asks all sets. */
const groupSearchesPerMinute = 120

const text = z.string().max(256)
const teamLink = z.object({ id: text, limit: z.int(), used: z.int(), expiresAtMs: z.number() })
const openGroup = z.object({
  name: text,
  title: text,
  description: z.string(),
  memberCount: z.int(),
  isMember: z.boolean()
})

/** The routes and tasks of docs/reference/rules.md. */
export function teamService(options: TeamOptions): EntryService {
  return context => {
    new Deactivations(options).handleTasks()
    new Guests(options).handleTasks()
    addGuestMarks(context, options)
    addGroupDirectory(context, options)
    const { signIn } = options.config.entry
    if (signIn === 'oidc') addGuestAdministration(context, options)
    if (signIn !== 'accounts') return
    addJoining(context, options)
    addNaming(context, options)
    addInvitations(context, options)
    addTeamLinks(context, options)
    addGuestAdministration(context, options)
  }
}

function addGroupDirectory({ routes }: EntryContext, options: TeamOptions): void {
  const searches = new Limiter('groupSearches', limiterEnv(options), groupSearchesPerMinute)
  routes.add(
    {
      method: 'POST',
      path: '/find-groups',
      access: 'user',
      summary: 'Up to 50 open groups, by name. A page may be empty although it has `next`',
      body: z.strictObject({ text: text.optional(), after: z.string().max(128).optional() }),
      answer: z.object({
        groups: z.array(openGroup),
        isPartial: z.boolean(),
        next: text.optional()
      })
    },
    async ({ caller, body }) => {
      if (!options.config.directory.search) throw new RingsetError('DIRECTORY_SEARCH_OFF')
      searches.of(caller.uid).take()
      return await findOpenGroups(options, caller.uid, body.text ?? '', body.after)
    }
  )
}

function addJoining({ routes }: EntryContext, options: TeamOptions): void {
  const links = new TeamLinks(options)
  const code = text.describe('What follows `#team=` in the link.')
  routes.add(
    {
      method: 'POST',
      path: '/team-link',
      access: 'public',
      summary: 'Check a team link, without using it',
      body: z.object({ code }),
      answer: z.object({
        prefix: text.describe('The uids of the new users begin with it.'),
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
        password: z.string().max(1_024).describe('It is only checked.'),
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

function addInvitations({ routes }: EntryContext, options: TeamOptions): void {
  const { config } = options
  routes.add(
    {
      method: 'POST',
      path: '/admin/invite',
      access: 'administrator',
      summary: 'Create an account without a role in the own tenant, and mail its link if possible',
      body: z.strictObject({
        user: text.describe('A user name or an e-mail address.'),
        name: text.optional()
      }),
      answer: personalLink
    },
    async ({ caller, body: { user, name } }) => {
      const uid = await uidToInvite(options, uidInTenant(options, caller, user))
      const api = await apiOf(options, caller)
      const account = await options.accounts.get(uid)
      // The holder of the link could read the conversations of a user who has no password yet.
      const isInUse = account ? hasConversations : isTaken
      if (!account?.isOfNewUser && (await isInUse(options, uid)))
        throw new RingsetError('ACCOUNT_EXISTS')
      return await api.inviteAccount({ uid, name, email: mailAddressOf(config, user) })
    }
  )
}

function addTeamLinks({ routes }: EntryContext, options: TeamOptions): void {
  const route = { access: 'administrator', path: '/admin/team-links' } as const
  const prefixOf = ({ uid }: Caller): string => options.directory.prefixOf(uid)
  routes.add(
    {
      ...route,
      method: 'POST',
      summary: 'Create a team link for the own tenant',
      body: z.strictObject({ limit: z.uint32(), ttlSeconds: z.uint32() }),
      answer: teamLink.extend({ code: text })
    },
    async ({ caller, body }) => {
      const link = await (await apiOf(options, caller)).createTeamLink({
        ...body,
        prefix: prefixOf(caller)
      })
      return { ...link, code: link.code! }
    }
  )
  routes.add(
    {
      ...route,
      method: 'GET',
      summary: 'The team links of the own tenant, without their codes',
      answer: z.object({ links: z.array(teamLink), isPartial: z.boolean() })
    },
    async ({ caller }) => {
      const all = { links: [] as z.input<typeof teamLink>[], isPartial: false }
      for await (const page of pagesOf((await apiOf(options, caller)).listTeamLinks)) {
        all.links.push(...page.links.filter(({ prefix }) => prefix === prefixOf(caller)))
        all.isPartial ||= page.isPartial
      }
      return all
    }
  )
  routes.add(
    {
      ...route,
      method: 'POST',
      path: '/admin/team-links/revoke',
      summary: 'End a team link',
      body: z.strictObject({ id: text }),
      answer: z.object({})
    },
    async ({ caller, body }) => (await apiOf(options, caller)).revokeTeamLink(body).then(() => ({}))
  )
}
