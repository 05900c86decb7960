import { createHmac } from 'node:crypto'
import { type Log, type RingsetError, reasonOf } from '@ringset/base'
import { type Current, FailureLog } from '@ringset/net'
import { accountRecords } from '@ringset/protocol/records'
import { CompactEncrypt, compactDecrypt } from 'jose'
import { z } from 'zod'
import { firstValue, SharedIndex } from '../records/shared-index.ts'
import type { EntryContext } from '../routes/service.ts'
import type { DeviceRequest, SignInClaim } from '../sign-in/devices.ts'
import type { OidcProvider, ProviderUser } from './oidc-provider.ts'

/** The size limit for a refresh token, which must fit into its sign-in's record. */
const refreshTokenBytes = 2_600
/** How far the provider's clock may lag. */
const clockLagMs = 5_000

/** Called whenever the provider has confirmed a user. A rejection refuses the sign-in. */
export type OnConfirmed = (user: ProviderUser) => Promise<void>

interface Users {
  readonly onConfirmed: OnConfirmed
  /**
   * Returns the user's current uid. The provider's subject determines only the first uid, which an
   * erasure may have retired.
   */
  currentUid(firstUid: string): Promise<string>
}

/**
 * Revokes sign-ins when the identity provider reports a logout, or no longer confirms their user.
 */
export class OidcSessions {
  readonly #context: EntryContext
  readonly #provider: OidcProvider
  readonly #keys: Current<readonly Buffer[]>
  readonly #onConfirmed: OnConfirmed
  readonly #failures: FailureLog
  /** Maps provider sessions to uids, for logout tokens without a subject. */
  readonly #users: SharedIndex<string>

  constructor(
    context: EntryContext,
    provider: OidcProvider,
    keys: Current<readonly Buffer[]>,
    log: Log,
    { onConfirmed, currentUid }: Users
  ) {
    this.#onConfirmed = onConfirmed
    this.#context = context
    this.#provider = provider
    this.#keys = keys
    this.#failures = new FailureLog(log, 'sign_in_unchecked')
    this.#users = new SharedIndex(context.records, accountRecords.providerSession)
    context.devices.setRecheck((uid, proof) =>
      this.#recheck(uid, proof).catch(error => {
        this.#failures.warn('', { reason: reasonOf(error) })
        return {}
      })
    )
    this.#addLogoutRoute(currentUid)
  }

  /**
   * Begins the sign-in of a user whom `onConfirmed` has accepted. Rejects with the same errors as
   * `Devices.signIn`.
   * @param recheckMs the longest interval between two rechecks.
   */
  async signIn(
    user: ProviderUser,
    request: DeviceRequest,
    recheckMs: number
  ): Promise<SignInClaim> {
    const { uid, session, refreshToken } = user
    const proof = await this.#encrypt(uid, refreshToken)
    // A user who withholds the scope `offline_access` must not escape the rechecks.
    const lacksProof = this.#provider.isOffline && proof === undefined
    const untilMs = lacksProof ? this.#context.records.wallMs() + recheckMs : undefined
    const claim = await this.#context.devices.signIn({ ...user, proof, untilMs }, request)
    if (session)
      await this.#users.write(uid, { owner: session, value: uid, dueAtMs: claim.untilMs })
    return claim
  }

  /**
   * Finds the user of a provider session. It also checks the copies, because the index entry may
   * not have been written yet after an outage.
   */
  async #userOf(session: string): Promise<string | undefined> {
    return (
      firstValue(await this.#users.list(session)) ?? firstValue(await this.#users.copies(session))
    )
  }

  async #recheck(uid: string, proof: string) {
    const attempts = this.#keys.value.map(key => compactDecrypt(proof, keyOf(key, uid)))
    const opened = await Promise.any(attempts).catch(() => undefined)
    const answer = opened && (await this.#provider.refresh(`${Buffer.from(opened.plaintext)}`))
    if (answer === undefined) return undefined
    const { refreshToken, user } = answer
    try {
      if (user) await this.#onConfirmed({ ...user, uid })
    } catch (error) {
      if ((error as RingsetError).code === 'NOT_ADMITTED') return undefined
      // Only log the failure, because the new refresh token must still be stored. The next recheck
      // tries again.
      this.#failures.warn('', { reason: reasonOf(error) })
    }
    const next = await this.#encrypt(uid, refreshToken)
    // Revoke a sign-in that has no proof, because it could never be rechecked.
    return next === undefined ? undefined : { ...(user && { role: user.role }), proof: next }
  }

  async #encrypt(uid: string, token: string | undefined): Promise<string | undefined> {
    if (token === undefined || Buffer.byteLength(token) > refreshTokenBytes) {
      const reason = token ? 'the refresh token is too long' : 'no refresh token for offline_access'
      this.#failures.warn('', { reason })
      return undefined
    }
    return await new CompactEncrypt(Buffer.from(token))
      .setProtectedHeader({ alg: 'dir', enc: 'A256GCM' })
      .encrypt(keyOf(this.#keys.value[0]!, uid))
  }

  #addLogoutRoute(currentUid: Users['currentUid']): void {
    const { routes, devices } = this.#context
    // The other routes in this scope must not accept form fields, which any page could submit.
    routes.app.addContentTypeParser(
      'application/x-www-form-urlencoded',
      { parseAs: 'string' },
      (_, form, done) =>
        done(null, { logout_token: new URLSearchParams(`${form}`).get('logout_token') })
    )
    routes.add(
      {
        method: 'POST',
        path: '/oidc/logout',
        access: 'public',
        summary: 'Back-channel logout, which the identity provider sends as a form',
        body: z.object({ logout_token: z.string().max(8_192) }),
        answer: z.object({})
      },
      async ({ body }) => {
        const {
          session,
          issuedAtMs,
          uid: named
        } = await this.#provider.verifyLogout(body.logout_token)
        const uid = await (named === undefined ? this.#userOf(session!) : currentUid(named))
        // Revoke only sign-ins that predate the token, so that replaying it cannot affect later
        // sign-ins.
        if (uid !== undefined) await devices.endSession(uid, session, issuedAtMs + clockLagMs)
        return {}
      }
    )
  }
}

function keyOf(clusterSecret: Buffer, uid: string): Buffer {
  return createHmac('sha256', clusterSecret).update(`ringset refresh token ${uid}`).digest()
}
