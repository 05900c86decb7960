import type { RingsetError } from '@ringset/base'
import type { CallOptions, EntryClient, Fetch } from '../api.ts'
import { EntryApi, passwordTimeoutMs } from '../connection/entry-api.ts'

/** A device on which the user is signed in. Times are ms since 1970. */
export interface SignedInDevice {
  readonly id: number
  /**
   * The device name, such as `Firefox, Windows`. Empty if it is unknown, as for a token issued by a
   * back end.
   */
  readonly name: string
  /** IP address of the last use; empty if it is unknown. */
  readonly address: string
  readonly signedInAtMs: number
  /** For a device that is offline: when it last got a token. */
  readonly lastUsedAtMs: number
  readonly isOnline: boolean
  /** Whether it is this client's device. */
  readonly isCurrent: boolean
}

/** A second factor of a built-in account. */
export interface Factor {
  readonly id: string
  readonly kind: 'passkey' | 'totp'
  /** For a passkey: the browser that added it. */
  readonly name: string
  readonly createdAtMs: number
}

export type UserRole = 'none' | 'viewer' | 'administrator'

/** Returns 256 random bits as a hex string. */
export function randomSecret(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(32))
  return Array.from(bytes, byte => byte.toString(16).padStart(2, '0')).join('')
}

/** Manages a signed-in user's devices, role and password. Calls reject like `request`. */
export class Account {
  readonly #client: Pick<EntryClient, 'request'>
  /** Whether a password change received no response. */
  #mayHaveChanged = false

  constructor(client: Pick<EntryClient, 'request'>) {
    this.#client = client
  }

  async role(options?: CallOptions): Promise<UserRole> {
    return (await this.#client.request<{ role: UserRole }>('GET', 'me', options)).role
  }

  /** Lists this device first, then the others by last use. */
  async devices(options?: CallOptions): Promise<SignedInDevice[]> {
    type Answer = { devices: SignedInDevice[] }
    return (await this.#client.request<Answer>('GET', 'devices', options)).devices
  }

  /**
   * Signs out one device, or all `others`: revokes their renewal secrets and tokens, and closes
   * their connections. Resolves with the count. To sign this device out, call `client.forget`.
   */
  async signOut(id: number | 'others', options?: CallOptions): Promise<number> {
    const path = `devices/${encodeURIComponent(id)}`
    return (await this.#client.request<{ devices: number }>('DELETE', path, options)).devices
  }

  /**
   * Changes the password of a built-in account. Also signs the other devices out, and resolves with
   * the count. Rejects with SIGN_IN_REFUSED if `current` is wrong, and with PASSWORD_WEAK. After
   * TIMEOUT, retry the call on the same object.
   */
  async changePassword(current: string, password: string, options?: CallOptions): Promise<number> {
    const change = (current: string) => {
      const request = { timeoutMs: passwordTimeoutMs, ...options, body: { current, password } }
      return this.#client.request<{ devices: number }>('POST', 'password', request)
    }
    const { devices } = await change(current).catch((error: RingsetError) => {
      // Repeat the change with the new password, because the lost response also contained this
      // device's new renewal secret.
      if (this.#mayHaveChanged && error.code === 'SIGN_IN_REFUSED') return change(password)
      this.#mayHaveChanged ||= error.outcome === 'unknown'
      throw error
    })
    this.#mayHaveChanged = false
    return devices
  }

  /** The name with which a built-in account signs in. Undefined before server version 6.0. */
  async userName(options?: CallOptions): Promise<string | undefined> {
    type Answer = { userName?: string }
    return (await this.#client.request<Answer>('GET', 'second-factor', options)).userName
  }

  async factors(options?: CallOptions): Promise<Factor[]> {
    type Answer = { factors: Factor[] }
    return (await this.#client.request<Answer>('GET', 'second-factor', options)).factors
  }

  /**
   * Returns a ticket with which `SecondFactor` can change the factors. Rejects with
   * SIGN_IN_REFUSED.
   */
  async factorTicket(password: string, options?: CallOptions): Promise<string> {
    type Answer = { ticket: string }
    const request = { ...options, body: { password } }
    return (await this.#client.request<Answer>('POST', 'second-factor/begin', request)).ticket
  }
}

/** The account behind a link from `ringset user invite` or `reset`. */
export interface InvitedAccount {
  readonly uid: string
  /** The name for later sign-ins. Servers before version 6.0 omit it, because it was the uid. */
  readonly userName?: string
  /** The full name; may be empty. */
  readonly name: string
  readonly isReset: boolean
  /** The name of the team, if it has one. */
  readonly teamName?: string
  /** The name of the person who sent the invitation. Absent if a program sent it. */
  readonly inviter?: string
}

/** Options for `connect` or `createClient`. Later clients with the same store need only `user`. */
export interface BegunSignIn {
  readonly user: string
  readonly renewal: string
}

/** Multi-step sign-in flows. Calls also reject with NO_ENTRY_POINT. */
export class Onboarding {
  readonly #entry: EntryApi

  /**
   * @param entry the absolute URLs of the entry points.
   * @param ownFetch a replacement for the standard `fetch`.
   */
  constructor(entry: string | readonly string[], ownFetch?: Fetch) {
    this.#entry = new EntryApi(entry, [], undefined, ownFetch)
  }

  /**
   * Looks up an invitation without consuming its link. Rejects with INVITATION_INVALID.
   * @param code the part of the link after `#invitation=`.
   */
  invitation(code: string, options?: CallOptions): Promise<InvitedAccount> {
    return this.#entry.call('POST', 'invitation', { ...options, body: { code }, idempotent: true })
  }

  /**
   * Sets the password. Rejects with INVITATION_INVALID and PASSWORD_WEAK. After
   * SECOND_FACTOR_REQUIRED, the password is set, and `SecondFactor` continues. After TIMEOUT it may
   * be set: if the link is invalid then, sign in with the password.
   */
  accept(
    code: string,
    password: string,
    options?: CallOptions & { readonly deviceKey?: string | undefined }
  ): Promise<BegunSignIn> {
    return this.#begin(
      'invitation/accept',
      { code, password, deviceKey: options?.deviceKey },
      options
    )
  }

  /**
   * Validates a team link's code, which is the part after `#team=`. Rejects with
   * INVITATION_INVALID.
   */
  teamLink(code: string, options?: CallOptions): Promise<{ prefix: string; teamName?: string }> {
    return this.#entry.call('POST', 'team-link', { ...options, body: { code }, idempotent: true })
  }

  /**
   * Creates an account with a team link. Pass the new `code` and the password to `accept`
   * immediately. Rejects with INVITATION_INVALID, BAD_UID, ACCOUNT_EXISTS and PASSWORD_WEAK.
   * @param body the account details. Set `attempt` to a `randomSecret` to make the call safe to
   *   retry after TIMEOUT.
   */
  joinTeam(
    body: Record<'code' | 'user' | 'name' | 'password', string> & { readonly attempt?: string },
    options?: CallOptions
  ): Promise<{ uid: string; code: string }> {
    return this.#entry.call('POST', 'team-link/join', { ...options, body })
  }

  /**
   * Begins a sign-in with OpenID Connect. Keep `secret`, and send the browser to `url`. It returns
   * to the chat page's URL, with the provider's response after `#oidc=`.
   */
  async startOidc(options?: CallOptions): Promise<{ url: string; secret: string }> {
    const secret = randomSecret()
    const request = { ...options, body: { secret }, idempotent: true }
    const { url } = await this.#entry.call<{ url: string }>('POST', 'oidc/start', request)
    return { url, secret }
  }

  /**
   * Completes an OpenID Connect sign-in. Rejects with SIGN_IN_REFUSED, NOT_ADMITTED, BANNED and
   * UNREACHABLE.
   * @param response the provider's response, decoded with `decodeURIComponent`.
   */
  finishOidc(secret: string, response: string, options?: CallOptions): Promise<BegunSignIn> {
    // Use a longer timeout, because the entry point makes up to three requests to the provider.
    return this.#begin('oidc/finish', { secret, response }, { timeoutMs: 20_000, ...options })
  }

  async #begin(path: string, body: object, options?: CallOptions): Promise<BegunSignIn> {
    type Answer = { uid: string; renewal: string }
    const { uid, renewal } = await this.#entry.call<Answer>('POST', path, { ...options, body })
    return { user: uid, renewal }
  }
}
