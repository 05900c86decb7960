import type { ErrorCode } from '@ringset/base'
import type { ClientLinks, RoleEnv } from '@ringset/protocol'
import { answer, type Packet, packet } from '@ringset/protocol/packets'
import { isTokenDisabled } from '@ringset/routing-table/access'
import type { TokenClaim, VerifyToken } from '../transfer-options.ts'
import type { Connection } from './connection.ts'

/**
 * A client is asked for a new token this long before its token expires, or after half of the
 * remaining time if that is later.
 */
const noticeMs = 30_000
/** The minimum interval between a connection's token renewals, each of which costs an HMAC. */
const renewalIntervalMs = 1_000

/**
 * Closes connections whose token has expired. Expiry is wall-clock time, so it is compared at each
 * wake-up of a connection, which also supports tokens that are valid for years.
 */
export class TokenLifetimes {
  readonly #env: RoleEnv
  readonly #links: ClientLinks
  readonly #verifyToken: VerifyToken

  constructor(env: RoleEnv, links: ClientLinks, verifyToken: VerifyToken) {
    this.#env = env
    this.#links = links
    this.#verifyToken = verifyToken
  }

  begin(connection: Connection, { expiresAtMs, keyStamp }: TokenClaim): void {
    const leftMs = expiresAtMs - this.#env.wallMs()
    connection.keyStamp = keyStamp
    connection.tokenExpiresAtMs = expiresAtMs
    connection.tokenNoticeMs = Math.min(noticeMs, leftMs / 2)
  }

  isExpired({ tokenExpiresAtMs }: Connection): boolean {
    return tokenExpiresAtMs <= this.#env.wallMs()
  }

  /**
   * Sends TOKEN_EXPIRES when it is due. Returns the number of milliseconds until the next check; 0
   * once the token has expired.
   */
  check(connection: Connection): number {
    const leftMs = Math.max(connection.tokenExpiresAtMs - this.#env.wallMs(), 0)
    if (leftMs === 0 || connection.phase !== 'open') return leftMs
    if (leftMs > connection.tokenNoticeMs) return leftMs - connection.tokenNoticeMs
    if (connection.tokenNoticeMs > 0) {
      connection.tokenNoticeMs = 0
      this.#links.send(connection.connId, packet('TOKEN_EXPIRES', { withinMs: Math.ceil(leftMs) }))
    }
    return leftMs
  }

  /** Accepts a new token for an open connection. Returns the reason if it is refused. */
  renew(connection: Connection, request: Packet<'TOKEN'>): TokenClaim | ErrorCode {
    const nowMs = this.#env.nowMs()
    if (nowMs - connection.tokenAtMs < renewalIntervalMs) return 'RATE_LIMITED'
    connection.tokenAtMs = nowMs
    const verdict = this.#verifyToken(request.payload.token)
    if (typeof verdict === 'string') return verdict
    if (verdict.uid !== connection.uid) return 'BAD_TOKEN'
    if (isTokenDisabled(verdict, this.#env.table().table)) return 'TOKEN_EXPIRED'
    // Refuse a token for a different account, because the set checks the account only when a
    // connection opens.
    const { accountId = verdict.accountId } = connection
    if ((verdict.accountId ?? accountId) !== accountId) return 'TOKEN_EXPIRED'
    // Reject a token that does not extend the expiry, so that a caching app fetches a newer token.
    if (verdict.expiresAtMs <= connection.tokenExpiresAtMs) return 'TOKEN_EXPIRED'
    this.begin(connection, verdict)
    this.#links.send(connection.connId, answer(request, 'TOKEN_OK', {}))
    return verdict
  }
}
