import { networkOf, RingsetError } from '@ringset/base'
import type { ClusterConfig } from '@ringset/control/config'
import { Limiter } from '@ringset/limits'
import { operatorOrigin } from '@ringset/net'
import { type UserRole, userRoles } from '@ringset/protocol/records'
import { guestOrigin, type KeyStamp, requireOpen } from '@ringset/routing-table/access'
import type { Budgets } from '../budgets/budgets.ts'
import { ConnectTokens, type TokenOptions } from './connect-tokens.ts'
import type { GuestScopes } from './guest-scopes.ts'
import { RecentAnswers } from './recent-answers.ts'

/** The owner of a connect token. */
export interface Caller {
  readonly uid: string
  /**
   * Identifies one of the user's sign-ins, and thus a device. It is the issue time of all of that
   * sign-in's tokens. Each token that a back end has issued counts as a sign-in of its own.
   */
  readonly signInId: number
  /**
   * Whether the token was issued by the current sign-in method or, if there is none, by an
   * operator.
   */
  readonly isSignedIn?: boolean
  /** Set if the token derives from an API key. */
  readonly keyStamp?: KeyStamp | undefined
}

export interface CallerOptions extends TokenOptions {
  readonly settings: ClusterConfig['entry']
  readonly budgets: Budgets
  readonly guestScopes: Pick<GuestScopes, 'requireReadable'>
}

interface Request {
  readonly headers: { readonly authorization?: string | undefined }
  readonly ip: string | undefined
}

/** The per-sign-in allowance for `Route.isRecovery` routes once the user's limit is exhausted. */
const recoveryRequestsPerMinute = 30

interface SignInFacts {
  /** Undefined if the token does not come from a sign-in. */
  roleOf(caller: Caller): Promise<UserRole | undefined>
  provedAtMs(caller: Caller): Promise<number>
}

/** Authenticates requests by their connect token, and limits them per user or per address. */
export class Callers {
  readonly #options: CallerOptions
  readonly #ofAddress: Limiter
  readonly #ofUser: Limiter
  readonly #ofSignIn: Limiter
  readonly #tokens: ConnectTokens
  readonly #roles: RecentAnswers<UserRole>
  readonly #signIns: SignInFacts
  readonly #roleSources: ((uid: string) => Promise<UserRole>)[] = []
  #condition = async (_: Caller): Promise<boolean> => true

  constructor(options: CallerOptions, signIns: SignInFacts) {
    const { settings, clock } = options
    const { env } = options.budgets
    this.#options = options
    this.#ofAddress = new Limiter(
      'addressRequests',
      env,
      () => settings.requestsPerMinutePerAddress
    )
    this.#ofUser = new Limiter('userRequests', env, () => settings.requestsPerMinutePerUser)
    this.#ofSignIn = new Limiter('recoveryRequests', env, recoveryRequestsPerMinute)
    this.#signIns = signIns
    this.#roles = new RecentAnswers(clock.nowMs)
    this.#tokens = new ConnectTokens(options)
  }

  /** Rate-limits an anonymous request by address. Throws RATE_LIMITED. */
  limitAddress({ ip }: Pick<Request, 'ip'>): void {
    // A socket that has already been reset has no address.
    if (ip === undefined) throw new RingsetError('BAD_REQUEST', 'the connection was closed')
    this.#ofAddress.of(networkOf(ip)).take()
  }

  /**
   * The caller of a request with `authorization: Bearer TOKEN`. A refused request counts against
   * its address, so that a revoked token cannot use up the limit of its user. Rejects with the
   * errors of `check`, and with BAD_TOKEN, TOKEN_EXPIRED and RATE_LIMITED.
   */
  async authenticate(request: Request, isRecovery = false): Promise<Caller> {
    const { settings } = this.#options
    let caller: Caller
    try {
      const claim = this.#tokens.claimOf(bearerOf(request))
      const origin = settings.signIn === 'none' ? operatorOrigin : settings.signIn
      const isSignedIn =
        claim.origin === guestOrigin
          ? ['accounts', 'oidc'].includes(origin)
          : claim.origin === origin
      caller = { uid: claim.uid, signInId: claim.issuedAtMs, isSignedIn, keyStamp: claim.keyStamp }
      await this.#tokens.check(claim)
    } catch (error) {
      this.limitAddress(request)
      throw error
    }
    const { uid, signInId, isSignedIn } = caller
    await this.budgets.limited(uid, () => {
      if (!isRecovery || !isSignedIn) this.#ofUser.of(uid).take()
      else if (this.#ofUser.of(uid).tryTake() > 0) this.#ofSignIn.of(`${signInId} ${uid}`).take()
    })
    return caller
  }

  get budgets(): Budgets {
    return this.#options.budgets
  }

  /**
   * Rejects with BANNED or TOKEN_REVOKED, within a second of a ban or a sign-out. If the user's set
   * is not responding, its last response is used. If no response is cached, this rejects with the
   * set's error.
   */
  check({ uid, signInId, keyStamp }: Caller): Promise<void> {
    return this.#tokens.check({ uid, issuedAtMs: signInId, keyStamp })
  }

  /** Whether an authenticated caller is a guest. A promotion takes effect within a second. */
  isGuest({ uid }: Caller): Promise<boolean> {
    return this.#tokens.isGuest(uid)
  }

  /** Rejects with NOT_MEMBER or USER_UNKNOWN for a conversation outside a guest's scope. */
  async requireScope(caller: Caller, sessions: string[]): Promise<void> {
    if (sessions.length === 0 || !(await this.isGuest(caller))) return
    await this.#options.guestScopes.requireReadable(caller.uid, sessions)
  }

  /** Throws SET_UNAVAILABLE while the passwords and links of this user may be outdated. */
  requireOpen(uid: string): void {
    requireOpen(this.#options.table().table, uid)
  }

  /**
   * Checks a user who has no token yet. Rejects with BANNED, and with the error of the user's set.
   */
  async requireUnbanned(uid: string): Promise<void> {
    this.requireOpen(uid)
    if ((await this.#options.accessOf(uid)).bannedSinceMs > 0) throw new RingsetError('BANNED')
  }

  /** Whether the sign-in was signed out or its user is banned. Otherwise like `check`. */
  async hasEnded({ uid, signInId, keyStamp }: Caller): Promise<boolean> {
    this.requireOpen(uid)
    return (await this.#tokens.refusalOf({ uid, issuedAtMs: signInId, keyStamp })) !== undefined
  }

  /**
   * Drops cached state after this entry point revokes a sign-in, so that it takes effect
   * immediately.
   */
  forget(uid: string): void {
    this.#tokens.forget(uid)
  }

  /**
   * Sets the condition, such as a second factor, that a sign-in must meet to use its role or renew
   * tokens.
   */
  setCondition(condition: (caller: Caller) => Promise<boolean>): void {
    this.#condition = condition
  }

  meetsCondition(caller: Caller): Promise<boolean> {
    return this.#condition(caller)
  }

  /** Registers a role source for a sign-in method that stores roles per user. */
  addRoles(source: (uid: string) => Promise<UserRole>): void {
    this.#roleSources.push(source)
  }

  /** When the caller last entered credentials; 0 if that is unknown. */
  provedAtMs(caller: Caller): Promise<number> {
    return this.#signIns.provedAtMs(caller)
  }

  /**
   * The highest role of an authenticated caller. A token issued by a back end has none: the
   * permission to issue tokens must not include control of the cluster.
   */
  roleOf(caller: Caller): Promise<UserRole> {
    const { uid, signInId } = caller
    if (!caller.isSignedIn) return Promise.resolve('none')
    return this.#roles.get(`${signInId} ${uid}`, async () => {
      const { signIn, administrators, viewers } = this.#options.settings
      const own = signIn === 'none' ? 'none' : await this.#signIns.roleOf(caller)
      // Guests never have a role, because it would show them all users and groups.
      if (own === undefined || (await this.isGuest(caller))) return 'none'
      const roles = [own, ...(await Promise.all(this.#roleSources.map(source => source(uid))))]
      // Checked after the roles, because the condition depends on them.
      if (!(await this.#condition(caller))) return 'none'
      if (administrators.includes(uid) || roles.includes('administrator')) return 'administrator'
      return viewers.includes(uid) || roles.includes('viewer') ? 'viewer' : 'none'
    })
  }

  /** Rejects with FORBIDDEN unless the caller has this role or a higher one. */
  async requireRole(caller: Caller, needed: UserRole): Promise<void> {
    if (userRoles.indexOf(await this.roleOf(caller)) >= userRoles.indexOf(needed)) return
    throw new RingsetError('FORBIDDEN', `this request requires the role ${needed}`)
  }
}

/** The bearer token, or an empty string. */
export function bearerOf({ headers }: Pick<Request, 'headers'>): string {
  return /^Bearer (\S+)$/i.exec(headers.authorization ?? '')?.[1] ?? ''
}

export const consoleIsOff = () => new RingsetError('FORBIDDEN', '`console.enabled` is false')
