import { type Clock, RingsetError } from '@ringset/core/base'
import { isGuestOrigin } from '@ringset/core/protocol'
import type { Current } from '@ringset/net'
import { readToken, type TokenCluster } from '@ringset/net/clients'
import { RecentAnswers } from './recent-answers.ts'

/** What the set of a user knows about the validity of the user's tokens. */
export interface UserAccess {
  /** 0 for a user who is not banned. */
  readonly bannedSinceMs: number
  /** The state of a guest's access. Undefined for a user who is not a guest. */
  readonly guest?: 'active' | 'expired' | undefined
  /** Tokens that were issued earlier are revoked. */
  readonly notBeforeMs: number
  readonly endedSignIns?: readonly number[] | undefined
  /** The sign-in of each connection; 0 if it is unknown. */
  readonly routeSignIns?: readonly number[] | undefined
}

export interface TokenOptions extends TokenCluster {
  /** The accepted cluster secrets. The first one signs connect tokens. */
  readonly tokenKeys: Current<readonly Buffer[]>
  readonly clock: Clock
  /** Rejects if the set of the user does not respond. */
  accessOf(uid: string): Promise<UserAccess>
}

type Refusal = 'BANNED' | 'TOKEN_REVOKED'

/**
 * Checks connect tokens, for the routes of an entry point and for the server API. The signature
 * proves who the user is. Only the set of the user knows whether the token still counts, and its
 * answer is reused for less than a second.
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
   * Why the tokens of a sign-in do not count any more. While the set of the user does not respond,
   * its last answer counts; without one, this rejects with the error of the set.
   */
  async refusalOf(uid: string, signInId: number): Promise<Refusal | undefined> {
    return refusalOf(await this.#accessOf(uid), signInId)
  }

  /** Whether a user is a guest. It uses the same answer of the user's set as `refusalOf`. */
  async isGuest(uid: string): Promise<boolean> {
    return (await this.#accessOf(uid)).guest !== undefined
  }

  /** Rejects with TOKEN_EXPIRED for the token of a guest who is none any more. */
  async checkOrigin({ uid, origin }: { uid: string; origin?: string }): Promise<void> {
    if (isGuestOrigin(origin) && !(await this.isGuest(uid))) throw new RingsetError('TOKEN_EXPIRED')
  }

  #accessOf(uid: string): Promise<UserAccess> {
    return this.#access.get(uid, async () => {
      // The cache would keep the other fields of the answer in memory.
      const { bannedSinceMs, notBeforeMs, endedSignIns, guest } = await this.#options.accessOf(uid)
      return { bannedSinceMs, notBeforeMs, endedSignIns, guest }
    })
  }

  /** Like `refusalOf`, but it rejects with the refusal. */
  async check(uid: string, signInId: number): Promise<void> {
    const code = await this.refusalOf(uid, signInId)
    if (code !== undefined) throw new RingsetError(code)
  }

  /** The next check of this user asks the set again. */
  forget(uid: string): void {
    this.#access.delete(uid)
  }
}

/** Why the tokens of a sign-in are not valid. */
export function refusalOf(access: UserAccess, signInId: number): Refusal | undefined {
  if (access.bannedSinceMs > 0 || access.guest === 'expired') return 'BANNED'
  const isRevoked = signInId < access.notBeforeMs || access.endedSignIns?.includes(signInId)
  return isRevoked ? 'TOKEN_REVOKED' : undefined
}
