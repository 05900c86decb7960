import { createHash } from 'node:crypto'
import { type Clock, type Log, RingsetError, reasonOf } from '@ringset/base'
import { within } from '@ringset/base/async'
import {
  allowsDirectorySearch,
  type ClusterConfig,
  refusesUnknownUsers,
  requireAction,
  requireDirectorySearch
} from '@ringset/control/config'
import { Limiter } from '@ringset/limits'
import { FailureLog } from '@ringset/net'
import type { HttpClient } from '@ringset/net/http'
import { p2pSession } from '@ringset/protocol'
import type { Feature, OwnProfile } from '@ringset/protocol/features'
import { z } from 'zod'
import type { Caller } from '../callers/callers.ts'
import type { ExamineField } from '../routes/examine-field.ts'
import {
  type Json,
  type ServedMethod,
  type ServedMethods,
  serveMethods
} from '../routes/method-routes.ts'
import type { EntryContext, EntryService } from '../routes/service.ts'
import { parse } from '../routes/service-routes.ts'
import type { SigningIn } from '../sign-in/sign-in-hooks.ts'
import type { Directory, FullProfile } from './directory.ts'
import { checkedHandle, checkedName, checkedStatus, nameFrom } from './names.ts'
import { checkedPicture, type Picture, pictureLimits } from './pictures.ts'

export const serviceLimits = {
  /**
   * The rate limit for a user's profile changes. Each takes several writes across sets.
   * @limit Sign-in and profiles: changes of the user's own profile per minute, at each entry point
   * → `RATE_LIMITED`
   */
  changesPerMinute: 20,
  /**
   * How long a sign-in waits for the profile update. After that, the update continues in the
   * background.
   */
  signInWaitMs: 1_000,
  /** The concurrency limit and timeout for fetching pictures from identity providers. */
  fetches: 8,
  fetchMs: 5_000
} as const

export interface DirectoryServiceOptions {
  readonly directory: Directory
  /** The live configuration, which is updated in place. */
  readonly config: Pick<
    ClusterConfig,
    'permissions' | 'cluster' | 'console' | 'directory' | 'entry'
  >
  /** Fetches pictures from identity providers. It must refuse private addresses. */
  readonly http: Pick<HttpClient, 'request' | 'close'>
  readonly examine: ExamineField
  readonly log: Log
  readonly clock: Clock
  features(): Feature[]
  /** Called on a user's first sign-in, and on later sign-ins until it succeeds. */
  welcome?(uid: string): Promise<void>
}

const text = (description: string) => z.string().meta({ description })
const ownProfile = z
  .looseObject({
    canSearch: z.boolean(),
    mayInvite: z.boolean().optional(),
    mayManageGuests: z.boolean().optional(),
    mayExport: z.boolean().optional(),
    teamName: text('Missing unless an administrator has set it.').optional(),
    features: z.array(z.string()).meta({ description: 'The enabled features.' }).optional(),
    refusesUnknownUsers: z.boolean(),
    namePrefix: text("The names of the user's groups and rooms must begin with it.")
  })
  .describe('Also has the fields of a profile, as `POST /v1/update-profile` returns them.')
const profileText = z.string().max(1_024).optional()

/** Serves the routes in docs/reference/rules.md, and updates profiles on sign-in. */
export function directoryService(options: DirectoryServiceOptions): EntryService {
  return context => {
    addOwnProfile(context, options)
    const limits = { bodyLimit: 32 * 1024 }
    serveMethods(context, profileReads(context, options), limits)
    const signIns = new SignInProfiles(context, options)
    context.signIns.onBegin(user => signIns.begin(user))
    context.routes.app.addHook('onClose', async () => options.http.close())
  }
}

function addOwnProfile(context: EntryContext, options: DirectoryServiceOptions): void {
  const { routes, callers } = context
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
    ...(['accounts', 'oidc'].includes(config.entry.signIn) &&
      !(await callers.isGuest(caller)) && { mayExport: true }),
    features: options.features(),
    canSearch: allowsDirectorySearch(config) && !(await callers.isGuest(caller)),
    refusesUnknownUsers: refusesUnknownUsers(config),
    namePrefix: config.cluster.isolateTenants ? directory.prefixOf(full.uid) : ''
  })
  routes.add(
    {
      method: 'GET',
      path: '/profile',
      access: 'guest',
      summary: 'Get your own profile, created if it is missing, and what this sign-in may do',
      answer: ownProfile
    },
    async ({ caller }) => ({ ...(await own(caller, await directory.ensure({ uid: caller.uid }))) })
  )
  const updateProfile: ServedMethod = {
    fields: ['name', 'handle', 'status', 'isListed', 'picture'],
    async complete(change, caller) {
      requireAction(config, 'profile', '')
      changes.of(caller.uid).take()
      return await examined(options, caller.uid, await callers.isGuest(caller), change)
    }
  }
  const limits = { bodyLimit: 2 * pictureLimits.bytes }
  serveMethods(context, { updateProfile }, limits)
}

/** Passes the changed fields through the hook, in the form in which they would be stored. */
async function examined(
  { directory, examine }: DirectoryServiceOptions,
  uid: string,
  isGuest: boolean,
  change: Json
): Promise<Json> {
  const checks = { name: checkedName, handle: checkedHandle, status: checkedStatus }
  const before = await directory.fullProfile(uid)
  const place = p2pSession(uid, uid)
  const result = { ...change }
  for (const name of ['name', 'handle', 'status'] as const) {
    const given = parse(profileText, change[name], name)
    if (given === undefined || given === before?.[name]) continue
    const text = checks[name](given)
    // Guests may not change their handle, because HANDLE_TAKEN would reveal which handles exist.
    if (isGuest && name === 'handle' && text !== before?.handle) {
      throw new RingsetError('FORBIDDEN', 'a guest cannot change their handle')
    }
    result[name] = await examine({ field: `profile.${name}`, uid, place, text })
  }
  return result
}

function profileReads(
  { callers }: EntryContext,
  { config }: DirectoryServiceOptions
): ServedMethods {
  return {
    getProfiles: { fields: ['uids'] },
    getProfilePicture: { fields: ['uid'] },
    findProfiles: {
      fields: ['text', 'handle', 'limit', 'pageToken'],
      async complete(request, caller) {
        // Guests may look up an exact handle too. `Directory` confines that to their scope.
        if (typeof request.handle === 'string') return request
        if (await callers.isGuest(caller))
          throw new RingsetError('FORBIDDEN', 'a guest cannot search the directory')
        requireDirectorySearch(config)
        return request
      }
    }
  }
}

/** Creates and updates profiles at sign-ins. A failure does not block the sign-in. */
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
    // Run the hook on the name, because many identity providers let users choose it.
    const text = nameFrom(name)
    const about = { field: 'profile.name', uid, place: p2pSession(uid, uid) } as const
    const isKnown = text === undefined || text === before?.name
    const allowed = isKnown
      ? text
      : await this.#options.examine({ ...about, text }).catch(() => undefined)
    if (isNew) await this.#options.welcome?.(uid)
    await directory.ensure({ uid, name: allowed, userName })
    if (before?.state === 'invited') await directory.label(uid, 'isInvited', false)
    // If too many fetches are running, the next sign-in fetches the picture.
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
    throw new RingsetError('HTTP_FAILED', `the picture URL returned status ${status}`)
  }

  readonly #report = (error: unknown): void => {
    const code = error instanceof RingsetError ? error.code : 'INTERNAL'
    this.#failures.warn(code, { code, reason: reasonOf(error) })
  }
}
