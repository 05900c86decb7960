import { createHash } from 'node:crypto'
import { RingsetError, reasonOf } from '@ringset/core/base/errors.ts'
import type { Clock, Log } from '@ringset/core/base/ports.ts'
import { within } from '@ringset/core/base/wait.ts'
import { Limiter } from '@ringset/core/limits'
import { recordLimits } from '@ringset/core/protocol/packets/record-kinds.ts'
import type { Feature, OwnProfile, ProfileChange } from '@ringset/core/protocol/records/profile.ts'
import { p2pSession } from '@ringset/core/protocol/session.ts'
import { FailureLog } from '@ringset/net/failure-log.ts'
import type { HttpClient } from '@ringset/net/http-client.ts'
import { z } from 'zod'
import { refusesUnknownUsers } from '#config/schema/directory-schema.ts'
import type { ClusterConfig } from '#config/schema/schema.ts'
import type { Caller } from '../callers/callers.ts'
import type { ExamineField } from '../routes/examine-field.ts'
import type { EntryContext, EntryService } from '../routes/service.ts'
import type { SigningIn } from '../sign-in/sign-in-hooks.ts'
import { type Directory, directoryLimits, type FullProfile } from './directory.ts'
import { checkedHandle, checkedName, checkedStatus, nameFrom } from './names.ts'
import { checkedPicture, type Picture, pictureLimits } from './pictures.ts'

export const serviceLimits = {
  /** Changes of the own profile. Each one is several writes in several sets. */
  changesPerMinute: 20,
  /** A sign-in waits this long for its profile, which is then completed in the background. */
  signInWaitMs: 1_000,
  /** Pictures of identity providers that are being fetched, and the timeout of each. */
  fetches: 8,
  fetchMs: 5_000
} as const

export interface DirectoryServiceOptions {
  readonly directory: Directory
  /** Changes in place. */
  readonly config: Pick<ClusterConfig, 'cluster' | 'console' | 'directory' | 'entry'>
  /** Fetches the pictures of identity providers. It must refuse private addresses. */
  readonly http: Pick<HttpClient, 'request' | 'close'>
  readonly examine: ExamineField
  readonly log: Log
  readonly clock: Clock
  features(): Feature[]
  /** Called at the first sign-in of a user, and at the next ones until it has resolved. */
  welcome?(uid: string): Promise<void>
}

const text = (description: string) => z.string().max(1_024).meta({ description })
const uid = z.string().max(256)
const profile = z.object({
  uid,
  name: text('Not unique: show it together with the handle.'),
  handle: text('Unique, without `@`. That of another tenant ends with `@TENANT`.'),
  status: text('Empty without one.'),
  pictureId: text('Changes with the picture; empty without one.'),
  state: z.enum(['invited', 'deactivated']).optional(),
  isBot: z.boolean().optional(),
  isGuest: z.boolean().optional()
})
const isListed = z.boolean().meta({ description: 'Whether a search finds the user.' })
const isPartial = z.boolean().meta({ description: 'People of a set that is down may be missing.' })
const ownProfile = profile.extend({
  isListed,
  canSearch: z.boolean(),
  mayInvite: z.boolean().optional(),
  mayManageGuests: z.boolean().optional(),
  teamName: text('Missing unless an administrator has set it.').optional(),
  features: z.array(z.string()).meta({ description: 'The features that are on.' }).optional(),
  refusesUnknownUsers: z.boolean(),
  namePrefix: text("The names of the user's groups and rooms must begin with it.")
})
const profileChange = z.strictObject({
  name: text('1 to 64 characters.').optional(),
  handle: text('1 to 32 letters and digits, with `.`, `_` or `-` between them.').optional(),
  status: text('At most 140 characters.').optional(),
  isListed: isListed.optional(),
  picture: z.base64().meta({ description: 'PNG, JPEG or WebP. Empty removes it.' }).optional()
})

/** The routes of docs/reference/rules.md, and the profile at a sign-in. */
export function directoryService(options: DirectoryServiceOptions): EntryService {
  return context => {
    addOwnProfile(context, options)
    addReads(context, options)
    const signIns = new SignInProfiles(context, options)
    context.signIns.onBegin(user => signIns.begin(user))
    context.routes.app.addHook('onClose', async () => options.http.close())
  }
}

function addOwnProfile({ routes, callers }: EntryContext, options: DirectoryServiceOptions): void {
  const { directory, config } = options
  const changes = new Limiter(
    'profileChanges',
    callers.budgets.env,
    () => serviceLimits.changesPerMinute
  )
  const managesAccounts = async (caller: Caller): Promise<boolean> =>
    ['accounts', 'oidc'].includes(config.entry.signIn) &&
    config.console.enabled &&
    (await callers.roleOf(caller)) === 'administrator'
  const own = async (caller: Caller, full: FullProfile): Promise<OwnProfile> => ({
    ...full,
    ...((await managesAccounts(caller)) && {
      mayManageGuests: true,
      ...(config.entry.signIn === 'accounts' && { mayInvite: true })
    }),
    ...(config.directory.teamName && { teamName: config.directory.teamName }),
    features: options.features(),
    canSearch: config.directory.search && !(await callers.isGuest(caller)),
    refusesUnknownUsers: refusesUnknownUsers(config),
    namePrefix: config.cluster.isolateTenants ? directory.prefixOf(full.uid) : ''
  })
  const route = { path: '/profile', access: 'guest', answer: ownProfile } as const
  routes.add(
    { ...route, method: 'GET', summary: 'The own profile. It is created if it is missing' },
    async ({ caller }) => own(caller, await directory.ensure({ uid: caller.uid }))
  )
  routes.add(
    {
      ...route,
      method: 'POST',
      summary: 'Changes the given fields of the own profile',
      body: profileChange,
      options: { bodyLimit: 2 * pictureLimits.bytes }
    },
    async ({ caller, body }) => {
      changes.of(caller.uid).take()
      if (body.handle !== undefined && (await callers.isGuest(caller))) {
        // HANDLE_TAKEN would show which handles exist.
        const present = await directory.fullProfile(caller.uid)
        if (checkedHandle(body.handle) !== present?.handle) {
          throw new RingsetError('FORBIDDEN', 'a guest cannot change the handle')
        }
      }
      const picture = body.picture === undefined ? undefined : Buffer.from(body.picture, 'base64')
      const change = await examined(options, caller.uid, { ...body, picture })
      return own(caller, await directory.update(caller.uid, change))
    }
  )
}

/** Passes the texts that change through the hook, in the form in which they would be stored. */
async function examined(
  { directory, examine }: DirectoryServiceOptions,
  uid: string,
  change: ProfileChange
): Promise<ProfileChange> {
  const checks = { name: checkedName, handle: checkedHandle, status: checkedStatus }
  const before = await directory.fullProfile(uid)
  const place = p2pSession(uid, uid)
  const result = { ...change }
  for (const name of ['name', 'handle', 'status'] as const) {
    const given = change[name]
    if (given === undefined || given === before?.[name]) continue
    result[name] = await examine({
      field: `profile.${name}`,
      uid,
      place,
      text: checks[name](given)
    })
  }
  return result
}

/** They use POST, so that the logs of proxies have no names. */
function addReads({ routes }: EntryContext, { directory, config }: DirectoryServiceOptions): void {
  // `Directory` shows a guest only the users within the scope.
  const read = { method: 'POST', access: 'guest' } as const
  routes.add(
    {
      ...read,
      path: '/profiles',
      summary: 'The profiles of those users who have one. The sets of `unavailable` did not answer',
      body: z.strictObject({ uids: z.array(uid).max(directoryLimits.batchUsers) }),
      answer: z.object({ profiles: z.array(profile), unavailable: z.array(uid) }),
      options: { bodyLimit: 32 * 1024 }
    },
    async ({ caller, body: { uids } }) => {
      const reads = await Promise.allSettled(uids.map(uid => directory.profile(uid, caller.uid)))
      return {
        profiles: reads.flatMap(read => (read.status === 'fulfilled' && read.value) || []),
        unavailable: uids.filter((_, i) => reads[i]!.status === 'rejected')
      }
    }
  )
  routes.add(
    {
      ...read,
      path: '/profile-picture',
      summary: 'The picture of a user, in Base64. Without one the answer has no fields',
      body: z.strictObject({ uid }),
      answer: z.object({ type: z.string().optional(), data: z.string().optional() })
    },
    async ({ caller, body }) => {
      const picture = await directory.picture(body.uid, caller.uid)
      return picture ? { type: picture.type, data: picture.bytes.toString('base64') } : {}
    }
  )
  routes.add(
    {
      ...read,
      path: '/find-handle',
      summary: 'The user with exactly this handle',
      body: z.strictObject({ handle: z.string().max(256) }),
      answer: profile
    },
    ({ caller, body }) => directory.resolve(body.handle, caller.uid)
  )
  routes.add(
    {
      ...read,
      access: 'user',
      path: '/find-people',
      summary: 'People of the own tenant, by the beginning of their name or handle',
      body: z.strictObject({
        text: z.string().max(256),
        limit: z
          .int()
          .min(1)
          .max(directoryLimits.searchResultsMax)
          .optional()
          .describe('Default: 20.')
      }),
      answer: z.object({
        profiles: z.array(profile),
        isPartial,
        hasMore: z.boolean().optional().describe('Further people match.')
      })
    },
    async ({ caller, body }) => {
      if (!config.directory.search) throw new RingsetError('DIRECTORY_SEARCH_OFF')
      return await directory.search(directory.prefixOf(caller.uid), body.text, body.limit)
    }
  )
  routes.add(
    {
      ...read,
      access: 'user',
      path: '/list-people',
      summary: 'Up to 50 people of the own tenant, by name',
      body: z.strictObject({
        after: text('`next` of the previous page.').max(recordLimits.keyBytes).optional()
      }),
      answer: z.object({
        profiles: z.array(profile),
        isPartial,
        next: text('Missing on the last page.').optional()
      })
    },
    async ({ caller, body }) => {
      if (!config.directory.search) throw new RingsetError('DIRECTORY_SEARCH_OFF')
      return await directory.list(directory.prefixOf(caller.uid), body.after)
    }
  )
}

/** Creates and updates profiles at sign-ins. A failure does not keep the user out. */
class SignInProfiles {
  readonly #context: EntryContext
  readonly #options: DirectoryServiceOptions
  readonly #failures: FailureLog
  #fetches = 0

  constructor(context: EntryContext, options: DirectoryServiceOptions) {
    this.#context = context
    this.#options = options
    this.#failures = new FailureLog(options.log, 'profile_failed')
  }

  async begin(user: SigningIn): Promise<void> {
    const done = this.#ensure(user).catch(this.#report)
    await within(serviceLimits.signInWaitMs, done)
  }

  async #ensure({ uid, name, userName, pictureUrl }: SigningIn): Promise<void> {
    const { directory, clock } = this.#options
    // An erased user is banned, and must not get a profile again.
    const before = await directory.fullProfile(uid)
    const isNew = before === undefined || before.state === 'invited'
    if (isNew && (await this.#context.callers.hasEnded({ uid, signInId: clock.wallMs() + 1 })))
      return
    // Users can choose their name at many identity providers.
    const text = nameFrom(name)
    const about = { field: 'profile.name', uid, place: p2pSession(uid, uid) } as const
    const isKnown = text === undefined || text === before?.name
    const allowed = isKnown
      ? text
      : await this.#options.examine({ ...about, text }).catch(() => undefined)
    if (isNew) await this.#options.welcome?.(uid)
    await directory.ensure({ uid, name: allowed, userName })
    if (before?.state === 'invited') await directory.label(uid, 'isInvited', false)
    // Otherwise the next sign-in fetches it.
    if (pictureUrl === undefined || this.#fetches >= serviceLimits.fetches) return
    const source = createHash('sha256').update(pictureUrl).digest('base64url').slice(0, 16)
    this.#fetches++
    void directory
      .providePicture(uid, source, () => this.#fetch(pictureUrl))
      .catch(this.#report)
      .finally(() => this.#fetches--)
  }

  async #fetch(url: string): Promise<Picture> {
    const { status, body } = await this.#options.http.request(url, {
      timeoutMs: serviceLimits.fetchMs,
      answerBytes: pictureLimits.bytes,
      redirects: 3
    })
    if (status === 200) return checkedPicture(body)
    throw new RingsetError('HTTP_FAILED', `the address of a picture has the status ${status}`)
  }

  readonly #report = (error: unknown): void => {
    const code = error instanceof RingsetError ? error.code : 'INTERNAL'
    this.#failures.warn(code, { code, reason: reasonOf(error) })
  }
}
