import { createHmac } from 'node:crypto'
import { type Log, RingsetError } from '@ringset/base'
import { readToken, signToken, type TokenCluster } from '@ringset/net/server'
import { signInLimits } from '@ringset/protocol/packets'
import {
  accountRecords,
  type Generation,
  type StoredSignIn,
  type UserRole
} from '@ringset/protocol/records'
import type { RoutingTable } from '@ringset/routing-table'
import {
  credentialRefusal,
  guestOrigin,
  noAccountId,
  refusalError,
  requireCredential,
  type UserAccess
} from '@ringset/routing-table/access'
import { z } from 'zod'
import type { Caller, CallerOptions } from '../callers/callers.ts'
import type { Collection } from '../records/collection.ts'
import { asHousekeeping } from '../records/housekeeping.ts'
import type { Records } from '../records/records.ts'
import { deviceNameOf } from './device-name.ts'
import {
  isReplaced,
  isSettled,
  newGeneration,
  parseRenewalOrigin,
  renewalOrigin
} from './rotation.ts'
import type { SignInHooks } from './sign-in-hooks.ts'
import type { VerifiedUser } from './user-verifier.ts'

/**
 * The maximum number of sign-ins per user. Beyond it, the least recently used sign-in is revoked.
 * @limit Sign-in and profiles: sign-ins per user → the least recently used sign-in is revoked
 */
const signInsMax = 100
/**
 * A renewal updates the last-used time and calls `Recheck` only if that time is older than this.
 */
const useStepMs = 60_000
/** Lifetime of a token whose renewal secret could not be compared with its record. */
const uncheckedTokenMs = 60_000

export const deviceSchema = z.object({
  id: z.int().describe("Identifies one of the user's sign-ins."),
  name: z.string().describe('Such as `Firefox, Windows`. Empty if it is unknown.'),
  address: z.string().describe('IP address of the last use. Empty if it is unknown.'),
  signedInAtMs: z.int(),
  lastUsedAtMs: z.int(),
  isOnline: z.boolean(),
  isCurrent: z.boolean().describe('Whether this request comes from the device.')
})
type Device = z.output<typeof deviceSchema>

/** The claims contained in a renewal secret. */
export interface SignInClaim extends Caller {
  /** The wall-clock expiry time. */
  readonly untilMs: number
  readonly generation?: Generation
  /** Overrides `entry.tokenMs`. */
  readonly tokenMs?: number
  /** See `UserCredential.accountId`. */
  readonly accountId?: string | undefined
  /**
   * Whether the user is a guest. While the set does not answer, this comes from the renewal secret.
   */
  readonly isGuest?: boolean | undefined
}

/**
 * Verifies the `proof` of a sign-in again. Resolves with what has changed; undefined revokes the
 * sign-in.
 */
type Recheck = (
  uid: string,
  proof: string
) => Promise<{ proof?: string | undefined; role?: UserRole } | undefined>

/** The request with which a device signs in or renews its token. */
export interface DeviceRequest {
  readonly ip: string
  readonly headers: { readonly 'user-agent'?: string | undefined }
}

export interface DeviceOptions extends CallerOptions {
  readonly records: Records
  readonly log: Log
  /** Revokes the tokens of these sign-ins, and closes their connections. */
  endSignIns(uid: string, ids: readonly number[]): Promise<void>
}

/**
 * Manages user sign-ins, one per device. The user's set decides whether a sign-in is valid. Each
 * sign-in has a record, which describes it, tracks its renewal secret, and doubles as the task that
 * reports its end (ADR 115).
 */
export class Devices {
  readonly #options: DeviceOptions
  readonly #hooks: SignInHooks
  readonly #list: Collection<StoredSignIn>
  readonly #onChange: (uid: string) => void
  #recheck: Recheck = async () => ({})

  /** @param onChange called when this entry point has created or revoked sign-ins of the user. */
  constructor(options: DeviceOptions, hooks: SignInHooks, onChange: (uid: string) => void) {
    const { records } = options
    this.#options = options
    this.#hooks = hooks
    this.#onChange = onChange
    this.#list = records.collection(accountRecords.signIn)
    records.onDue(this.#list, ({ owner, key }) => hooks.end({ uid: owner, signInId: Number(key) }))
  }

  setRecheck(recheck: Recheck): void {
    this.#recheck = recheck
  }

  /**
   * Begins a sign-in. Rejects with BANNED, TOKEN_REVOKED, SIGN_IN_REFUSED and the errors of the
   * hooks. The sign-in proceeds even if the set does not respond, unless the role would be lost or
   * the credentials can change. That is safe: the tokens carry the credentials' timestamp, and the
   * set checks it for each connection.
   * @param name the device's name. By default, it is derived from the user agent.
   */
  async signIn(user: VerifiedUser, request: DeviceRequest, name?: string): Promise<SignInClaim> {
    const claim = await this.#begin(user, request, name)
    const { uid, signInId } = claim
    // Invalidate the set's cached response, which may be older than the account.
    this.#onChange(uid)
    this.#options.log.info('signed_in', { uid, signInId, address: request.ip })
    return { ...claim, keyStamp: user.keyStamp }
  }

  async #begin(user: VerifiedUser, request: DeviceRequest, name?: string): Promise<SignInClaim> {
    const { settings, clock } = this.#options
    const nowMs = clock.wallMs()
    const { uid, role = 'none', issuedAtMs = nowMs, isStillValid, proof, session } = user
    const lifetimeMs = Math.min(settings.renewalMs, settings.signInMaxMs)
    const untilMs = Math.floor(Math.min(nowMs + lifetimeMs, user.untilMs ?? Infinity))
    const unlisted = { uid, signInId: Math.floor(Math.min(issuedAtMs, nowMs)), untilMs }
    const tolerate = (error: unknown): undefined => {
      if (role !== 'none' || (isStillValid ?? session) !== undefined) throw error
    }
    const access = await this.#options.accessOf(uid).catch(tolerate)
    // Ignore revoked sign-ins here. One credential can start several sign-ins, and revoking one of
    // them does not revoke the credential.
    requireCredential({ uid, issuedAtMs }, this.#table, access && { ...access, endedSignIns: [] })
    await this.#hooks.begin({ uid, ...user.claims })
    if (access === undefined) return unlisted
    const rare = { ...(name && { name }), ...(user.isResumed && { isResumed: true }) }
    const value = { ...this.#useOf(request), role, proof, session, ...rare }
    const signInId = await this.#add({ uid, signInId: nowMs, untilMs }, value, access).catch(
      tolerate
    )
    if (signInId === undefined) return { ...unlisted, ...this.#accountOf(access) }
    if (isStillValid === undefined || (await isStillValid(signInId))) {
      return { uid, signInId, untilMs, ...this.#accountOf(access) }
    }
    await this.end(uid, [signInId])
    throw new RingsetError('SIGN_IN_REFUSED')
  }

  /**
   * Finds the sign-in that an earlier attempt of the same request created. Undefined if the sign-in
   * has ended, or if its first renewal secret has been replaced.
   */
  async unusedSignIn(uid: string, signInId: number): Promise<SignInClaim | undefined> {
    const access = await this.#options.accessOf(uid)
    if (credentialRefusal({ uid, issuedAtMs: signInId }, this.#table, access)) return undefined
    const item = await this.#list.get(uid, `${signInId}`)
    if (item === undefined || hasEnded(item.value) || item.value.used) return undefined
    return { uid, signInId, untilMs: item.dueAtMs, ...this.#accountOf(access) }
  }

  /**
   * Renews a sign-in. Rejects with BAD_TOKEN, TOKEN_EXPIRED, TOKEN_REVOKED and BANNED. Like
   * `signIn`, it continues if the set does not respond, unless the secret has expired.
   * @param rotates true if the client supports rotation, and will store the next secret.
   */
  async renew(renewal: string, request: DeviceRequest, rotates = false): Promise<SignInClaim> {
    const { settings, clock } = this.#options
    const given = await this.#unexpiredClaimOf(renewal)
    const { uid, signInId, generation } = given
    const access = await this.#options.accessOf(uid).catch(() => undefined)
    const isGuest = access ? access.guest && true : given.isGuest
    const claim = { ...given, isGuest }
    const unchecked = { ...claim, tokenMs: uncheckedTokenMs }
    this.#requireValid(given, access)
    if (access === undefined) return unchecked
    const item = await this.#list.get(uid, `${signInId}`).catch(() => null)
    if (item === null) return { ...unchecked, isGuest: isGuest ?? given.isGuest }
    // Only the record shows that a former guest was promoted, and is not an earlier user with the
    // same name.
    if (given.isGuest && item === undefined) this.#requireValid(given, access, guestOrigin)
    const use = this.#useOf(request)
    const before: StoredSignIn = item?.value ?? { ...use, role: 'none' }
    if (hasEnded(before)) throw new RingsetError('TOKEN_REVOKED')
    if (isReplaced(generation, before.used)) await this.revoke(claim, 'reuse', request)
    const nowMs = clock.wallMs()
    const isDue = item === undefined || nowMs - before.lastUsedAtMs >= useStepMs
    // Rotate even after recent use, so that a thief cannot postpone the rotation.
    const advances = rotates && isSettled(generation, nowMs)
    const next = advances ? newGeneration(generation.step + 1, nowMs) : generation
    const used = advances && generation.step > (before.used?.step ?? 0) ? generation : before.used
    if (!isDue && used === before.used) return { ...claim, generation: next }
    // With the other methods, another system has to confirm the user from time to time.
    const extendedMs = Math.min(nowMs + settings.renewalMs, signInId + settings.signInMaxMs)
    const untilMs = settings.signIn === 'accounts' ? extendedMs : claim.untilMs
    const value = { ...before, ...(isDue && use), name: before.name, used }
    const write = { version: item?.version ?? 0, dueAtMs: untilMs }
    // Devices renew automatically, and the next secret is valid even if this write is lost.
    const noteUse = () => this.#list.put(uid, `${signInId}`, value, write)
    const isWritten = await asHousekeeping(noteUse).catch(() => false)
    if (!isWritten) return unchecked
    // Only one concurrent request reaches this point, which matters because a provider may accept a
    // refresh token only once.
    if (isDue && before.proof) await this.#confirm(claim, before.proof, request)
    return { ...claim, untilMs, generation: next }
  }

  async #confirm(claim: Caller, proof: string, request: DeviceRequest): Promise<void> {
    const changed = await this.#recheck(claim.uid, proof)
    if (changed === undefined) await this.revoke(claim, 'credentials', request)
    else if (Object.keys(changed).length > 0) {
      await this.#list.update(claim.uid, `${claim.signInId}`, now =>
        now?.proof === proof ? { ...now, ...changed } : now
      )
    }
  }

  /** Revokes a sign-in that may be stolen, and rejects with TOKEN_REVOKED. */
  async revoke({ uid, signInId }: Caller, reason: string, { ip }: DeviceRequest): Promise<never> {
    this.#options.log.warn('sign_in_revoked', { uid, signInId, reason, address: ip })
    await this.end(uid, [signInId])
    throw new RingsetError('TOKEN_REVOKED')
  }

  /**
   * After a credential change, invalidates all renewal secrets of the caller's sign-in. Resolves
   * with a new secret, unless the caller has no sign-in.
   */
  async replaceSecret(caller: Caller, proof: string): Promise<string | undefined> {
    const { uid, signInId, isSignedIn, keyStamp } = caller
    const { clock } = this.#options
    // Use the current time as the step, because it exceeds every step issued so far, even before a
    // restore.
    const generation = newGeneration(Math.floor(clock.wallMs()), clock.wallMs())
    const change = { proof, used: generation }
    await this.#list.update(uid, `${signInId}`, before => before && { ...before, ...change })
    const item = await this.#list.get(uid, `${signInId}`)
    if (!isSignedIn || item?.value.used === undefined) return undefined
    const account = this.#accountOf(await this.#options.accessOf(uid))
    return this.renewalOf({
      uid,
      signInId,
      untilMs: item.dueAtMs,
      generation,
      keyStamp,
      ...account
    })
  }

  /**
   * Revokes the sign-ins up to `untilMs`: those of one session at the identity provider, or all.
   */
  async endSession(uid: string, session: string | undefined, untilMs: number): Promise<void> {
    const known = await this.#valid(uid, await this.#options.accessOf(uid))
    const ids = [...known].flatMap(([id, one]) =>
      id <= untilMs && (!session || !one.session || one.session === session) ? id : []
    )
    await this.end(uid, ids)
  }

  /**
   * Decodes a renewal secret, without checking for a revocation. Throws BAD_TOKEN and
   * TOKEN_EXPIRED.
   */
  claimOf(renewal: string): SignInClaim & { readonly generation: Generation } {
    const claim = this.#readRenewal(renewal)
    if (this.#options.clock.wallMs() >= claim.untilMs) throw new RingsetError('TOKEN_EXPIRED')
    return claim
  }

  /**
   * Like `claimOf`, but it reports a revocation before an expiry. A device deletes its data only
   * after a revocation, so the response must not depend on how long the device was off. If the set
   * does not respond, this rejects with the set's error, and the device asks again.
   */
  async #unexpiredClaimOf(renewal: string) {
    const claim = this.#readRenewal(renewal)
    if (this.#options.clock.wallMs() < claim.untilMs) return claim
    const access = await this.#options.accessOf(claim.uid)
    // In the abandoned history, the name may have been reassigned to another person, whom this
    // history's revocations do not cover.
    const mayBeSuccessor =
      claim.untilMs === 0 && (claim.accountId ?? access.accountId) !== access.accountId
    if (!mayBeSuccessor) this.#requireValid(claim, access)
    throw new RingsetError('TOKEN_EXPIRED')
  }

  /** The content of a renewal secret, which may have expired. */
  #readRenewal(renewal: string): SignInClaim & { readonly generation: Generation } {
    const { settings } = this.#options
    const claim = readToken({ ...this.#ofRenewals(), ignoresExpiry: true }, renewal)
    if (typeof claim === 'string') throw new RingsetError(claim)
    const { uid, issuedAtMs: signInId, expiresAtMs, origin, keyStamp } = claim
    const untilMs = Math.min(expiresAtMs, signInId + settings.signInMaxMs)
    const { accountId = settings.signIn === 'accounts' ? noAccountId : undefined } = claim
    return { uid, signInId, untilMs, accountId, keyStamp, ...parseRenewalOrigin(origin) }
  }

  /** A sign-in's renewal secret. */
  renewalOf(claim: SignInClaim): string {
    const { uid, signInId, untilMs, generation, isGuest, accountId, keyStamp } = claim
    const origin = renewalOrigin(generation, isGuest)
    return signToken(this.#ofRenewals(), {
      uid,
      expiresAtMs: untilMs,
      issuedAtMs: signInId,
      origin,
      accountId,
      keyStamp
    })
  }

  /**
   * Drops the role after a credential change, since a stolen token is indistinguishable from the
   * original.
   */
  async withdrawRole({ uid, signInId }: Caller): Promise<void> {
    await this.#list.update(uid, `${signInId}`, now => now && { ...now, isRoleWithdrawn: true })
  }

  /** When the user last entered credentials for a sign-in; 0 if that is unknown. */
  async provedAtMs({ uid, signInId }: Caller): Promise<number> {
    return (await this.#list.get(uid, `${signInId}`))?.value.isResumed ? 0 : signInId
  }

  /** Returns a sign-in's role, or undefined if the sign-in does not exist or cannot have a role. */
  async roleOf({ uid, signInId }: Caller): Promise<UserRole | undefined> {
    const item = await this.#list.get(uid, `${signInId}`)
    if (item === undefined || hasEnded(item.value) || item.value.isRoleWithdrawn) return undefined
    return item.value.role
  }

  /**
   * Lists the caller's device first, then the rest by last use. Every connection is represented,
   * including those with a back-end token or an expired sign-in.
   */
  async list({ uid, signInId }: Caller): Promise<Device[]> {
    const access = await this.#options.accessOf(uid)
    const nowMs = this.#options.clock.wallMs()
    const known = await this.#valid(uid, access)
    const online = new Set(access.routeSignIns)
    online.delete(0)
    const devices = [...new Set([...known.keys(), ...online])].map(id => ({
      id,
      name: known.get(id)?.name ?? '',
      address: known.get(id)?.address ?? '',
      signedInAtMs: id,
      lastUsedAtMs: online.has(id) ? nowMs : known.get(id)!.lastUsedAtMs,
      isOnline: online.has(id),
      isCurrent: id === signInId
    }))
    return devices.sort((a, b) => +b.isCurrent - +a.isCurrent || b.lastUsedAtMs - a.lastUsedAtMs)
  }

  /** Signs out the devices in `list` that match `selects`, and resolves with the count. */
  async signOut(caller: Caller, selects: (device: Device) => boolean): Promise<number> {
    const ids = (await this.list(caller)).filter(selects).map(({ id }) => id)
    await this.end(caller.uid, ids)
    return ids.length
  }

  /** Ends the sign-in of a renewal secret. Returns false if the secret was already invalid. */
  async logOut(renewal: string): Promise<boolean> {
    const { uid, signInId, accountId } = this.claimOf(renewal)
    const access = await this.#options.accessOf(uid)
    const refusal = credentialRefusal({ uid, issuedAtMs: signInId, accountId }, this.#table, access)
    if (refusal === 'SET_UNAVAILABLE') throw refusalError(refusal)
    // A revoked sign-in must not cause writes, for example after the erasure of its user. A
    // suspended sign-in would work again later, so its user must be able to end it.
    if (refusal !== undefined && refusal !== 'TENANT_SUSPENDED') return false
    await this.end(uid, [signInId])
    return true
  }

  /**
   * Revokes these sign-ins. Once it resolves, their renewal secrets, tokens and connections are no
   * longer valid.
   */
  async end(uid: string, ids: readonly number[]): Promise<void> {
    const { records, clock } = this.#options
    for (let at = 0; at < ids.length; at += signInLimits.endedAtOnce) {
      const some = ids.slice(at, at + signInLimits.endedAtOnce)
      await this.#options.endSignIns(uid, some)
      this.#onChange(uid)
      const ended: StoredSignIn = { name: '', address: '', lastUsedAtMs: 0, role: 'none' }
      const due = { dueAtMs: clock.wallMs() }
      const tasks = some.map(id => this.#list.putting(`${id}`, ended, due))
      await records.write(uid, tasks)
    }
  }

  /** Stores a sign-in under a free id close to `claim.signInId`, and resolves with that id. */
  async #add(claim: SignInClaim, value: StoredSignIn, access: UserAccess): Promise<number> {
    const { uid, untilMs: dueAtMs } = claim
    const known = await this.#valid(uid, access)
    // A future id would survive a sign-out, and an id before the last sign-out is already revoked.
    const step = claim.signInId - access.notBeforeMs > 1_000 ? -1 : 1
    for (let id = claim.signInId; ; id += step) {
      if (known.has(id) || access.endedSignIns?.includes(id)) continue
      if (!(await this.#list.put(uid, `${id}`, value, { version: 0, dueAtMs }))) continue
      await this.#endExcess(uid, id, access)
      return id
    }
  }

  /**
   * Revokes the sign-ins that exceed the per-user limit. It counts after the write, so that the
   * last of several concurrent sign-ins sees all of them.
   */
  async #endExcess(uid: string, newId: number, access: UserAccess): Promise<void> {
    const lastUse = ([id, { lastUsedAtMs }]: [number, StoredSignIn]): number =>
      access.routeSignIns?.includes(id) ? Number.MAX_SAFE_INTEGER : lastUsedAtMs
    const others = [...(await this.#valid(uid, access))].filter(([id]) => id !== newId)
    const excess = others.sort((a, b) => lastUse(b) - lastUse(a)).slice(signInsMax - 1)
    await this.end(
      uid,
      excess.map(([id]) => id)
    )
  }

  async #valid(uid: string, access: UserAccess): Promise<Map<number, StoredSignIn>> {
    const valid = new Map<number, StoredSignIn>()
    for await (const { key, value, dueAtMs } of this.#list.all(uid)) {
      const refusal = credentialRefusal({ uid, issuedAtMs: Number(key) }, this.#table, access)
      const isOver =
        dueAtMs <= this.#options.clock.wallMs() || (refusal && refusal !== 'TENANT_SUSPENDED')
      if (!isOver) valid.set(Number(key), value)
    }
    return valid
  }

  get #table(): RoutingTable | undefined {
    return this.#options.table().table
  }

  /** The account details to embed in a new sign-in's credentials. */
  #accountOf({ guest, accountId }: UserAccess): Pick<SignInClaim, 'isGuest' | 'accountId'> {
    return { isGuest: guest && true, accountId }
  }

  /** Throws unless a renewal secret is valid. A ban revokes it permanently. */
  #requireValid(claim: SignInClaim, access: UserAccess | undefined, origin?: string): void {
    const credential = { ...claim, issuedAtMs: claim.signInId, origin }
    requireCredential(credential, this.#table, access && { ...access, bannedSinceMs: 0 })
  }

  #useOf({ ip, headers }: DeviceRequest): Omit<StoredSignIn, 'role'> {
    const lastUsedAtMs = this.#options.clock.wallMs()
    return { name: deviceNameOf(headers['user-agent']), address: ip.slice(0, 45), lastUsedAtMs }
  }

  /**
   * Changing the sign-in method invalidates renewal secrets, since anyone can get a secret for a
   * demo user.
   */
  #ofRenewals(): TokenCluster {
    const { tokenKeys, settings, clock, table } = this.#options
    const value = tokenKeys.value.map(key =>
      createHmac('sha256', key).update(`ringset renewal ${settings.signIn}`).digest()
    )
    return { tokenKeys: { value }, isOnlyIssuer: true, clock, table }
  }
}

const hasEnded = ({ lastUsedAtMs }: StoredSignIn): boolean => lastUsedAtMs === 0
