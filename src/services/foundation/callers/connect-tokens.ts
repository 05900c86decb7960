import { type Clock, RingsetError } from '@ringset/base'
import type { Current } from '@ringset/net'
import { readToken, type TokenCluster } from '@ringset/net/server'
import {
  type CredentialRefusal,
  credentialRefusal,
  hasOperatorBan,
  isClosedTo,
  refusalError,
  type UserAccess,
  type UserCredential
} from '@ringset/routing-table/access'
import { RecentAnswers } from './recent-answers.ts'

export interface TokenOptions extends TokenCluster {
  /** The accepted cluster secrets. The first one signs connect tokens. */
  readonly tokenKeys: Current<readonly Buffer[]>
  readonly clock: Clock
  /** Rejects if the user's set does not respond. */
  accessOf(uid: string): Promise<UserAccess>
}

/**
 * Checks connect tokens, for the routes of an entry point and for the server API. The signature
 * proves who the user is. Only the set of the user knows whether the token is still valid, and its
 * response is reused for less than a second.
 */
export class ConnectTokens {
  readonly #options: TokenOptions
  readonly #access: RecentAnswers<UserAccess>

  constructor(options: TokenOptions) {
    this.#options = options
    this.#access = new RecentAnswers(options.clock.nowMs)
  }

  /** Checks the signature and the expiry. Throws BAD_TOKEN, TOKEN_EXPIRED and NO_TABLE. */
  claimOf(token: string) {
    const claim = readToken(this.#options, token)
    if (typeof claim === 'string') throw new RingsetError(claim)
    return claim
  }

  /**
   * Why a sign-in's tokens are no longer valid. If the user's set is not responding, its last
   * response is used. If no response is cached, this rejects with the set's error.
   */
  async refusalOf(credential: UserCredential): Promise<CredentialRefusal | undefined> {
    // Do not query a closed set, so that no response is cached before revocations have been
    // replayed.
    if (isClosedTo(this.#options.table().table, credential.uid)) return 'SET_UNAVAILABLE'
    const access = await this.#accessOf(credential.uid)
    return credentialRefusal(credential, this.#options.table().table, access)
  }

  /** Whether a user is a guest. It uses the same response from the user's set as `refusalOf`. */
  async isGuest(uid: string): Promise<boolean> {
    return (await this.#accessOf(uid)).guest !== undefined
  }

  /** Like `isGuest`, for a ban that the user's tenant must respect. */
  async hasOperatorBan(uid: string): Promise<boolean> {
    return hasOperatorBan(await this.#accessOf(uid))
  }

  #accessOf(uid: string): Promise<UserAccess> {
    return this.#access.get(uid, async () => {
      // Copy only the needed fields, so that the cache does not retain the whole response.
      const { bannedSinceMs, isTenantBan, notBeforeMs, endedSignIns, guest, accountId } =
        await this.#options.accessOf(uid)
      return { bannedSinceMs, isTenantBan, notBeforeMs, endedSignIns, guest, accountId }
    })
  }

  /** Like `refusalOf`, but it rejects with the refusal. */
  async check(credential: UserCredential): Promise<void> {
    const code = await this.refusalOf(credential)
    if (code !== undefined) throw refusalError(code)
  }

  /** Drops the user's cached state, so that the next check queries the set. */
  forget(uid: string): void {
    this.#access.delete(uid)
  }
}
