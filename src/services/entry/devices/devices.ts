import { createHmac } from 'node:crypto'
import { z } from 'zod'
import { RingsetError } from '../../../base/errors.ts'
import type { Log } from '../../../base/ports.ts'
import { createToken, verifyToken } from '../../../net/clients/token.ts'
import { signInCollection } from '../../../protocol/account-record.ts'
import { signInLimits } from '../../../protocol/packets/layouts.ts'
import type { Collection } from '../../records/collection.ts'
import type { Records } from '../../records/records.ts'
import {
  type Caller,
  type CallerOptions,
  refusalOf,
  type UserAccess,
  type UserRole,
  userRoles
} from '../service/callers.ts'
import type { SignInHooks } from '../service/sign-in-hooks.ts'
import type { VerifiedUser } from '../user-verifier.ts'
import { deviceNameOf } from './device-name.ts'

/** Limit of the sign-ins of one user; the one that was used longest ago is ended. */
const signInsMax = 100
/** A renewal updates the time of the last use if that is older. */
const useStepMs = 60_000

const stored = z.object({
  name: z.string(),
  address: z.string(),
  lastUsedAtMs: z.number(),
  /** From the claims at the sign-in. */
  role: z.enum(userRoles).catch('none')
})
type Stored = z.output<typeof stored>

export const deviceSchema = z.object({
  id: z.int().describe('Identifies the sign-in among those of the user.'),
  name: z.string().describe('Such as `Firefox, Windows`. Empty if it is unknown.'),
  address: z.string().describe('IP address of the last use. Empty if it is unknown.'),
  signedInAtMs: z.int(),
  lastUsedAtMs: z.int(),
  isOnline: z.boolean(),
  isCurrent: z.boolean().describe('Whether this request comes from the device.')
})
type Device = z.output<typeof deviceSchema>

/** What a renewal secret proves. */
export interface SignInClaim extends Caller {
  /** Wall clock. */
  readonly untilMs: number
}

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
 * The sign-ins of users: each one is a device. The set of the user decides whether a sign-in is
 * valid. Its record only describes it, and is the task that reports its end (ADR 115).
 */
export class Devices {
  readonly #options: DeviceOptions
  readonly #hooks: SignInHooks
  readonly #list: Collection<Stored>
  readonly #onEnded: (uid: string) => void

  /** @param onEnded called when this entry point has ended sign-ins of the user. */
  constructor(options: DeviceOptions, hooks: SignInHooks, onEnded: (uid: string) => void) {
    const { records } = options
    this.#options = options
    this.#hooks = hooks
    this.#onEnded = onEnded
    this.#list = records.collection({
      name: signInCollection,
      scope: 'user',
      schema: stored,
      hasTasks: true
    })
    records.onDue(this.#list, ({ owner, key }) => hooks.end({ uid: owner, signInId: Number(key) }))
  }

  /**
   * Begins a sign-in. Rejects with BANNED, TOKEN_REVOKED, SIGN_IN_REFUSED and the errors of the
   * hooks. It continues if the set does not respond, unless the role would be lost or the
   * credentials can change. That is safe: the tokens have the time of the credentials, and the set
   * checks it for each connection.
   * @param name of the device; by default from its user agent.
   */
  async signIn(user: VerifiedUser, request: DeviceRequest, name?: string): Promise<SignInClaim> {
    const claim = await this.#begin(user, request, name)
    const { uid, signInId } = claim
    this.#options.log.info('signed_in', { uid, signInId, address: request.ip })
    return claim
  }

  async #begin(user: VerifiedUser, request: DeviceRequest, name?: string): Promise<SignInClaim> {
    const { settings, clock } = this.#options
    const nowMs = clock.wallMs()
    const { uid, role = 'none', issuedAtMs = nowMs, isStillValid } = user
    const untilMs = Math.floor(Math.min(nowMs + settings.renewalMs, user.untilMs ?? Infinity))
    const unlisted = { uid, signInId: Math.floor(Math.min(issuedAtMs, nowMs)), untilMs }
    const tolerate = (error: unknown): undefined => {
      if (role !== 'none' || isStillValid !== undefined) throw error
    }
    const access = await this.#options.accessOf(uid).catch(tolerate)
    // One credential can begin several sign-ins, so their ends do not revoke it.
    if (access) requireValid({ ...access, endedSignIns: [] }, issuedAtMs)
    await this.#hooks.begin({ uid, ...user.claims })
    if (access === undefined) return unlisted
    const value = { ...this.#useOf(request), role, ...(name && { name }) }
    const signInId = await this.#add({ uid, signInId: nowMs, untilMs }, value, access).catch(
      tolerate
    )
    if (signInId === undefined) return unlisted
    if (isStillValid === undefined || (await isStillValid())) return { uid, signInId, untilMs }
    await this.end(uid, [signInId])
    throw new RingsetError('SIGN_IN_REFUSED')
  }

  /**
   * Rejects with BAD_TOKEN, TOKEN_EXPIRED and TOKEN_REVOKED. Like `signIn`, it continues if the set
   * does not respond.
   */
  async renew(renewal: string, request: DeviceRequest): Promise<SignInClaim> {
    const { settings, clock } = this.#options
    const claim = this.claimOf(renewal)
    const { uid, signInId } = claim
    const access = await this.#options.accessOf(uid).catch(() => undefined)
    if (access === undefined) return claim
    requireValid({ ...access, bannedSinceMs: 0 }, signInId)
    // With the other methods, another system has to confirm the user from time to time.
    const untilMs =
      settings.signIn === 'accounts' ? clock.wallMs() + settings.renewalMs : claim.untilMs
    const use = this.#useOf(request)
    const item = await this.#list.get(uid, `${signInId}`).catch(() => null)
    if (item === null || use.lastUsedAtMs - (item?.value.lastUsedAtMs ?? 0) < useStepMs)
      return claim
    const value = { ...use, name: item?.value.name ?? use.name, role: item?.value.role ?? 'none' }
    const write = { version: item?.version ?? 0, dueAtMs: untilMs }
    const isWritten = await this.#list.put(uid, `${signInId}`, value, write).catch(() => false)
    return isWritten ? { uid, signInId, untilMs } : claim
  }

  /** Throws BAD_TOKEN and TOKEN_EXPIRED. It does not check whether the sign-in has ended. */
  claimOf(renewal: string): SignInClaim {
    const claim = verifyToken(this.#renewalKeys(), renewal, this.#options.clock.wallMs())
    if (typeof claim === 'string') throw new RingsetError(claim)
    return { uid: claim.uid, signInId: claim.issuedAtMs, untilMs: claim.expiresAtMs }
  }

  /** The renewal secret of a sign-in. */
  renewalOf({ uid, signInId, untilMs }: SignInClaim): string {
    return createToken(this.#renewalKeys()[0]!, uid, untilMs, signInId)
  }

  /** Undefined if the token does not come from a sign-in, but from a back end. */
  async roleOf({ uid, signInId }: Caller): Promise<UserRole | undefined> {
    return (await this.#list.get(uid, `${signInId}`))?.value.role
  }

  /**
   * The caller's device first, then by the last use. Each connection belongs to one of them: also
   * one with a token of a back end, or whose sign-in has expired.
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

  /** Ends the devices of `list` that `selects` accepts, and resolves with their number. */
  async signOut(caller: Caller, selects: (device: Device) => boolean): Promise<number> {
    const ids = (await this.list(caller)).filter(selects).map(({ id }) => id)
    await this.end(caller.uid, ids)
    return ids.length
  }

  /** When it resolves, the renewal secrets, tokens and connections of these sign-ins have ended. */
  async end(uid: string, ids: readonly number[]): Promise<void> {
    const { records, clock } = this.#options
    for (let at = 0; at < ids.length; at += signInLimits.endedAtOnce) {
      const some = ids.slice(at, at + signInLimits.endedAtOnce)
      await this.#options.endSignIns(uid, some)
      this.#onEnded(uid)
      const ended: Stored = { name: '', address: '', lastUsedAtMs: 0, role: 'none' }
      const due = { dueAtMs: clock.wallMs() }
      const tasks = some.map(id => this.#list.putting(`${id}`, ended, due))
      await records.write(uid, tasks)
    }
  }

  /** Resolves with a free id near that of `claim`. */
  async #add(claim: SignInClaim, value: Stored, access: UserAccess): Promise<number> {
    const { uid, untilMs: dueAtMs } = claim
    const known = await this.#valid(uid, access)
    const lastUse = ([id, { lastUsedAtMs }]: [number, Stored]): number =>
      access.routeSignIns?.includes(id) ? Number.MAX_SAFE_INTEGER : lastUsedAtMs
    const excess = [...known].sort((a, b) => lastUse(b) - lastUse(a)).slice(signInsMax - 1)
    await this.end(
      uid,
      excess.map(([id]) => id)
    )
    // An id in the future would survive a sign-out, and one before the last sign-out is revoked.
    const step = claim.signInId - access.notBeforeMs > 1_000 ? -1 : 1
    for (let id = claim.signInId; ; id += step) {
      if (known.has(id) || access.endedSignIns?.includes(id)) continue
      if (await this.#list.put(uid, `${id}`, value, { version: 0, dueAtMs })) return id
    }
  }

  async #valid(uid: string, access: UserAccess): Promise<Map<number, Stored>> {
    const valid = new Map<number, Stored>()
    for await (const { key, value, dueAtMs } of this.#list.all(uid)) {
      const isOver = dueAtMs <= this.#options.clock.wallMs() || refusalOf(access, Number(key))
      if (!isOver) valid.set(Number(key), value)
    }
    return valid
  }

  #useOf({ ip, headers }: DeviceRequest): Omit<Stored, 'role'> {
    const lastUsedAtMs = this.#options.clock.wallMs()
    return { name: deviceNameOf(headers['user-agent']), address: ip.slice(0, 45), lastUsedAtMs }
  }

  /** A renewal secret ends with the sign-in method: any visitor can get one of a demo user. */
  #renewalKeys(): Buffer[] {
    const { tokenKeys, settings } = this.#options
    return tokenKeys.value.map(key =>
      createHmac('sha256', key).update(`ringset renewal ${settings.signIn}`).digest()
    )
  }
}

function requireValid(access: UserAccess, signInId: number): void {
  const code = refusalOf(access, signInId)
  if (code !== undefined) throw new RingsetError(code)
}
