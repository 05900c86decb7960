import { type Clock, type Instruments, RingsetError, reasonOf } from '@ringset/base'
import { pause, within } from '@ringset/base/async'
import type { ClusterConfig } from '@ringset/control/config'
import { limiterEnv } from '@ringset/limits'
import { FailureLog } from '@ringset/net'
import { userNameOf } from '@ringset/protocol'
import type { Records } from '../records/records.ts'
import { type Attempt, GuessLimits } from './guesses/guess-limits.ts'
import { hashOf, KnownSources, type Source } from './guesses/known-sources.ts'
import { jwtVerifier } from './jwt-verifier.ts'
import { type Credentials, demoGroup, type VerifiedUser, type VerifyUser } from './user-verifier.ts'
import { checkVisibleUid } from './visible-uid.ts'
import { webhookVerifier } from './webhook-verifier.ts'

/**
 * Rejections are delayed to a multiple of this time, so that timing does not reveal whether the
 * user exists.
 */
const refusalStepMs = 500

/** A sign-in continues without the known sources if their set takes longer than this. */
const sourcesTimeoutMs = 1_000

export interface SignInOptions extends Instruments {
  readonly settings: ClusterConfig['entry']
  readonly records: Records
}

/** Verifies credentials, and limits the failed attempts per client address and per user. */
export class SignIn {
  readonly #options: SignInOptions
  #verify: VerifyUser
  #uidOf: (user: string) => Promise<string | undefined>
  readonly #limits: GuessLimits
  readonly #sources: KnownSources
  readonly #badUids: FailureLog

  /** Throws CONFIG_INVALID. */
  constructor(options: SignInOptions) {
    const { settings, clock } = options
    this.#options = options
    options.metrics.count('entry_sign_ins_total', 0)
    this.#badUids = new FailureLog(options.log, 'uid_refused')
    this.#verify = userVerifier(settings, clock)
    this.#limits = new GuessLimits(settings, limiterEnv(options))
    this.#sources = new KnownSources(options.records, clock.wallMs)
    this.#uidOf = user => this.#sources.uidOf(keyOf(user))
    options.records.onErase(uid => this.#sources.forget(uid))
  }

  /** Replaces the verifier with one from a service, which derives the uid from the user name. */
  use(verify: VerifyUser, uidOf: (user: string) => Promise<string | undefined>): void {
    this.#verify = verify
    this.#uidOf = uidOf
  }

  /** Rejects with the errors of `VerifyUser`, and with RATE_LIMITED. */
  async login(credentials: Credentials, address: string): Promise<VerifiedUser> {
    const { signIn } = this.#options.settings
    // A JWT cannot be guessed, so other failed attempts must not block a valid JWT.
    if (signIn !== 'webhook' && signIn !== 'accounts') {
      return await this.attempt(() => this.#verify(credentials, []), address)
    }
    const { user: name = '', deviceKey, credential } = credentials
    const key = keyOf(name)
    const source = { address, deviceKey }
    const known =
      key &&
      (await ifAvailable(this.#uidOf(name).then(uid => uid && this.#sources.find(uid, source))))
    const attempt = known
      ? this.#limits.admitKnown(key, address, known)
      : await this.#limits.admitUnknown(key, address)
    const user = await this.attempt(() => this.#verify(credentials, attempt.path), address, attempt)
    // Remember the source only if no credential was given, because a credential may belong to a
    // different user than the one named.
    if (credential === undefined) {
      await this.remember(user.uid, source, signIn === 'webhook' ? key : undefined)
    }
    return user
  }

  /**
   * Checks a signed-in user's password. Rejects with the same errors as `login`.
   * @param signIn the caller's sign-in, which gets its own budget of attempts. Callers without a
   * sign-in share a budget per user.
   */
  async confirm<T>(
    uid: string,
    address: string,
    signIn: { readonly id: number; onUsedUp(): Promise<void> } | undefined,
    verify: (attempt: Attempt) => Promise<T>
  ): Promise<T> {
    let attempt: Attempt
    try {
      attempt = this.#limits.admitKnown(keyOf(uid), address, `signed in ${signIn?.id ?? ''}`)
    } catch (error) {
      await signIn?.onUsedUp()
      throw error
    }
    return await this.attempt(() => verify(attempt), address, attempt)
  }

  /** Gives the source of a complete sign-in its own budget and reserved capacity. */
  async remember(uid: string, source: Source, nameKey?: string): Promise<void> {
    await ifAvailable(this.#sources.add(uid, source, nameKey))
  }

  /**
   * Forgets all other sources after a password change: they may belong to someone who knew the old
   * password.
   */
  async rememberOnly(uid: string, source: Source): Promise<void> {
    await ifAvailable(this.#sources.forget(uid).then(() => this.remember(uid, source)))
  }

  /**
   * Counts, logs and delays the refusals of `verify`. Rejects with the errors of `verify`, and with
   * RATE_LIMITED.
   * @param attempt the rate-limited attempt. Pass it if the credentials can be guessed.
   */
  async attempt<T>(verify: () => Promise<T>, address: string, attempt?: Attempt): Promise<T> {
    const { settings, clock, metrics } = this.#options
    const startMs = clock.nowMs()
    try {
      const user = await verify()
      attempt?.forget()
      metrics.count('entry_sign_ins_total')
      return user
    } catch (error) {
      const code = error instanceof RingsetError ? error.code : 'INTERNAL'
      if (code === 'BAD_UID' && settings.signIn !== 'demo') {
        this.#badUids.warn('', { reason: reasonOf(error) })
      }
      if (code === 'SIGN_IN_REFUSED' || code === 'NOT_ADMITTED') {
        if (attempt === undefined) this.#limits.countRefusal(address)
        await this.#refused(address, clock.nowMs() - startMs, (error as Error).cause)
      } else attempt?.forget()
      throw error
    }
  }

  /**
   * @param cause why a JWT or the response of a provider is refused; undefined for wrong passwords.
   */
  async #refused(address: string, tookMs: number, cause: unknown): Promise<void> {
    const reason = reasonOf(cause)
    // Omit the user name, because some users type their password into that field.
    this.#options.log.info('sign_in_refused', { address, ...(reason === '' ? {} : { reason }) })
    await pause(refusalStepMs - (tookMs % refusalStepMs))
  }
}

/** Verifies users as configured. Throws CONFIG_INVALID when a key cannot be read. */
export function userVerifier(settings: ClusterConfig['entry'], clock: Clock): VerifyUser {
  switch (settings.signIn) {
    case 'jwt':
      return jwtVerifier(settings.jwt, clock)
    case 'webhook':
      return webhookVerifier(settings.webhook)
    case 'demo':
      return async ({ user = '' }) => {
        checkVisibleUid(user, 'the name')
        if (user === demoGroup.owner) throw new RingsetError('BAD_UID', 'the name is reserved')
        return { uid: user, claims: { userName: user } }
      }
    case 'accounts':
    case 'oidc':
      // `SignIn.use` installs the verifier for built-in accounts.
      return async () => {
        throw new RingsetError('SIGN_IN_REFUSED', 'sign in with the identity provider')
      }
    case 'none':
      return async () => {
        const text = 'sign-in is disabled: `entry.signIn` is `none`'
        throw new RingsetError('UNSUPPORTED', text)
      }
  }
}

/**
 * The rate limit key for a user name. A service may accept a name in several forms, which must all
 * share one budget. The key is a hash because normalisation can make a name 18 times as long. Empty
 * without a name.
 */
function keyOf(user: string): string {
  const name = (userNameOf(user) || user).normalize('NFKC').trim().toLowerCase()
  return name && hashOf(name)
}

function ifAvailable<T>(call: Promise<T>): Promise<T | undefined> {
  return within(
    sourcesTimeoutMs,
    call.catch(() => undefined)
  )
}
