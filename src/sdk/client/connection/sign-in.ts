import { type Clock, type Log, RingsetError } from '@ringset/base'
import { parseJson } from '@ringset/base/input'
import { claimedUid } from '@ringset/protocol'
import type { HttpMethod, RequestOptions, TokenSource } from '../api.ts'
import { withTimeout } from '../promises.ts'
import { callWithTimeout, type SavedState } from '../store/saved-state.ts'
import type { StoredValues } from '../store/store.ts'
import type { AddressBook } from './address-book.ts'
import type { EntryApi, SignedIn } from './entry-api.ts'
import { refusedTokens } from './final-errors.ts'

export interface SignInOptions {
  readonly user?: string | undefined
  readonly password?: string | undefined
  readonly credential?: TokenSource | undefined
  readonly renewal?: string | undefined
  readonly deviceKey?: string | undefined
  readonly deviceName?: string | undefined
  readonly uid?: string | undefined
  readonly token?: TokenSource | undefined
  readonly entry: EntryApi | undefined
  readonly book: AddressBook
  /** The store, if other tabs also write to it. */
  readonly database?: { peek(): Promise<StoredValues> } | undefined
  readonly log: Log
  readonly clock: Clock
  /** Called with the uid of a new session. Throws if the store belongs to another user. */
  readonly claim: (uid: string) => void
}

interface Session extends SignedIn {
  /** The name with which the user signed in. It can differ from the uid. */
  readonly user: string | undefined
  /** When the token expires, in wall-clock time. */
  readonly expiresAtMs: number
}

export const signInKey = 'signIn'
/** A token that expires within this time is replaced before it is used. */
const usableMs = 10_000
/** The timeout for the application's token or credential function. */
const tokenTimeoutMs = 30_000

/**
 * Provides connect tokens and the addresses of gateways: from the entry point, from the last run,
 * or as the application has configured them.
 */
export class SignIn {
  readonly #options: SignInOptions
  #session: Session | undefined
  #deviceKey: string | undefined
  #storedUser: string | undefined
  #hasFreshGateways = false
  #saved: SavedState | undefined
  /** The application's last token. */
  #ownToken: string | undefined
  #renewal: Promise<string> | undefined

  constructor(options: SignInOptions) {
    this.#options = options
  }

  /** Empty until the first sign-in. */
  get uid(): string {
    return this.#options.uid ?? this.#session?.uid ?? ''
  }

  /** False while the store may belong to a different user than the one who is signing in. */
  get ownsStore(): boolean {
    return this.uid !== '' || this.#storedUser === this.#options.user
  }

  /**
   * The default timeout for the first connection. During a guessing attack, a password sign-in
   * needs several tries.
   */
  get connectTimeoutMs(): number {
    return this.#options.password ? 120_000 : 30_000
  }

  get entryUrl(): string | undefined {
    return this.#options.entry?.url
  }

  /** Whether a new token can be fetched if the current token is refused. */
  get renews(): boolean {
    return typeof this.#options.token !== 'string'
  }

  get #isProofGiven(): boolean {
    const { password, credential, renewal } = this.#options
    return (password ?? renewal) !== undefined || typeof credential === 'string'
  }

  /**
   * Resumes the session from an earlier run of the same user. A given password or credential must
   * be verified, so it begins a new session. A function provides credentials only when they are
   * needed.
   */
  restore(values: StoredValues, saved: SavedState): void {
    this.#saved = saved
    this.#deviceKey = values.get('deviceKey')
    const session = storedSession(values)
    const { user, book, entry } = this.#options
    if (session === undefined || entry === undefined) return
    this.#storedUser = session.user
    book.assigned(session.gateways, session.fallbacks, session.relays)
    if (user !== undefined && user === session.user && !this.#isProofGiven) this.#session = session
  }

  /**
   * Returns a connect token. Rejects with SIGN_IN_REFUSED, NO_ENTRY_POINT, NO_GATEWAY,
   * INVALID_ARGUMENT, UNREACHABLE …
   * @param newer true if the last token was refused or is about to expire.
   */
  async token(newer: boolean): Promise<string> {
    const token = await this.#connectToken(newer)
    if (!this.#options.book.isEmpty) return token
    throw new RingsetError('NO_GATEWAY', 'the entry point has no gateway for the user')
  }

  /** Aborts the pending requests for tokens and gateways. */
  cancel(): void {
    this.#options.entry?.cancel()
  }

  /** Revokes the sign-in at the entry point, if the entry point is reachable. */
  async end(): Promise<void> {
    const { entry, renewal: given, log } = this.#options
    const renewal = this.#session?.renewal ?? given
    if (renewal === undefined) return
    await entry
      ?.logout(renewal)
      .catch(error => log.info('client_entry_failed', { error: `${error}` }))
  }

  /** See `EntryClient`. */
  async request<T>(method: HttpMethod, path: string, options: RequestOptions): Promise<T> {
    const { entry } = this.#options
    if (entry === undefined)
      throw new RingsetError('NO_ENTRY_POINT', 'the client has no `entry` option')
    const call = async (newer: boolean) =>
      entry.call<T>(method, path, options, await this.#requestToken(newer))
    const answer = await call(false).catch(error => {
      if (!mustSignInAgain(error) || !this.renews) throw error
      return call(true)
    })
    // A new password replaces the renewal secret.
    const renewal = path === 'password' && (answer as Partial<SignedIn>).renewal
    if (renewal && this.#session) await this.#keep({ ...this.#session, renewal })
    return answer
  }

  /** Saves the session. If the write fails, `SavedState` reports the error and retries. */
  async #keep(session: Session): Promise<void> {
    this.#session = session
    await this.#saved?.save({ [signInKey]: JSON.stringify(session) }).catch(() => {})
  }

  /**
   * Returns the latest renewal secret. Another tab may have rotated this tab's secret, and reusing
   * the old secret would be treated as theft.
   */
  async #newestRenewal(own: Session): Promise<string> {
    const { database } = this.#options
    if (database) await this.#saved?.save()
    if (!database || this.#saved?.error) return own.renewal
    const stored = storedSession(await callWithTimeout(() => database.peek()))
    return (stored?.uid === own.uid ? stored : own).renewal
  }

  get #isUsable(): boolean {
    return (this.#session?.expiresAtMs ?? 0) > this.#options.clock.wallMs() + usableMs
  }

  async #requestToken(newer: boolean): Promise<string> {
    const { token } = this.#options
    if (token !== undefined) return (!newer && this.#ownToken) || (await this.#fetchOwn(token))
    return !newer && this.#isUsable ? this.#session!.token : await this.#renew()
  }

  async #fetchOwn(token: TokenSource): Promise<string> {
    this.#ownToken = tokenOrThrow(ownToken(await this.#fetchToken(token), this.#options.uid!))
    return this.#ownToken
  }

  async #connectToken(newer: boolean): Promise<string> {
    const { token, entry } = this.#options
    if (token === undefined) return await this.#sessionToken(newer)
    const own = await this.#fetchOwn(token)
    if (entry !== undefined) await this.#findGateways(entry, own)
    return own
  }

  async #fetchToken(token: TokenSource): Promise<string> {
    if (typeof token === 'string') return token
    try {
      return await withTimeout(freshToken(token), tokenTimeoutMs)
    } catch (cause) {
      this.#options.log.warn('client_token_failed', { uid: this.uid, error: `${cause}` })
      throw new RingsetError('UNREACHABLE', `the token could not be fetched: ${cause}`, {}, cause)
    }
  }

  /** Fetches gateway addresses. Waits for the response only if no gateway is known yet. */
  async #findGateways(entry: EntryApi, token: string): Promise<void> {
    const { book, log } = this.#options
    if (this.#hasFreshGateways && !book.isExhausted) return
    this.#hasFreshGateways = true
    const request = entry.gateways(token).then(
      ({ gateways, fallbacks, relays }) => {
        book.assigned(gateways, fallbacks, relays)
        this.#saved?.set(signInKey, JSON.stringify({ gateways, fallbacks, relays }))
      },
      error => {
        this.#hasFreshGateways = false
        if (error.code !== 'CANCELLED') log.warn('client_entry_failed', { error: `${error}` })
        if (book.isEmpty) throw error
      }
    )
    if (book.isEmpty) await request
  }

  async #sessionToken(newer: boolean): Promise<string> {
    const { book } = this.#options
    if (newer || !this.#isUsable || book.isEmpty) return await this.#renew()
    if (!this.#hasFreshGateways || book.isExhausted) {
      this.#renew().catch(error => {
        if (error.code === 'CANCELLED') return
        this.#options.log.warn('client_entry_failed', { error: `${error}` })
      })
    }
    return this.#session!.token
  }

  /**
   * Renews the token. Concurrent callers share one request, because each sign-in would count as
   * another device. Every step therefore needs a timeout: one that never ends would block all later
   * connection attempts.
   */
  #renew(): Promise<string> {
    this.#renewal ??= this.#renewSession().finally(() => {
      this.#renewal = undefined
    })
    return this.#renewal
  }

  async #renewSession(): Promise<string> {
    const { user, entry, book, clock, claim } = this.#options
    this.#hasFreshGateways = true
    const signedIn = await this.#signIn(entry!)
    claim(signedIn.uid)
    const expiresAtMs = clock.wallMs() + signedIn.expiresInMs
    const session: Session = { ...signedIn, user, expiresAtMs }
    void this.#keep(session)
    book.assigned(session.gateways, session.fallbacks, session.relays)
    return session.token
  }

  async #signIn(entry: EntryApi): Promise<SignedIn> {
    const renewal = this.#session ? await this.#newestRenewal(this.#session) : this.#options.renewal
    if (renewal === undefined) return await this.#login(entry)
    try {
      // Do not rotate while the store is failing, because the stored secret must stay valid.
      return await entry.renew(renewal, !this.#saved?.error)
    } catch (error) {
      if (!mustSignInAgain(error)) throw error
      // Require a new credential, so that a name or password still in memory cannot undo an
      // operator's sign-out.
      const hasNewProof = this.#options.credential !== undefined && !this.#isProofGiven
      if (error.code !== 'TOKEN_REVOKED') return await this.#loginAgain(entry, error)
      if (!hasNewProof) throw new RingsetError('SIGNED_OUT')
      return await this.#login(entry).catch(cause => {
        const isRefused = cause.code === 'SIGN_IN_REFUSED'
        throw isRefused ? new RingsetError('SIGNED_OUT', undefined, {}, cause) : cause
      })
    }
  }

  /** Tries even without a password or a credential, because a name may be enough to sign in. */
  #loginAgain(entry: EntryApi, cause: RingsetError): Promise<SignedIn> {
    const { password, credential } = this.#options
    return this.#login(entry).catch(error => {
      if (error.code !== 'SIGN_IN_REFUSED' || password || credential) throw error
      throw new RingsetError(error.code, 'the sign-in has ended: sign in again', {}, cause)
    })
  }

  /** Returns no key without a store: a new key on each run would evict a known device. */
  #ownDeviceKey(): string | undefined {
    if (this.#saved === undefined) return undefined
    this.#deviceKey ??= crypto.getRandomValues(new Uint32Array(8)).join('')
    this.#saved.set('deviceKey', this.#deviceKey)
    return this.#deviceKey
  }

  async #login(entry: EntryApi): Promise<SignedIn> {
    const { user = '', password, deviceName, credential: source } = this.#options
    const credential = source && (await this.#fetchToken(source))
    try {
      const deviceKey = this.#options.deviceKey ?? (password ? this.#ownDeviceKey() : undefined)
      return await entry.login({ user, password, credential, deviceKey, deviceName })
    } catch (error) {
      // Another attempt would present the same credential.
      if (typeof source !== 'string' || !mustSignInAgain(error)) throw error
      const what = error.code === 'TOKEN_REVOKED' ? 'was revoked' : 'has expired'
      throw new RingsetError('SIGN_IN_REFUSED', `the credential ${what}`, {}, error)
    }
  }
}

function mustSignInAgain(error: unknown): error is RingsetError {
  return error instanceof RingsetError && refusedTokens.has(error.code)
}

/** Returns undefined if the session is missing or corrupt. The user must then sign in again. */
function storedSession(values: StoredValues): Session | undefined {
  return parseJson(values.get(signInKey))
}

function tokenOrThrow(token: string | RingsetError): string {
  if (typeof token === 'string') return token
  throw token
}

/** Rejects when the application's callback rejects or does not return a token. */
async function freshToken(fetch: () => string | Promise<string>): Promise<string> {
  const token: unknown = await fetch()
  if (typeof token === 'string' && token !== '' && token.isWellFormed()) return token
  throw new TypeError('the token function did not return a token')
}

/**
 * Returns the token, or INVALID_ARGUMENT when it belongs to another user: the gateway would deliver
 * the messages of that user. Tokens in an unknown format are accepted.
 */
function ownToken(token: string, uid: string): string | RingsetError {
  const claimed = claimedUid(token)
  if (claimed === undefined || claimed === uid) return token
  const message = `the token is for user ${claimed}, but the client is for ${uid}`
  return new RingsetError('INVALID_ARGUMENT', message, { argument: 'token' })
}
